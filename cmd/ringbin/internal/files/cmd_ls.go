package files

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
)

// metadata is what the API returns about content.
type metadata struct {
	CID         string    `json:"cid"`
	Size        int64     `json:"size"`
	Uploaded    time.Time `json:"uploaded"`
	Expires     time.Time `json:"expires"`
	Status      string    `json:"status"`
	ContentType string    `json:"content_type"`
	Filename    string    `json:"filename,omitempty"`
	More        bool      `json:"more_filenames,omitempty"`

	RenewalDays   int  `json:"renewal_days,omitempty"`
	RenewalUnpaid bool `json:"renewal_unpaid,omitempty"`
	KeptWhileLost bool `json:"kept_while_lost,omitempty"`
}

func (m metadata) label() string        { return m.Filename }
func (m metadata) transferBytes() int64 { return m.Size }

func totalSize(files []metadata) (bytes int64) {
	for _, m := range files {
		bytes += m.Size
	}
	return bytes
}

// LsCommand returns the command "ls".
func LsCommand() *cobra.Command {
	var pastes, names, byExpiry bool
	cmd := &cobra.Command{
		Use:   "ls [NAME]",
		Short: "List your files, or your pastes",
		Args:  withS3Advice(cobra.MaximumNArgs(1)),
		Long: `List your uploads, newest first. With NAME, list that file, or the files in that folder
sorted by name. A dot lists all named files. Identical files share one CID, and each of
their names has its own line.

With --by-expiry, the list begins with what expires first. It shows which uploads renew
automatically, and includes expired ones that "ringbin extend" can still bring back.

When the output is piped, "ringbin ls" prints one line per upload, ending with the CID.
Add --names to include the names. To list objects in a bucket, use an S3 client.`,
	}

	o := cli.AddClientFlags(cmd)
	o.AddPasteKeyFlags()
	cmd.ValidArgsFunction = o.RemoteCompletion(o.AccountClient, false, completeContentNames)
	cmd.Flags().BoolVar(&pastes, "pastes", false, "list the account's pastes instead of its files")
	cli.IgnoreEnvironment(cmd.Flags(), "pastes")
	cmd.Flags().BoolVar(&names, "names", false, "print one line per name, even in a pipe")
	cli.IgnoreEnvironment(cmd.Flags(), "names")
	cmd.Flags().BoolVar(&byExpiry, "by-expiry", false, "sort by expiry, and show renewals and the expired uploads that can still be extended")
	cli.IgnoreEnvironment(cmd.Flags(), "by-expiry")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if pastes && len(args) > 0 {
			return exitcode.Usagef("pastes: this option takes no operand, so omit %q", args[0])
		}
		if pastes {
			return listPastes(o, byExpiry)
		}

		c, err := o.AccountClient()
		if err != nil {
			return explainS3Address(strings.Join(args, ""), err)
		}
		if byExpiry {
			return listByExpiry(cmd, c, args)
		}

		names = names || len(args) > 0 || cli.IsTerminal(cmd.OutOrStdout())
		all, err := listUploads(cmd.Context(), c, args, names, liveFiles)
		if err != nil {
			return err
		}
		defer hintAtExpiredUploads(cmd, c)

		const head = "UPLOADED\tEXPIRES\tSIZE\tCID"
		row := func(m metadata) []any {
			return []any{m.Uploaded.Format(time.DateOnly), m.Expires.Format(time.DateOnly), humanize.IBytes(uint64(m.Size)), m.CID}
		}
		if !names {
			return cli.PrintList(cmd, all, head, row)
		}
		return cli.PrintList(cmd, all, head+"\tNAME", func(m metadata) []any { return append(row(m), m.Filename) })
	}
	return cmd
}

