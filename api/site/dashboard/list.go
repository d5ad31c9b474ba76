package dashboard

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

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
	Kind       string // "": all kinds
	Sort       string
	Items      []item
	Total      int
	Page       int
	Next, Last int    // numbers of the next and the previous page; 0: there is none
	Cursor     string // of the next page of uploads; "": there is none
	Deeper     bool   // the mixed list ends here, but the lists of single kinds have more items
	UploadsCut int64  // if only the newest uploads were searched and sorted, their number; else 0
	SearchCut  bool   // the search in the order of expiry has not reached the last upload
	HasExpired bool   // this list omits uploads that have expired and can still be extended
}

// parseOrder reads a list's page number, sort order and search text from the URL.
func parseOrder(v *forms.Visit) lists.Order {
	page, err := strconv.Atoi(v.Field("page"))
	if err != nil {
		page = 1
	}
	o := lists.Order{Page: max(1, page), Limit: perPage, Sort: v.Field("sort"), Search: strings.TrimSpace(v.Field("q"))}
	o.Reverse = o.Sort == "size" || o.Sort == "views" || o.Sort == "clicks" // the largest first
	return o
}

// setPaging sets the pagination fields: the total number of items, and the current, previous and next page numbers.
func (p *filesPage) setPaging(o lists.Order, total int) {
	p.Total, p.Page = total, o.Page
	if o.Page*o.Limit < total {
		p.Next = o.Page + 1
	}
	p.Last = o.Page - 1
}

// showFiles lists pastes, notes and uploads, together or by kind.
func (d *Dashboard) showFiles(v *forms.Visit) error {
	ctx, o := v.R.Context(), parseOrder(v)
	if lists.Pastes[o.Sort] == nil {
		o.Sort, o.Reverse = "", false
	}
	page := filesPage{Kind: v.Field("kind"), Sort: o.Sort}
	switch {
	case page.Kind == kindPaste:
		found, total, err := d.s.Pastes.List(ctx, v.Caller, o)
		if err != nil {
			return err
		}
		page.Items = toItems(v, found, pasteItem)
		page.setPaging(o, total)
	case page.Kind == kindNote:
		found, total, err := d.s.Notes.List(ctx, v.Caller, o)
		if err != nil {
			return err
		}
		page.Items = toItems(v, found, noteItem)
		page.setPaging(o, total)
	case page.Kind == kindUpload && o.Sort == "" && o.Search == "":
		found, err := d.s.Content.References(ctx, v.Caller, perPage, v.Field("cursor"))
		if err != nil {
			return err
		}
		page.Items, page.Cursor = toItems(v, found.Items, uploadItem), found.Next
	case page.Kind == kindUpload && o.Sort == byExpiry:
		found, next, err := d.listUploadsByExpiry(v, o.Search, v.Field("cursor"), perPage)
		if err != nil {
			return err
		}
		page.Items, page.Cursor = found, next
	default:
		if err := d.fillSortedPage(v, o, &page); err != nil {
			return err
		}
	}

	if showsUploads := page.Kind == "" || page.Kind == kindUpload; showsUploads && o.Sort != byExpiry {
		var err error
		if page.HasExpired, err = d.hasExpiredUploads(v); err != nil {
			return err
		}
	}
	return v.Show("files", "Files and pastes", page)
}

// fillSortedPage fills one page of a list that must be sorted in memory, because no index provides its order. That
// applies to the combined list of pastes, notes and uploads, and to searched or sorted lists of uploads.
func (d *Dashboard) fillSortedPage(v *forms.Visit, o lists.Order, page *filesPage) error {
	o.Page = min(o.Page, mixedPagesMax)
	uploads, err := d.sortedUploads(v, o, page)
	if err != nil {
		return err
	}
	kinds, total := [][]item{uploads}, len(uploads)
	if page.Kind == kindUpload {
		err = accounts.RequirePermission("dashboard.fillSortedPage", v.Caller, accounts.Spend)
	} else {
		page.Kind = ""
		kinds, total, err = d.listsToMerge(v, o, uploads)
	}
	if err != nil {
		return err
	}
	all := mergeSorted(kinds, itemComparator(o.Sort), o.Page*o.Limit)
	page.Items = all[min(len(all), (o.Page-1)*o.Limit):]
	if page.setPaging(o, total); page.Next > mixedPagesMax {
		page.Next, page.Deeper = 0, true
	}
	return nil
}

// sortedUploads returns the matching uploads in the list's order, and notes on the page if it could not search all.
func (d *Dashboard) sortedUploads(v *forms.Visit, o lists.Order, page *filesPage) ([]item, error) {
	if o.Sort == byExpiry && v.Caller.May(accounts.Spend) {
		wanted := o.Page*o.Limit + 1 // one more shows that there is a next page
		uploads, next, err := d.listUploadsByExpiry(v, o.Search, "", wanted)
		page.SearchCut = next != "" && len(uploads) < wanted
		return uploads, err
	}

	uploads, more, err := d.listUploads(v)
	if more {
		page.UploadsCut = int64(len(uploads))
	}
	uploads = keepMatches(uploads, o.Search)
	slices.SortStableFunc(uploads, itemComparator(o.Sort))
	return uploads, err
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
