package files

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/service/undo"
	"ringbin/storage/quantity"
)

func fetchChanges(ctx context.Context, c *client.Client, q undo.Selection) (list undo.Changes, err error) {
	query := url.Values{}
	values := map[string]string{
		"place":  string(q.Place),
		"bucket": q.Bucket,
		"prefix": q.Prefix,
		"name":   q.Name,
		"since":  formatExactTime(q.Since),
		"until":  formatExactTime(q.Until),
	}
	for name, value := range values {
		if value != "" {
			query.Set(name, value)
		}
	}

	err = c.Call(ctx, http.MethodGet, "/api/undo?"+query.Encode(), nil, &list)
	return list, err
}

// formatExactTime returns "" for the zero time.
func formatExactTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02T15:04:05.000Z")
}

// foundChanges has the changes of all selections that an operand stands for.
type foundChanges struct {
	undo.Changes

	places    []undo.Selection // cover all changes, also those that are not listed
	offBucket string           // the bucket for which undo is off
}

func newFoundChanges() foundChanges {
	return foundChanges{Changes: undo.Changes{Changes: []undo.Change{}}}
}

func findChanges(ctx context.Context, c *client.Client, sought []undo.Selection) (foundChanges, error) {
	found := newFoundChanges()
	for _, q := range sought {
		if slices.ContainsFunc(found.places, func(file undo.Selection) bool { return isFolderOfFile(q, file) }) {
			continue
		}

		list, err := fetchChanges(ctx, c, q)
		if q.Place == undo.Objects && cli.HasStatus(err, http.StatusNotFound) {
			continue // the account has no such bucket
		}
		if err != nil {
			return found, err
		}

		found.add(q, list)
		if err := found.addOlderPlaces(ctx, c, q, list); err != nil {
			return found, err
		}
	}
	found.sort()
	return found, nil
}

func (f *foundChanges) add(q undo.Selection, list undo.Changes) {
	f.addList(list)
	f.addPlaces(q, list)
	if list.Off != "" {
		f.offBucket = q.Bucket
	}
}

func (f *foundChanges) addList(list undo.Changes) {
	f.Changes.Changes = append(f.Changes.Changes, list.Changes...)
	f.More = f.More || list.More
	f.KeptSeconds = list.KeptSeconds
	f.Off = cmp.Or(list.Off, f.Off)
	if list.IncompleteUntil.After(f.IncompleteUntil) {
		f.IncompleteUntil = list.IncompleteUntil
	}
}

func (f *foundChanges) addPlaces(q undo.Selection, list undo.Changes) {
	for _, change := range list.Changes {
		place := change.Selection
		place.Since, place.Until = q.Since, q.Until
		place.By = ""
		if !slices.Contains(f.places, place) {
			f.places = append(f.places, place)
		}
	}
}

// addOlderPlaces reads the further pages of a whole account's list, whose older changes may be in other places.
func (f *foundChanges) addOlderPlaces(ctx context.Context, c *client.Client, q undo.Selection, list undo.Changes) (err error) {
	older := q
	for q.Place == undo.Everywhere && !q.Since.IsZero() && list.More {
		older.Until = list.OlderUntil
		if older.Until.Before(q.Since) {
			return nil
		}
		if list, err = fetchChanges(ctx, c, older); err != nil {
			return err
		}
		f.addPlaces(q, list)
	}
	return nil
}

// keepLatest keeps the change that --last selects, if any. It is never an undo, so that repeating the command resumes it.
func (f *foundChanges) keepLatest() {
	all := f.Changes.Changes
	f.Changes.Changes = nil
	f.places = nil
	f.More = false

	if at := slices.IndexFunc(all, func(c undo.Change) bool { return !c.IsUndo() }); at >= 0 {
		f.Changes.Changes = all[at : at+1]
		f.places = []undo.Selection{all[at].Selection}
	}
}

// merge adds the list of another operand.
func (f *foundChanges) merge(other foundChanges) {
	f.addList(other.Changes)
	f.sort()
}

