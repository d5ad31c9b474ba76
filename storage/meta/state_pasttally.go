package meta

import (
	"fmt"
	"maps"
	"slices"
)

// tally is a warning that states a sum. It keeps the parts of that sum, because two histories can have some of them in
// common.
type tally struct {
	form  string           // has one verb, for the sum
	parts map[string]int64 // by what identifies a part in all histories
}

func (t *tally) String() string {
	var sum int64
	for _, part := range t.parts {
		sum += part
	}
	return fmt.Sprintf(t.form, sum)
}

// accountTallies has the tallies of one kind, by account.
type accountTallies map[string]*tally

func (all accountTallies) add(account, form, id string, part int64) {
	if all[account] == nil {
		all[account] = &tally{form: form, parts: map[string]int64{}}
	}
	all[account].parts[id] = part
}

func (a *amendment) warnOfTallies(all accountTallies) {
	for _, account := range slices.Sorted(maps.Keys(all)) {
		a.found = append(a.found, Correction{Kind: "account", ID: account, Text: all[account].String(), tally: all[account]})
	}
}

// MergeCorrections combines the results of comparing one state with several later ones. A warning that they repeat
// appears once, and a sum counts each of its parts once.
func MergeCorrections(known, found []Correction) []Correction {
	type subject struct{ kind, id, text string }
	var merged []Correction
	positions := map[subject]int{}
	for _, c := range slices.Concat(known, found) {
		about := subject{c.Kind, c.ID, c.Text}
		if c.tally != nil {
			about.text = c.tally.form
		}

		at, repeated := positions[about]
		switch {
		case c.Changed || !repeated:
			positions[about] = len(merged)
			merged = append(merged, c)
		case c.tally != nil:
			union := &tally{form: c.tally.form, parts: maps.Clone(merged[at].tally.parts)}
			maps.Copy(union.parts, c.tally.parts)
			merged[at].tally = union
			merged[at].Text = union.String()
		}
	}
	return merged
}
