package dashboard

import (
	"slices"

	"ringbin/api/site/forms"
	"ringbin/node/search"
	"ringbin/node/service/accounts"
	"ringbin/node/service/lists"
	"ringbin/node/service/state"
	"ringbin/storage/meta"
)

// byExpiry is the sort key of "Expiring soonest".
const byExpiry = "expires_at"

// uploadSearchMax is how many uploads one request searches in the order of their expiry.
const uploadSearchMax = 10_000

// listUploadsByExpiry returns the uploads after a cursor whose names contain `text`, including those that have just
// expired. It stops once it has at least `wanted` or has read uploadSearchMax, and returns the cursor of the rest.
func (d *Dashboard) listUploadsByExpiry(v *forms.Visit, text, cursor string, wanted int) (found []item, next string, err error) {
	ctx, limit := v.R.Context(), min(wanted, state.PageMax)
	found, err = lists.Read(ctx, func() ([]item, error) {
		var all []item
		next = cursor
		for range uploadSearchMax / limit {
			page, err := d.s.Content.Retention().ByExpiry(ctx, v.Caller, meta.UploadQuery{Cursor: next, Limit: limit, Expired: true})
			if err != nil {
				return nil, err
			}
			all = append(all, keepMatches(toItems(v, page.Items, d.uploadItemWithDeadline), text)...)
			next = page.Next
			if next == "" || len(all) >= wanted {
				break
			}
		}
		return all, nil
	}, func(i item) int { return len(i.Name) })
	return found, next, err
}

// uploadItemWithDeadline estimates until when an expired upload can be extended. The grace period counts only the time
// in which the cluster runs, so the estimate is omitted once it has passed.
func (d *Dashboard) uploadItemWithDeadline(v *forms.Visit, r meta.Reference) item {
	t := uploadItem(v, r)
	deadline := r.Expires + d.s.Settings().DeletionGraceSeconds*1000
	if r.Expired && deadline > v.Now {
		t.Deadline = deadline
	}
	return t
}

// keepMatches removes the items whose names do not contain a text.
func keepMatches(all []item, text string) []item {
	query := search.For(text)
	return slices.DeleteFunc(all, func(t item) bool { return !query.Matches(t.Name) })
}

// hasExpiredUploads reports whether the list by expiry begins with uploads that the other lists omit.
func (d *Dashboard) hasExpiredUploads(v *forms.Visit) (bool, error) {
	if !v.Caller.May(accounts.Spend) {
		return false, nil
	}
	soonest, _, err := d.listUploadsByExpiry(v, "", "", perPage)
	return slices.ContainsFunc(soonest, func(t item) bool { return t.Expired }), err
}