func (f *foundChanges) sort() {
	slices.SortStableFunc(f.Changes.Changes, func(a, b undo.Change) int { return b.Until.Compare(a.Until) })
}

func (f *foundChanges) warnIfIncomplete(cmd *cobra.Command) {
	if !f.IncompleteUntil.IsZero() {
		cli.Warn(cmd, "warning: the account had more changes than undo remembers, so some of those up to %s are missing", cli.FormatMoment(f.IncompleteUntil))
	}
}

// explainAbsence returns the rest of a message about an operand without changes, after it has shown the nearest ones.
func (o *undoOptions) explainAbsence(c *client.Client, what undoOperand, f foundChanges) string {
	text := ". "
	if shown, _ := cutDecryptionKey(what.text); shown != "" {
		text = fmt.Sprintf(" for %q. ", shown)
	}

	if f.Off != "" {
		return text + undo.ExplainOff(f.Off, f.offBucket)
	}
	if what.text != "" {
		hasChanges := o.printNearest(c, what.text)
		if hasChanges {
			return text + `Repeat the command with a name from the list above; "ringbin undo" without WHAT lists all changes`
		}
	}

	return text + "Undo remembers changes for " + describeKept(f.KeptSeconds) + ". For a bucket, the operator can undo older ones with --from-backup"
}

func describeKept(seconds int64) string {
	return quantity.FormatDuration(time.Duration(seconds) * time.Second)
}

func (o *undoOptions) printChanges(found foundChanges) error {
	changes := found.Changes.Changes
	err := cli.PrintResult(o.Cmd, found.Changes, func(w io.Writer) {
		if len(changes) > 0 {
			printChangeTable(w, changes)
		}
	})

	switch {
	case len(changes) == 0:
	case found.More:
		cli.PrintNotice(o.Cmd, "there are older changes, which --until lists. To undo, add --last or --since TIME")
	case isHistory(changes):
		cli.PrintNotice(o.Cmd, "to undo the latest change, add --last. To get back what an earlier one displaced, add --since TIME --replace-newer")
	default:
		cli.PrintNotice(o.Cmd, "to undo, add --last or --since TIME")
	}
	return err
}

// isHistory reports whether the changes are several of one file.
func isHistory(changes []undo.Change) bool {
	first := changes[0]
	isOfOtherFile := func(c undo.Change) bool {
		return c.Place != first.Place || c.Bucket != first.Bucket || c.Name != first.Name
	}
	isFile := first.Name != "" && (first.Place == undo.Objects || first.Place == undo.Uploads)
	return len(changes) > 1 && isFile && !slices.ContainsFunc(changes, isOfOtherFile)
}

func printChangeTable(w io.Writer, changes []undo.Change) {
	if isHistory(changes) { // two of them can be in the same second
		cli.PrintTable(w, "TIME\tCHANGE\tSIZE BEFORE\tWHERE\tBY", changes, func(c undo.Change) []any {
			return []any{formatExactTime(c.Time), c.Summary(), cli.FormatBytes(c.Size), describePlace(c.Selection, c.Subject()), c.Who}
		})
		return
	}
	cli.PrintTable(w, "TIME\tLASTED\tCHANGE\tWHERE\tBY", changes, func(c undo.Change) []any {
		return []any{cli.FormatMoment(c.Time), c.Until.Sub(c.Since).Round(time.Second), c.Summary(), describePlace(c.Selection, c.Subject()), c.Who}
	})
}

// describePlace names a file or folder in the place of a selection.
func describePlace(q undo.Selection, name string) string {
	switch q.Place { //nolint:exhaustive // the other places are named by their values
	case undo.Buckets:
		return "s3://" + q.Name
	case undo.Objects:
		return "s3://" + q.Bucket + "/" + name
	case undo.Notes:
		q.Place = undo.Pastes
	}
	if name == "" {
		return string(q.Place)
	}
	return string(q.Place) + ": " + name
}

func describeSelection(q undo.Selection) string { return describePlace(q, cmp.Or(q.Name, q.Prefix)) }
