package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/exitcode"
	"ringbin/node/service/undo"
	"ringbin/storage/quantity"
)

func fetchChanges(ctx context.Context, c *client.Client, q undo.Selection) (list undo.Changes, err error) {
	query := url.Values{}
	values := map[string]string{
		"place": string(q.Place), "bucket": q.Bucket, "prefix": q.Prefix, "name": q.Name, "since": formatExactTime(q.Since), "until": formatExactTime(q.Until),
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

	places        []undo.Selection // cover all changes, also those that are not listed
	offBucket     string           // the bucket for which undo is off
	missingBucket string
}

func findChanges(ctx context.Context, c *client.Client, sought []undo.Selection) (found foundChanges, err error) {
	found.Changes.Changes = []undo.Change{}
	for _, q := range sought {
		if slices.ContainsFunc(found.places, func(file undo.Selection) bool { return isFolderOfFile(q, file) }) {
			continue
		}

		list, err := fetchChanges(ctx, c, q)
		if q.Place == undo.Objects && hasStatus(err, http.StatusNotFound) {
			found.missingBucket = q.Bucket
			continue
		}
		if hasStatus(err, http.StatusNotFound) {
			return found, fmt.Errorf("the node is older than version 1.4.0, which added undo: %w", err)
		}
		if err != nil {
			return found, err
		}

		found.add(q, list)
		if err := found.addOlderPlaces(ctx, c, q, list); err != nil {
			return found, err
		}
	}
	slices.SortStableFunc(found.Changes.Changes, func(a, b undo.Change) int { return b.Until.Compare(a.Until) })
	return found, nil
}

func (f *foundChanges) add(q undo.Selection, list undo.Changes) {
	f.Changes.Changes = append(f.Changes.Changes, list.Changes...)
	f.More = f.More || list.More
	f.KeptSeconds = list.KeptSeconds
	if list.Off != "" {
		f.Off, f.offBucket = list.Off, q.Bucket
	}
	if list.IncompleteUntil.After(f.IncompleteUntil) {
		f.IncompleteUntil = list.IncompleteUntil
	}
	f.addPlaces(q, list)
}

func (f *foundChanges) addPlaces(q undo.Selection, list undo.Changes) {
	for _, change := range list.Changes {
		place := change.Selection
		place.Since, place.Until, place.By = q.Since, q.Until, ""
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

// latest returns the change that --last selects, or the zero value. It is never an undo, so that repeating the command
// resumes it.
func (f *foundChanges) latest() undo.Change {
	for _, change := range f.Changes.Changes {
		if !change.IsUndo() {
			return change
		}
	}
	return undo.Change{}
}

func (f *foundChanges) warnIfIncomplete(cmd *cobra.Command) {
	if !f.IncompleteUntil.IsZero() {
		warn(cmd, "warning: the account had more changes than undo remembers, so some of those up to %s are missing", formatMoment(f.IncompleteUntil))
	}
}

func (f *foundChanges) explainAbsence() string {
	if f.Off != "" {
		return undo.ExplainOff(f.Off, f.offBucket)
	}
	text := "Undo remembers changes for " + describeKept(f.KeptSeconds)
	if f.missingBucket != "" {
		return text + fmt.Sprintf(". You have no bucket %s; \"ringbin undo\" without WHAT lists the deleted ones", f.missingBucket)
	}
	return text + ". For a bucket, the operator can undo older ones with --from-backup"
}

func (f *foundChanges) nothingToUndoError() error {
	return exitcode.Attach(exitcode.NotFound, errors.New("found no such change. "+f.explainAbsence()))
}

func describeKept(seconds int64) string {
	return quantity.FormatDuration(time.Duration(seconds) * time.Second)
}

func (o *undoOptions) printChanges(found foundChanges) error {
	changes := found.Changes.Changes
	err := printResult(o.cmd, found.Changes, func(w io.Writer) {
		if len(changes) > 0 {
			printChangeTable(w, changes)
		}
	})

	switch {
	case len(changes) == 0:
		printNotice(o.cmd, "no recent changes. %s", found.explainAbsence())
	case found.More:
		printNotice(o.cmd, "there are older changes, which --until lists. To undo, add --last or --since TIME")
	default:
		printNotice(o.cmd, "to undo, add --last or --since TIME")
	}
	return err
}

func printChangeTable(w io.Writer, changes []undo.Change) {
	printTable(w, "TIME\tLASTED\tCHANGE\tWHERE\tBY", changes, func(c undo.Change) []any {
		return []any{formatMoment(c.Time), c.Until.Sub(c.Since).Round(time.Second), c.Summary(), describePlace(c.Selection, c.Subject()), c.Who}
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
