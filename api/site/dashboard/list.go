package dashboard

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/accounts"
	"ringbin/node/service/lists"
)

// perPage is the number of items on a page of a list.
const perPage = 50

// mixedPagesMax is the highest page number of a list that is sorted in memory, such as the combined list
// of pastes, notes and uploads. The limit exists because building page n reads all the pages before it.
const mixedPagesMax = 40

type filesPage struct {
	forms.List[item]

	Kind       string // "": all kinds
	Sort       string
	Deeper     bool  // the mixed list ends here, but the lists of single kinds have more items
	UploadsCut int64 // if only the newest uploads were searched and sorted, their number; else 0
	SearchCut  bool  // the search in the order of expiry has not reached the last upload
	HasExpired bool  // this list omits uploads that have expired and can still be extended
}

// parseOrder reads a list's page number, sort order and search text from the URL.
func parseOrder(v *forms.Visit) lists.Order {
	o := lists.Order{Page: int(v.Position("", perPage).Page), Limit: perPage, Sort: v.Field("sort"), Search: strings.TrimSpace(v.Field("q"))}
	o.Reverse = o.Sort == "size" || o.Sort == "views" || o.Sort == "clicks" // the largest first
	return o
}

// countedList returns the requested page of a list whose total a service has counted.
func countedList[T any](v *forms.Visit, items []T, total int) forms.List[T] {
	at := v.Position("", perPage)
	return forms.NumberedList(at, items, at.Skip()+at.Size < total, int64(total))
}

// showFiles lists pastes, notes and uploads, together or by kind.
func (d *Dashboard) showFiles(v *forms.Visit) error {
	o := parseOrder(v)
	if lists.Pastes[o.Sort] == nil {
		o.Sort, o.Reverse = "", false
	}
	hasExpired, err := d.hasExpiredUploads(v)
	if err != nil {
		return err
	}

	page := filesPage{Kind: v.Field("kind"), Sort: o.Sort}
	if err := d.fillFilesPage(v, o, &page); err != nil {
		return err
	}

	showsUploads := page.Kind == "" || page.Kind == kindUpload
	switch {
	case !showsUploads || !hasExpired:
	case o.Sort == byExpiry:
		page.Pager.Total = site.Uncounted // no counter has the expired uploads
	default:
		page.HasExpired = true
	}
	return v.Show("files", "Files and pastes", page)
}

func (d *Dashboard) fillFilesPage(v *forms.Visit, o lists.Order, page *filesPage) error {
	isIndexed := o.Sort == byExpiry || o.Sort == "" && o.Search == ""
	switch {
	case page.Kind == kindPaste:
		found, total, err := d.s.Pastes.List(v.R.Context(), v.Caller, o)
		page.List = countedList(v, toItems(v, found, pasteItem), total)
		return err
	case page.Kind == kindNote:
		found, total, err := d.s.Notes.List(v.R.Context(), v.Caller, o)
		page.List = countedList(v, toItems(v, found, noteItem), total)
		return err
	case page.Kind == kindUpload && isIndexed:
		return d.fillUploadsPage(v, o, page)
	}
	return d.fillSortedPage(v, o, page)
}

// fillUploadsPage fills one page of the uploads in the order of their age or their expiry.
func (d *Dashboard) fillUploadsPage(v *forms.Visit, o lists.Order, page *filesPage) error {
	at := v.Position("", perPage)
	total, err := d.countUploads(v, o)
	if err != nil {
		return err
	}

	if o.Sort == byExpiry {
		found, next, err := d.listUploadsByExpiry(v, o.Search, at.Cursor, at.Size)
		page.List = forms.NewList(at, found, next, total)
		return err
	}
	found, err := d.s.Content.References(v.R.Context(), v.Caller, at.Size, at.Cursor)
	page.List = forms.NewList(at, toItems(v, found.Items, uploadItem), found.Next, total)
	return err
}

// countUploads returns the number of the uploads in a list, or [site.Uncounted] for a search.
func (d *Dashboard) countUploads(v *forms.Visit, o lists.Order) (int64, error) {
	if o.Search != "" {
		return site.Uncounted, nil
	}
	totals, err := d.s.Accounts.Totals(v.R.Context(), v.Caller)
	return totals.Uploads, err
}

