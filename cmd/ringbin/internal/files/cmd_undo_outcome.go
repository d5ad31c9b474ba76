package files

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/service/undo"
)

// undoOutcome is the plan or the result of "ringbin undo".
type undoOutcome struct {
	undo.Tally

	DryRun  bool           `json:"dry_run"`
	Places  []string       `json:"places"`
	Items   []undo.Item    `json:"items"` // those that are restored
	Skipped []undo.Skipped `json:"skipped"`

	ReplacedNames undo.Examples `json:"replaced_names,omitempty"`
	Restrictions  []string      `json:"restrictions,omitempty"`

	changedRepeatedly int64 // names that have a choice of states
	fromBackup        bool  // undo may be off, so what it replaces may be gone
}

// Limits of the names that a question shows. A dry run and the result have all of them.
const (
	itemsInPlan   = 20 // of each verb and remark
	skippedInPlan = 10
)

func newUndoOutcome(dryRun bool) undoOutcome {
	return undoOutcome{DryRun: dryRun, Items: []undo.Item{}, Skipped: []undo.Skipped{}}
}

func (u *undoOutcome) add(q undo.Selection, step undo.Step) {
	u.Add(step.Tally)
	u.Restrictions = append(u.Restrictions, step.Restrictions...)
	for _, name := range step.ReplacedNames {
		u.ReplacedNames.Add(describePlace(q, name))
	}

	for _, item := range step.Items {
		if item.Records > 1 && !item.IsUnchanged() {
			u.changedRepeatedly++
		}
		if item.IsRestored() {
			item.Name = describePlace(q, item.Name)
			u.Items = append(u.Items, item)
		}
	}

	for _, s := range step.Skipped {
		s.Name = describePlace(q, s.Name)
		u.Skipped = append(u.Skipped, s)
	}
}

func (u *undoOutcome) printPlan(w io.Writer) {
	cli.PrintFields(w, append([][2]string{{"undo in", strings.Join(u.Places, ", ")}}, u.fields()...))
	u.printItems(w, itemsInPlan)
	printSkipped(w, u.Skipped[:min(len(u.Skipped), skippedInPlan)])
}

func (u *undoOutcome) print(w io.Writer) {
	cli.PrintFields(w, u.fields())
	if u.DryRun {
		u.printItems(w, len(u.Items))
	}
	printSkipped(w, u.Skipped)
}

// itemWords surround the name of an item in a plan.
type itemWords struct{ verb, remark string }

func wordsFor(item undo.Item) itemWords {
	words := itemWords{verb: "restores"}
	if item.Replaces {
		words.verb = "replaces"
	}
	switch {
	case item.Public:
		words.remark = ", which will be public"
	case item.NoLongerPublic:
		words.remark = ", which was public and will be private"
	}
	return words
}

// printItems names up to `limit` items of each kind, so that many ordinary ones do not hide one that will be public.
func (u *undoOutcome) printItems(w io.Writer, limit int) {
	var kinds []itemWords
	counts := map[itemWords]int{}
	for _, item := range u.Items {
		words := wordsFor(item)
		counts[words]++
		if counts[words] == 1 {
			kinds = append(kinds, words)
		}
		if counts[words] <= limit {
			_, _ = fmt.Fprintf(w, "%s %s%s\n", words.verb, cli.SanitizeForTerminal(labelOf(item)), words.remark)
		}
	}

	for _, words := range kinds {
		if more := counts[words] - limit; more > 0 {
			_, _ = fmt.Fprintf(w, "%s %s more%s; --dry-run lists all\n", words.verb, humanize.Comma(int64(more)), words.remark)
		}
	}
}

func labelOf(item undo.Item) string {
	if item.Title == "" {
		return item.Name
	}
	return fmt.Sprintf("%s (%s)", item.Name, item.Title)
}

func (u *undoOutcome) fields() (fields [][2]string) {
	add := func(label string, n int64, text string) {
		if n > 0 {
			fields = append(fields, [2]string{label, humanize.Comma(n) + text})
		}
	}
	restored, replaced := "restored", "replaced"
	if u.DryRun {
		restored, replaced = "to restore", "to replace"
	}

	size := ""
	if u.Bytes > 0 {
		size = " (" + cli.FormatBytes(u.Bytes) + ")"
	}
	fields = append(fields, [2]string{restored, humanize.Comma(u.Restored) + size})

	if unknown := u.DeniesUnknown(); unknown > 0 {
		add("deleted buckets", u.Buckets, "; a bucket returns private, and without members or rules")
		add("Deny statements unknown", unknown, `; a bucket that was deleted below cluster level 8 returns without its policy. `+
			`Your keys regain what it denied them, until you set it again with "ringbin bucket policy"`)
	} else {
		add("deleted buckets", u.Buckets, "; a bucket returns private, and without members, Allow statements or rules")
	}
	for _, restriction := range u.Restrictions {
		fields = append(fields, [2]string{"bucket keeps", cli.SanitizeForTerminal(restriction)})
	}

	if u.fromBackup {
		add(replaced, u.Replaced, "")
	} else {
		add(replaced, u.Replaced, "; this can be undone too")
	}
	add("public", u.Public, "; readable without a key")
	add("no longer public", u.NoLongerPublic, "")
	add("without public ACL", u.WerePublic, "; access does not return with the data")
	add("kept private", u.StayPrivate, "; they are not known to have been public, or a later object of the same name was private")
	add("without renewal", u.WithoutRenewal, `; to renew them, choose that again with "ringbin extend"`)
	if u.DryRun {
		add("changed repeatedly", u.changedRepeatedly, `; "ringbin undo NAME" lists the states of a name to choose from`)
	}
	add("missing", u.Missing, "; since the plan, another undo has restored them, or their changes have become final")
	add("already as before", u.Unchanged, "")
	add("skipped", int64(len(u.Skipped)), "")
	return fields
}

func printSkipped(w io.Writer, all []undo.Skipped) {
	for _, s := range all {
		_, _ = fmt.Fprintf(w, "skipped %s: %s\n", cli.SanitizeForTerminal(s.Name), cli.SanitizeForTerminal(s.Text))
	}
}

// skippedError makes a command fail that could not do all that it was asked.
func (u *undoOutcome) skippedError() error {
	failed := len(u.Skipped) + int(u.Missing)
	if failed == 0 || u.DryRun {
		return nil
	}

	text := english.Plural(failed, "name was", "names were") + " not restored"
	if slices.ContainsFunc(u.Skipped, undo.Skipped.IsNewer) {
		text += ". To replace what was written after the change, add --replace-newer"
	}
	return errors.New(text)
}
