package dashboard

import (
	"cmp"
	"fmt"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/undo"
)

// undoChange restores the ticked items, or the ticked groups of a long plan. The ids of the items pin what they replace.
func (d *Dashboard) undoChange(v *forms.Visit) error {
	r, err := requestedUndo(v)
	if err != nil {
		return err
	}
	work, err := d.chosenWork(v, r)
	if err != nil {
		return err
	}

	var result undoResult
	for _, request := range work {
		for next := &request; next != nil; {
			step, err := d.s.Undo.Step(v.R.Context(), v.Caller, *next)
			if err != nil {
				return partialFailureError("restored", int(result.Restored), err)
			}
			result.add(step)
			next = step.Next
		}
	}

	place := r.ItemPlace()
	isFinished := result.skipped == 0 && v.Field("more") == ""
	switch {
	case result.Restored+result.Buckets == 0:
		return v.Unchanged(result.describe(place))
	case isFinished:
		v.Next = pathOfPlace(place)
	case result.Buckets > 0:
		v.Next = undoPath + "?" + selectionQuery(place).Encode()
	}
	return v.Done(result.describe(place))
}

func (d *Dashboard) chosenWork(v *forms.Visit, r undo.Request) (work []undo.Request, err error) {
	if !choosesAllPages(v) {
		r.Only, r.ReplaceNewer = tickedItems(v), true
		return []undo.Request{r}, nil
	}

	plan, err := d.makePlan(v, r)
	if err != nil {
		return nil, err
	}
	for _, g := range plan.Groups {
		if v.Field(g.Name) == "" {
			continue
		}
		if err := v.Check(g.Terms()); err != nil {
			return nil, err
		}
		work = append(work, g.work...)
	}
	return work, nil
}

// undoResult adds up the steps of an undo.
type undoResult struct {
	undo.Tally

	restored     undo.Item // the last one
	skipped      int64
	firstSkipped undo.Item
}

func (r *undoResult) add(step undo.Step) {
	r.Add(step.Tally)
	for _, item := range step.Items {
		switch {
		case item.IsRestored():
			r.restored = item
		case !item.IsUnchanged():
			r.skipped++
			r.firstSkipped = cmp.Or(r.firstSkipped, item)
		}
	}
}

func labelOfItem(item undo.Item) string { return cmp.Or(item.Title, item.Name) }

func (r *undoResult) describe(place undo.Selection) string {
	sentences := []string{r.describeRestored(place)}
	add := func(n int64, one, many string) {
		if n > 0 {
			sentences = append(sentences, site.Pluralize(n, one, many))
		}
	}

	if r.DeniesUnknown() > 0 {
		sentences = append(sentences, "Its Deny statements are unknown, so set its policy again")
	}
	add(r.Public, "item is public", "items are public")
	add(r.NoLongerPublic, "item was public, and is private", "items were public, and are private")
	add(r.WithoutRenewal, "item has lost its automatic renewal", "items have lost their automatic renewal")
	add(r.Unchanged, "item was already as before", "items were already as before")
	add(r.Missing, "item was already restored or deleted permanently", "items were already restored or deleted permanently")
	if r.skipped > 0 {
		sentences = append(sentences, fmt.Sprintf("%s was skipped, because %s", labelOfItem(r.firstSkipped), r.firstSkipped.Text))
	}
	add(r.skipped-1, "other item was skipped too", "other items were skipped too")

	if r.Tally == (undo.Tally{}) && r.skipped == 0 {
		return "Nothing was restored, because no item was selected"
	}
	return strings.Join(sentences, ". ")
}

func (r *undoResult) describeRestored(place undo.Selection) string {
	items := site.Pluralize(r.Restored, "item", "items")
	switch {
	case r.Buckets > 0:
		return fmt.Sprintf("Restored the bucket %s with %s", place.Bucket, items)
	case r.Restored == 0:
		return "Nothing was restored"
	case r.Restored == 1:
		return "Restored " + labelOfItem(r.restored)
	}
	return fmt.Sprintf("Restored %s (%s)", items, site.FormatSize(r.Bytes))
}
