package operate

import (
	"cmp"
	"context"
	"encoding/json"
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
	"ringbin/node/backup"
	"ringbin/node/health"
	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func clusterLostCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "lost", Short: "List the objects, pastes and bins whose content is lost", Args: cobra.NoArgs,
		Long: `List all items whose content has neither an intact replica nor enough shards.
This covers S3 objects and their versions, incomplete multipart uploads, pastes,
notes, bins, schemas and HashBin uploads. The nodes test their drives and then
check that each blob exists, without reading its data.

An item is reported as "lost" if all members responded, or as "unknown" if a
member that might have a replica or a shard is unreachable. The exit status is
0 only if the search completed and found nothing.

Use "ringbin backup refill" to recover lost content from a standby or a backup.`,
	}
	o := cli.AddOperatorFlags(cmd)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		list := newLostList(cmd, "")
		err := forEachLostPage(cmd.Context(), c, func(page []operations.LostContent) error {
			for _, l := range page {
				list.add(l, "")
			}
			return list.out.Err
		})
		if err = list.finish(err, ""); err != nil {
			return err
		}

		if !list.json && list.isEmpty() {
			_, _ = fmt.Fprintln(list.out, "No content is lost.")
		}
		list.loadAdvice(cmd.Context(), c)
		return list.result(`Run "ringbin backup refill DIR" to copy the content back from a backup`)
	})
	return cmd
}

// forEachLostPage searches the whole cluster for lost content.
func forEachLostPage(ctx context.Context, c *client.Client, each func([]operations.LostContent) error) error {
	for query := ""; ; {
		var page struct {
			Lost []operations.LostContent `json:"lost"`
			Next *string                  `json:"next_cursor"`
		}
		err := c.Call(ctx, http.MethodGet, "/api/admin/cluster/lost"+query, nil, &page)
		if err == nil && page.Lost == nil {
			err = errors.New("the response is not a list of lost content: check --url")
		}
		if err != nil {
			return fmt.Errorf("the search for lost content is incomplete: %w", err)
		}

		if err := each(page.Lost); err != nil || page.Next == nil {
			return err
		}
		query = "?cursor=" + url.QueryEscape(*page.Next)
	}
}

// The states of a lostItem.
const (
	stateLost    = "lost"
	stateUnknown = "unknown"
)

// lostItem is a record with those of its blobs that cannot be read.
type lostItem struct {
	meta.ContentUser

	Email      string         `json:"email,omitempty"`
	State      string         `json:"state"` // stateLost if at least one of the blobs is known to be lost
	Unanswered []string       `json:"unanswered,omitempty"`
	CIDs       []storage.CID  `json:"cids"`
	Parts      []int64        `json:"parts,omitempty"`  // the numbers of the parts that have these CIDs
	Reason     backup.Outcome `json:"reason,omitempty"` // why the first of the blobs was not refilled
}

// lostList prints lost items during the search, because there may be too many for memory. For the same reason,
// its table has fixed columns. The JSON of an incomplete search is not closed, so that no script takes it for the whole.
type lostList struct {
	out    *cli.ResultWriter
	json   bool
	before string // precedes the JSON array

	last          *lostItem // is printed once no more of its parts can follow
	lost, unknown int       // printed items
	unanswered    []string
	takeOver      string   // advice that replaces all other advice; see [health.TakeOverAdvice]
	refusedDrives string   // advice that comes before the other, because these drives may have the content
	standbys      []string // that may have the content
	readStandby   string   // the one that this command has searched
}

func newLostList(cmd *cobra.Command, beforeJSON string) *lostList {
	return &lostList{out: &cli.ResultWriter{Writer: cmd.OutOrStdout()}, json: cli.WantsJSON(cmd), before: beforeJSON}
}

func (l *lostList) isEmpty() bool { return l.lost+l.unknown == 0 }

// add adds a blob to the list. The parts of an object are adjacent, and become one item.
func (l *lostList) add(c operations.LostContent, reason backup.Outcome) {
	continuesLast := l.last != nil && c.Part != 0 && l.last.ContentUser == c.ContentUser
	if !continuesLast {
		l.printLast()
		l.last = &lostItem{ContentUser: c.ContentUser, Email: c.Email, State: stateUnknown, Reason: reason}
	}

	item := l.last
	item.CIDs = append(item.CIDs, c.CID)
	if c.Part != 0 {
		item.Parts = append(item.Parts, c.Part)
	}
	if len(c.Unanswered) == 0 {
		item.State = stateLost
	}

	item.Unanswered = sortedUnion(item.Unanswered, c.Unanswered)
	l.unanswered = sortedUnion(l.unanswered, c.Unanswered)
}

