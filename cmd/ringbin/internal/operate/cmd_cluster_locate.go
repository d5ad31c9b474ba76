package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func clusterLocateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "locate WHAT", Short: "Show which nodes store a CID or an S3 object", Args: cobra.ExactArgs(1),
		Long: `Show the partition of some content, its owners, and the state of each replica or
shard. WHAT is a CID, the URL of an upload, or an S3 object written as BUCKET/KEY
or s3://BUCKET/KEY. Each part of a multipart object is listed separately.

Every member checks which copies it has, without reading their data. During a
rebalance, the list has both the old and the new owners.

The exit status is 4 if the cluster has no record of the CID or the object. It
does not depend on the state of the copies; use "ringbin cluster lost" to find
content that cannot be read.`,
	}
	version := cmd.Flags().String("version-id", "", "version of the object; default: the current one")
	cli.IgnoreEnvironment(cmd.Flags(), "version-id")

	o := cli.AddOperatorFlags(cmd)
	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		path, err := locatePath(args[0], *version)
		if err != nil {
			return err
		}
		l, err := fetchLocation(cmd.Context(), c, path)
		if err != nil {
			return err
		}

		if err := cli.PrintResult(cmd, l, func(w io.Writer) { printLocation(w, l) }); err != nil {
			return err
		}

		if len(l.Unanswered) > 0 {
			cli.Warn(cmd, "these members did not report their copies: %s", strings.Join(l.Unanswered, ", "))
		}
		if l.Stale {
			cli.Warn(cmd, "the node cannot reach a leader, so its metadata may be out of date")
		}
		return unknownContentError(l)
	})
	return cmd
}

// locatePath returns the request for an operand. Its errors omit the operand, which may be a URL with a secret.
func locatePath(what, version string) (string, error) {
	const route = "/api/admin/cluster/locate"
	if cid, err := parseUploadAddress(what); err == nil {
		if version != "" {
			return "", exitcode.Usagef("version-id: a CID has no versions; give the object as BUCKET/KEY")
		}
		return route + "/" + cid.String(), nil
	}

	bucket, key, _ := strings.Cut(strings.TrimPrefix(what, "s3://"), "/")
	if !meta.IsBucketName(bucket) || key == "" {
		return "", exitcode.Usagef(`expected a CID, the URL of an upload, or an object as BUCKET/KEY; "ringbin cid FILE" prints the CID of a file`)
	}

	query := url.Values{"bucket": {bucket}, "key": {key}}
	if version != "" {
		query.Set("version", version)
	}
	return route + "?" + query.Encode(), nil
}

// parseUploadAddress parses a CID, which may have a file extension, or the URL of an upload. It refuses other paths,
// because the key of an object may end in a CID too.
func parseUploadAddress(what string) (storage.CID, error) {
	if u, err := url.Parse(what); err == nil && (u.Scheme == "http" || u.Scheme == "https") {
		what = strings.TrimPrefix(u.Path, "/")
		what = strings.TrimPrefix(what, "api/content/")
	}
	if !strings.Contains(what, "/") {
		what, _, _ = strings.Cut(what, ".")
	}
	return storage.ParseCID(what)
}

// fetchLocation joins all pages of a location.
func fetchLocation(ctx context.Context, c *client.Client, path string) (operations.Location, error) {
	var all operations.Location
	if err := c.Call(ctx, http.MethodGet, path, nil, &all); err != nil {
		return all, err
	}
	if all.Object == nil && len(all.Contents) == 0 {
		return all, errors.New("the response is not the location of any content: check --url")
	}

	for all.Next != nil {
		var page operations.Location
		if err := c.Call(ctx, http.MethodGet, path+"&cursor="+url.QueryEscape(*all.Next), nil, &page); err != nil {
			return all, err
		}
		all.Contents = append(all.Contents, page.Contents...)
		all.Unanswered = append(all.Unanswered, page.Unanswered...)
		all.Stale = all.Stale || page.Stale
		all.Next = page.Next
	}

	slices.Sort(all.Unanswered)
	all.Unanswered = slices.Compact(all.Unanswered)
	return all, nil
}

