package dashboard

import (
	"cmp"
	"fmt"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/undo"
	"ringbin/storage"
)

// eraseView is the value of the parameter "view" that shows a plan's items for deleting them permanently.
const eraseView = "erase"

// mayErase reports whether a plan has anything that the visitor may delete permanently.
func (d *Dashboard) mayErase(v *forms.Visit, r undo.Request, plan *undoPlan) (bool, error) {
	switch r.Place { //nolint:exhaustive // the other places are the visitor's own
	case undo.Buckets:
		return plan.Buckets > 0 || plan.NameTaken, nil
	case undo.Objects:
		b, err := d.s.Objects.Enter(v.R.Context(), v.Caller, r.Bucket)
		return err == nil && plan.items > 0 && d.s.Undo.ObjectOutlook(v.Caller, b.Bucket, r.Prefix+r.Name).MayErase, err
	}
	return plan.items > 0, nil
}

// undoErasePage asks before the items of a plan are deleted permanently.
type undoErasePage struct {
	*undoPlan

	IsBucket bool
	Plan     string // path of the plan
}

func showErasure(v *forms.Visit, plan *undoPlan, mayErase bool) error {
	const op = "dashboard.showErasure"
	switch {
	case mayErase:
	case plan.items > 0 && v.Field("place") == string(undo.Objects):
		return &storage.Error{Op: op, Kind: storage.KindForbidden, Text: "You may not delete files permanently in this bucket, or it has object lock"}
	default:
		return &storage.Error{Op: op, Kind: storage.KindNotFound, Text: "Undo no longer remembers this change"}
	}

	for i, row := range plan.List.Items {
		isLikelySave := row.Overwritten && plan.hasDeletions
		plan.List.Items[i].Ticked = !row.IsUnchanged() && !isLikelySave
	}
	plan.adjustTicks(v, "forget")

	page := undoErasePage{undoPlan: plan, IsBucket: v.Field("place") == string(undo.Buckets), Plan: v.URLWithParam("view", "plan")}
	return v.Show("undoerase", "Delete permanently", page)
}

// forgetChange deletes the ticked items permanently, or all items of the change.
func (d *Dashboard) forgetChange(v *forms.Visit) error {
	q, err := requestedChange(v)
	if err != nil {
		return err
	}
	only := tickedItems(v)
	if choosesAllPages(v) {
		only = nil
	} else if len(only) == 0 {
		return v.Unchanged("Nothing was deleted, because no item was selected")
	}

	done, err := d.s.Undo.EraseChanges(v.R.Context(), v.Caller, q, only)
	if err != nil {
		return partialFailureError("deleted permanently", int(max(done.Records, done.Versions)), err)
	}

	v.Next = pathOfPlace(q)
	if done.Records == 0 {
		return v.Unchanged("Nothing was deleted, because undo no longer remembers this change. It may have been undone")
	}
	return v.Done(describeErasure(q, done))
}

func describeErasure(q undo.Selection, done undo.ErasedChanges) string {
	if q.Place == undo.Buckets {
		return "Permanently deleted the bucket " + q.Name
	}

	where := describePlace(q, cmp.Or(q.Name, q.Prefix))
	text := fmt.Sprintf("Permanently deleted %s from the recent changes in %s", site.Pluralize(done.Records-done.Refused, "item", "items"), where)
	if done.Versions > 0 {
		text += ", including " + site.Pluralize(done.Versions, "old version", "old versions")
	}
	if done.Refused > 0 {
		_, reason := forms.ExplainError(done.Refusal)
		text += fmt.Sprintf(". %s under “Deleted files”, such as that of %s: %s", site.Pluralize(done.Refused, "old version remains", "old versions remain"), done.FirstRefused, reason)
	}
	return text
}