func sortedUnion(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

func (l *lostList) printLast() {
	item := l.last
	if item == nil {
		return
	}

	if l.json {
		l.printJSON(item)
	} else {
		l.printRow(item)
	}
	l.last = nil

	if item.State == stateLost {
		l.lost++
	} else {
		l.unknown++
	}
}

func (l *lostList) printJSON(item *lostItem) {
	separator := ","
	if l.isEmpty() {
		separator = l.before + "["
	}

	text, err := json.Marshal(item)
	l.out.Err = cmp.Or(l.out.Err, err)
	_, _ = fmt.Fprintf(l.out, "%s\n  %s", separator, text)
}

func (l *lostList) printRow(item *lostItem) {
	line := func(reason, state, kind, size, owner, version, name string) {
		if item.Reason != "" {
			_, _ = fmt.Fprintf(l.out, "%-13s  ", reason)
		}
		text := fmt.Sprintf("%-7s  %-10s  %8s  %-24s  %-14s  %s", state, kind, size, owner, version, name)
		_, _ = io.WriteString(l.out, cli.SanitizeForTerminal(text)+"\n")
	}

	if l.isEmpty() {
		line("REASON", "STATE", "KIND", "SIZE", "OWNER", "VERSION", "NAME")
	}

	size := humanize.IBytes(uint64(item.Size))
	if item.Kind == meta.UseMultipart {
		size = "-"
	}
	owner := cmp.Or(item.Email, item.Account, "anonymous")
	version := cmp.Or(item.Version, "-")
	line(string(item.Reason), item.State, string(item.Kind), size, owner, version, cli.ItemName(item.ContentUser))
}

// finish prints the rest of the list, and the text that follows a JSON array. It returns the error of the search, or
// else of printing.
func (l *lostList) finish(searchErr error, afterJSON string) error {
	l.printLast()

	switch {
	case !l.json:
	case searchErr == nil && l.isEmpty():
		_, _ = fmt.Fprintf(l.out, "%s[]%s\n", l.before, afterJSON)
	case searchErr == nil:
		_, _ = fmt.Fprintf(l.out, "\n]%s\n", afterJSON)
	case !l.isEmpty():
		_, _ = fmt.Fprintln(l.out)
	}
	return cmp.Or(searchErr, l.out.Err)
}

// loadAdvice asks the cluster whether the listed items may be on a standby, or on drives that wait for a takeover.
func (l *lostList) loadAdvice(ctx context.Context, c *client.Client) {
	if l.isEmpty() {
		return
	}

	var s operations.ClusterStatus
	if err := c.Call(ctx, http.MethodGet, "/api/admin/cluster", nil, &s); err != nil {
		return // the list is valid without it
	}

	for _, f := range s.Followers {
		if f.Standby && f.Name != l.readStandby {
			l.standbys = append(l.standbys, f.Name)
		}
	}

	for _, f := range s.Findings {
		l.takeOver = cmp.Or(l.takeOver, health.TakeOverAdvice(f.Members))
		if f.Code == health.CodeDataDirCopy {
			l.refusedDrives = "It may be on drives that are not in use (" + f.Text + "). " + strings.TrimSuffix(f.Do, ".")
		}
	}
}

func adviseRefillFromStandby(names []string) string {
	return fmt.Sprintf(`The standby %s may have it, so first run "ringbin backup refill DATA-DIR --cluster-secret-file FILE" on its machine. `+
		"Delete nothing before that, because a standby repeats deletions", cli.SanitizeForTerminal(english.WordSeries(names, "or")))
}

// result returns the error with which the command exits, unless the list is empty. The advice is about lost items.
func (l *lostList) result(advice string) error {
	if l.out.Err != nil {
		return fmt.Errorf("print: %w", l.out.Err)
	}

	var sentences []string
	code := exitcode.Unavailable
	if l.lost > 0 {
		code = exitcode.Failed
		sentences = append(sentences, "the content of "+english.Plural(l.lost, "item", "")+" is lost")
		if l.refusedDrives != "" {
			sentences = append(sentences, cli.SanitizeForTerminal(l.refusedDrives))
		}
		if len(l.standbys) > 0 {
			sentences = append(sentences, adviseRefillFromStandby(l.standbys))
		}
		sentences = append(sentences, advice)
	}

	if l.unknown > 0 {
		sentences = append(sentences, fmt.Sprintf("%s may have replicas or shards on unreachable members: %s. Start them, and run the command again",
			english.Plural(l.unknown, "item", ""), cli.SanitizeForTerminal(strings.Join(l.unanswered, ", "))))
	}

	if l.takeOver != "" {
		sentences = []string{
			"the content of " + english.Plural(l.lost+l.unknown, "item", "") + " is unreadable",
			cli.SanitizeForTerminal(l.takeOver) + " Then run this command again",
		}
	}

	if len(sentences) == 0 {
		return nil
	}
	return exitcode.Attach(code, errors.New(strings.Join(sentences, ". ")))
}