// unknownContentError returns nil unless l is about a CID without a record.
func unknownContentError(l operations.Location) error {
	switch {
	case l.Object != nil || l.Contents[0].State != operations.ContentUnknown:
		return nil
	case l.Stale:
		return exitcode.Attach(exitcode.Unavailable, errors.New("this node has no record of the CID: try again when the cluster has a leader"))
	}
	return exitcode.Attach(exitcode.NotFound,
		errors.New("the cluster has no record of this CID. Encrypted and multipart objects have other CIDs than their files, so give those as BUCKET/KEY"))
}

// contentStateTexts explains the states whose names are not enough.
var contentStateTexts = map[operations.ContentState]string{
	operations.ContentUnused:    "deleted or expired; the nodes erase it after the grace period",
	operations.ContentErased:    "erased, or about to be",
	operations.ContentTakenDown: "taken down",
	operations.ContentUnknown:   "unknown: never stored, or erased long ago",
}

func printLocation(w io.Writer, l operations.Location) {
	if l.Object != nil {
		printLocatedObject(w, *l.Object)
	}
	for _, c := range l.Contents {
		if l.Object != nil {
			_, _ = fmt.Fprintln(w)
		}
		printLocatedContent(w, c)
	}
}

func printLocationLine(w io.Writer, label, format string, args ...any) {
	_, _ = fmt.Fprintf(w, "%-10s %s\n", label, cli.SanitizeForTerminal(fmt.Sprintf(format, args...)))
}

func printLocatedObject(w io.Writer, o operations.LocatedObject) {
	printLocationLine(w, "object", "%s/%s", o.Bucket, o.Key)
	if o.Version != "" {
		printLocationLine(w, "version", "%s", o.Version)
	}
	if o.DeleteMarker {
		printLocationLine(w, "state", "a delete marker, which has no content; select an earlier version with --version-id")
		return
	}

	size := humanize.IBytes(uint64(o.Size))
	if o.Parts > 0 {
		size += " in " + english.Plural(o.Parts, "part", "")
	}
	printLocationLine(w, "size", "%s", size)
	if o.Encrypted {
		printLocationLine(w, "encrypted", "yes; the CIDs and sizes below are those of the ciphertext")
	}
	if o.TakenDown {
		printLocationLine(w, "state", "taken down")
	}
}

func printLocatedContent(w io.Writer, c operations.LocatedContent) {
	if c.Part > 0 {
		printLocationLine(w, "part", "%d", c.Part)
	}
	printLocationLine(w, "cid", "%s", c.CID)
	printLocationLine(w, "state", "%s", cmp.Or(contentStateTexts[c.State], string(c.State)))

	size := humanize.IBytes(uint64(c.Size))
	if c.Partition == nil {
		printLocationLine(w, "stored", "%s, inline: the CID contains the data, so it needs no replicas", size)
		return
	}
	printLocationLine(w, "stored", "%s, %s", size, summarizeCopies(c))
	printLocationLine(w, "partition", "%d of %d", *c.Partition, storage.Partitions)
	printCopies(w, c.Copies)
}

// summarizeCopies counts the copies on the owners in the current ring.
func summarizeCopies(c operations.LocatedContent) string {
	present, wanted := 0, 0
	kind := "replicas"
	for _, one := range c.Copies {
		if one.Role != operations.RoleOwner && one.Role != operations.RoleOldOwner {
			continue
		}
		wanted++
		if one.State == operations.CopyPresent {
			present++
		}
		if one.Shard > 0 {
			kind = "shards (" + c.Form + ")"
		}
	}
	return fmt.Sprintf("%d of %d %s present", present, wanted, kind)
}

// printCopies prints a table, which has a column for zones only if a node is in one.
func printCopies(w io.Writer, copies []operations.LocatedCopy) {
	hasZones := slices.ContainsFunc(copies, func(c operations.LocatedCopy) bool { return c.Zone != "" })
	header := "NODE\tCOPY\tROLE\tSTATE"
	if hasZones {
		header += "\tZONE"
	}

	cli.PrintTable(w, header, copies, func(c operations.LocatedCopy) []any {
		kind := "replica"
		if c.Shard > 0 {
			kind = fmt.Sprintf("shard %d", c.Shard)
		}
		state := string(c.State)
		if len(c.OfflineDrives) > 0 {
			state += " (out of service: " + cli.EscapeCell(strings.Join(c.OfflineDrives, ", ")) + ")"
		}

		row := []any{c.Node, kind, strings.ReplaceAll(string(c.Role), "_", " "), state}
		if hasZones {
			row = append(row, cmp.Or(c.Zone, "-"))
		}
		return row
	})
}