// listUploads returns the uploads that "ringbin ls" lists for args. If eachName is true, an upload
// appears once for each of its names.
func listUploads(ctx context.Context, c *client.Client, args []string, eachName bool, scope fileScope) ([]metadata, error) {
	if len(args) > 0 {
		t, err := resolveName(ctx, c, args[0], scope)
		return t.files, err
	}

	route := "/api/content"
	if scope == extendableFiles {
		route = expiringPath
	}
	uploads, err := cli.FetchAllPages[metadata](ctx, c, route, "items")
	hasMoreNames := func(m metadata) bool { return m.More }
	if err != nil || !eachName || !slices.ContainsFunc(uploads, hasMoreNames) {
		return uploads, err
	}

	files, err := cli.FetchAllPages[metadata](ctx, c, filesPath("", scope), "items")
	if err != nil {
		return nil, err
	}
	byCID := map[string][]metadata{}
	for _, m := range files {
		byCID[m.CID] = append(byCID[m.CID], m)
	}

	var all []metadata
	for _, m := range uploads {
		if names := byCID[m.CID]; names != nil {
			all = append(all, names...)
		} else {
			all = append(all, m)
		}
	}
	return all, nil
}

// pasteInfo is a paste as the Paste69 API returns it.
type pasteInfo struct {
	ID       string     `json:"id"`
	URL      string     `json:"url"`
	Filename string     `json:"filename"`
	Size     int64      `json:"size"`
	Type     string     `json:"mime_type"`
	Created  time.Time  `json:"created_at"`
	Expires  *time.Time `json:"expires_at"` // nil: never
	Private  bool       `json:"private"`
	Views    int64      `json:"views"`
}

func (p pasteInfo) formatExpiry(layout string) string {
	if p.Expires == nil {
		return "never"
	}
	return p.Expires.Format(layout)
}

func (p pasteInfo) expirySortKey() int64 {
	if p.Expires == nil {
		return math.MaxInt64
	}
	return p.Expires.Unix()
}

func listPastes(o *cli.ClientOptions, byExpiry bool) error {
	c, err := o.PasteClient()
	if err != nil {
		return err
	}
	all, err := fetchPastes(o.Cmd.Context(), c)
	if err != nil {
		return explainPasteError(err, c)
	}

	if byExpiry {
		slices.SortStableFunc(all, func(a, b pasteInfo) int { return cmp.Compare(a.expirySortKey(), b.expirySortKey()) })
	}
	return cli.PrintList(o.Cmd, all, "CREATED\tEXPIRES\tSIZE\tLINK\tNAME", func(p pasteInfo) []any {
		return []any{p.Created.Format(time.DateOnly), p.formatExpiry(time.DateOnly), humanize.IBytes(uint64(p.Size)), p.URL, p.Filename}
	})
}

// fetchPastes returns the pastes of the account whose key c has.
func fetchPastes(ctx context.Context, c *client.Client) ([]pasteInfo, error) {
	all := []pasteInfo{}
	seen := map[string]bool{}
	for number, more := 1, true; more; number++ {
		var page struct {
			Items []pasteInfo `json:"items"`
			Total int         `json:"total"`
			Limit int         `json:"limit"`
		}
		if err := c.Call(ctx, http.MethodGet, fmt.Sprintf("/p/list?limit=100&page=%d", number), nil, &page); err != nil {
			return nil, err
		}

		for _, p := range page.Items {
			if !seen[p.ID] { // a paste created during paging makes others appear twice
				all = append(all, p)
				seen[p.ID] = true
			}
		}
		more = len(page.Items) > 0 && number*page.Limit < page.Total
	}
	return all, nil
}

func completeContentNames(ctx context.Context, c *client.Client) ([]cobra.Completion, error) {
	found, err := listUploads(ctx, c, nil, true, liveFiles)
	all := make([]cobra.Completion, 0, len(found))
	for _, m := range found {
		all = append(all, cobra.CompletionWithDesc(m.CID, "of "+m.Uploaded.Format(time.DateTime)))
		if m.Filename != "" && m.Filename == cli.SanitizeForTerminal(m.Filename) {
			all = append(all, m.Filename)
		}
	}
	return all, err
}