// fillSortedPage fills one page of a list that must be sorted in memory, because no index provides its order. That
// applies to the combined list of pastes, notes and uploads, and to searched or sorted lists of uploads.
func (d *Dashboard) fillSortedPage(v *forms.Visit, o lists.Order, page *filesPage) error {
	at := v.Position("", perPage)
	at.Page = min(at.Page, mixedPagesMax)
	o.Page = int(at.Page)

	uploads, isPart, err := d.sortedUploads(v, o, page)
	if err != nil {
		return err
	}
	kinds, found := [][]item{uploads}, len(uploads)
	if page.Kind == kindUpload {
		err = accounts.RequirePermission("dashboard.fillSortedPage", v.Caller, accounts.Spend)
	} else {
		page.Kind = ""
		kinds, found, err = d.listsToMerge(v, o, uploads)
	}
	if err != nil {
		return err
	}

	total := int64(found)
	if isPart {
		if total, err = d.countUploads(v, o); err != nil {
			return err
		}
		if total != site.Uncounted {
			total += int64(found - len(uploads))
		}
	}

	all := mergeSorted(kinds, itemComparator(o.Sort), o.Page*o.Limit)
	hasMore := o.Page*o.Limit < found
	page.Deeper = hasMore && at.Page == mixedPagesMax
	page.List = forms.NumberedList(at, all[min(len(all), at.Skip()):], hasMore && !page.Deeper, total)
	return nil
}

// sortedUploads returns the matching uploads in the list's order, at least as far as the requested page needs them.
// isPart reports that there may be more. It notes on the page if the list can never show those.
func (d *Dashboard) sortedUploads(v *forms.Visit, o lists.Order, page *filesPage) (uploads []item, isPart bool, err error) {
	wanted := o.Page*o.Limit + 1 // one more shows that there is a next page
	if o.Sort == byExpiry && v.Caller.May(accounts.Spend) {
		uploads, next, err := d.listUploadsByExpiry(v, o.Search, "", wanted)
		page.SearchCut = next != "" && len(uploads) < wanted
		return uploads, next != "", err
	}
	if o.Sort == "" && o.Search == "" {
		return d.listUploads(v, wanted)
	}

	uploads, isPart, err = d.listUploads(v, uploadsMax)
	if isPart {
		page.UploadsCut = int64(len(uploads))
	}
	uploads = keepMatches(uploads, o.Search)
	slices.SortStableFunc(uploads, itemComparator(o.Sort))
	return uploads, isPart, err
}

// listsToMerge returns three lists for the caller to merge: the user's pastes, the user's notes, and the given uploads.
// It reads pastes and notes from the first page through the requested one. total is the full count of all three.
func (d *Dashboard) listsToMerge(v *forms.Visit, o lists.Order, uploads []item) (kinds [][]item, total int, err error) {
	o.Page, o.Limit = 1, o.Page*o.Limit
	p, pasteCount, err := d.s.Pastes.List(v.R.Context(), v.Caller, o)
	if err != nil {
		return nil, 0, err
	}
	n, noteCount, err := d.s.Notes.List(v.R.Context(), v.Caller, o)
	if err != nil {
		return nil, 0, err
	}
	return [][]item{toItems(v, p, pasteItem), toItems(v, n, noteItem), uploads}, pasteCount + noteCount + len(uploads), nil
}

// itemComparator returns the comparison function for a sort key (see [lists.Order.Sort]). In a tie the newest item is
// first.
func itemComparator(sort string) func(a, b item) int {
	return func(a, b item) int {
		by := 0
		switch sort {
		case byExpiry:
			by = cmp.Compare(cmp.Or(a.Expires, math.MaxInt64), cmp.Or(b.Expires, math.MaxInt64))
		case "size":
			by = cmp.Compare(b.Size, a.Size)
		case "views":
			by = cmp.Compare(b.Views, a.Views)
		case "filename":
			by = cmp.Compare(a.Name, b.Name)
		}
		return cmp.Or(by, cmp.Compare(b.Created, a.Created))
	}
}

// mergeSorted merges sorted lists and returns the first n items. It never reorders a list, so the result for a
// smaller n is a prefix of the result for a larger n. Paging therefore neither repeats nor skips an item.
func mergeSorted(sorted [][]item, compare func(a, b item) int, n int) (all []item) {
	for len(all) < n {
		first := -1
		for i, list := range sorted {
			if len(list) > 0 && (first < 0 || compare(list[0], sorted[first][0]) < 0) {
				first = i
			}
		}
		if first < 0 {
			break
		}
		all, sorted[first] = append(all, sorted[first][0]), sorted[first][1:]
	}
	return all
}
