package files

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/cli"
	namesearch "ringbin/node/search"
	"ringbin/node/service/undo"
)

// Limits of the search for the changes that a mistyped operand may have meant.
const (
	nearestShown = 10
	nearestPages = 20 // of names
)

// nearMatch is a changed name, or a whole change.
type nearMatch struct {
	undo.Change

	where string // as an operand
	score int    // see [closeness]
}

// printNearest shows the account's changes that come closest to an operand which has none, or else the latest ones.
// It reports whether there are any. It only adds to another message, so it drops its errors.
func (o *undoOptions) printNearest(c *client.Client, what string) (hasChanges bool) {
	if cli.IsFlagTrue(o.Cmd, "quiet") || cli.WantsJSON(o.Cmd) {
		return false
	}
	list, err := fetchChanges(o.Cmd.Context(), c, undo.Selection{})
	if err != nil || len(list.Changes) == 0 {
		return false
	}

	nearest := findNearest(o.Cmd.Context(), c, list.Changes, soughtName(what))
	if len(nearest) == 0 {
		cli.PrintNotice(o.Cmd, "the latest changes of your account are:")
		printChangeTable(o.Cmd.ErrOrStderr(), list.Changes[:min(len(list.Changes), nearestShown)])
		return true
	}

	cli.PrintNotice(o.Cmd, "the nearest changes are:")
	printNearMatches(o.Cmd.ErrOrStderr(), nearest[:min(len(nearest), nearestShown)])
	if len(nearest) > nearestShown {
		cli.PrintNotice(o.Cmd, "and %d more", len(nearest)-nearestShown)
	}
	return true
}

func printNearMatches(w io.Writer, all []nearMatch) {
	cli.PrintTable(w, "TIME\tCHANGE\tWHAT\tBY", all, func(m nearMatch) []any {
		return []any{cli.FormatMoment(m.Time), m.Summary(), m.where, m.Who}
	})
}

// soughtName returns the folded path in an operand, without the key of a paste and what only says where the server is.
func soughtName(what string) string {
	what, _ = cutDecryptionKey(what)

	link, err := url.Parse(what)
	isLink := err == nil && strings.HasPrefix(link.Scheme, "http") && link.Host != ""
	_, address, hasRemote := strings.Cut(what, ":")
	switch {
	case isLink:
		what = link.Path
	case hasRemote && cli.IsS3Address(what):
		what = address
	}

	return namesearch.Fold(strings.Trim(uploadName(what), "/"))
}

// findNearest returns the closest names first, and of equally close ones the most recent.
func findNearest(ctx context.Context, c *client.Client, changes []undo.Change, sought string) (nearest []nearMatch) {
	add := func(change undo.Change, q undo.Selection, name, title string) {
		m := nearMatch{Change: change, where: name}
		switch q.Place { //nolint:exhaustive // the other items are named by their ids or filenames
		case undo.Objects:
			name = q.Bucket + "/" + name
			m.where = "s3://" + name
		case undo.Buckets:
			m.where = "s3://" + name
		}

		m.score = max(closeness(sought, namesearch.Fold(name)), closeness(sought, namesearch.Fold(title)))
		if m.score > 0 {
			nearest = append(nearest, m)
		}
	}

	pages := 0
	for _, change := range changes {
		isOneName := change.Deleted+change.Overwritten == 1
		switch {
		case change.Place == undo.Buckets:
			add(change, change.Selection, change.Name, "")
		case isOneName && (change.Place == undo.Objects || change.Place == undo.Uploads):
			add(change, change.Selection, change.Example, "")
			continue
		}

		next := &undo.Request{Selection: change.Selection, DryRun: true}
		for next != nil && pages < nearestPages {
			var step undo.Step
			if err := c.Call(ctx, http.MethodPost, "/api/undo", next, &step); err != nil {
				break
			}
			for _, item := range step.Items {
				add(change, next.ItemPlace(), item.Name, item.Title)
			}
			next = step.Next
			pages++
		}
	}

	slices.SortStableFunc(nearest, func(a, b nearMatch) int { return cmp.Compare(b.score, a.score) })
	return nearest
}

// closeness rates how well a changed name fits what was sought, from 0 for not at all. Both are folded.
func closeness(sought, name string) int {
	const (
		partOfName = iota + 1
		sameBase
		samePath
	)
	if sought == "" || name == "" {
		return 0
	}

	for above := name; above != "." && above != "/"; above = path.Dir(above) {
		if isGlobOf(sought, above) {
			return samePath
		}
	}

	switch base := path.Base(sought); {
	case isGlobOf(base, path.Base(name)):
		return sameBase
	case strings.Contains(name, base):
		return partOfName
	}
	return 0
}

// isGlobOf also accepts the name itself, which may contain the special characters.
func isGlobOf(pattern, name string) bool {
	matches, _ := path.Match(pattern, name) // a malformed pattern matches nothing
	return matches || pattern == name
}
