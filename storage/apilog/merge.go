package apilog

import (
	"cmp"
	"slices"

	"github.com/oklog/ulid/v2"
)

// Merged is one entry of a merged page.
type Merged struct {
	Entry
	From int // index of the QueryResult that it came from
}

// MergeResults combines the results of several nodes for one query. The page has the newest entries of all
// nodes, newest first, up to a limit. To get the next page, the caller sets Query.Before to next.
// If next is zero, there are no more entries.
//
// The nodes may have searched back to different points (QueryResult.SearchedTo). The page covers only the
// range that every node has searched, so that no entry is skipped. Older entries appear on later pages. A page
// may be short or even empty, but the next one always continues with older entries.
func MergeResults(results []QueryResult, limit int) (page []Merged, next ulid.ULID) {
	for i, a := range results {
		if next.Compare(a.SearchedTo) < 0 {
			next = a.SearchedTo
		}
		for _, e := range a.Entries {
			page = append(page, Merged{Entry: e, From: i})
		}
	}
	page = slices.DeleteFunc(page, func(e Merged) bool { return e.ID.Compare(next) < 0 })
	slices.SortFunc(page, func(a, b Merged) int { return cmp.Or(b.ID.Compare(a.ID), cmp.Compare(a.From, b.From)) })
	if len(page) > limit {
		page = page[:limit]
		next = page[limit-1].ID
	}
	return page, next
}
