package forms

import (
	"net/url"
	"strconv"

	"ringbin/api/site"
)

// List is the part of a list that a page shows. The template "pager" renders its Pager.
type List[T any] struct {
	Items []T
	Pager site.Pager
}

// Position is the page of a list that a request asks for.
type Position struct {
	Page   int64  // from 1
	Size   int    // items on a page
	Cursor string // of a service that pages with cursors; "" on the first page

	name  string
	path  string
	query url.Values
}

// pageMax keeps [Position.Skip] from overflowing.
const pageMax = 1 << 30

// Position returns the requested page of the list `name`, which is "" for a page's main list.
func (v *Visit) Position(name string, size int) Position {
	return PositionAt(v.Path(v.R.URL.EscapedPath()), v.R.URL.Query(), name, size)
}

// PositionAt is [Visit.Position] for the page with this path and query.
func PositionAt(path string, query url.Values, name string, size int) Position {
	at := Position{Size: size, name: name, path: path, query: query}
	page, _ := strconv.ParseInt(query.Get(at.parameter("page")), 10, 64) // anything else is the first page
	at.Page = min(max(page, 1), pageMax)
	at.Cursor = query.Get(at.parameter("cursor"))
	return at
}

// Skip returns the number of items before the page.
func (at Position) Skip() int { return int(at.Page-1) * at.Size }

// NewList returns a page that a service has read from at.Cursor. `next` is the cursor of the next page, or "".
func NewList[T any](at Position, items []T, next string, total int64) List[T] {
	if at.Cursor != "" {
		at.Page = max(at.Page, 2)
	}

	pager := at.pager(total)
	if next != "" {
		pager.Next = at.link(at.Page+1, next)
	}
	return List[T]{items, pager}
}

// NumberedList returns a page that a service has read from at.Skip(). `hasMore` says whether items follow it.
func NumberedList[T any](at Position, items []T, hasMore bool, total int64) List[T] {
	pager := at.pager(total)
	if at.Page > 2 {
		pager.Previous = at.link(at.Page-1, "")
	}
	if hasMore {
		pager.Next = at.link(at.Page+1, "")
	}
	return List[T]{items, pager}
}

// PageOf returns a page of a list that is in memory.
func PageOf[T any](at Position, all []T) List[T] {
	from := min(at.Skip(), len(all))
	to := min(from+at.Size, len(all))
	return NumberedList(at, all[from:to], to < len(all), int64(len(all)))
}

func (at Position) pager(total int64) site.Pager {
	pager := site.Pager{Name: at.name, Page: at.Page, Total: total}
	if at.Page > 1 {
		pager.First = at.link(1, "")
	}
	return pager
}

// link returns the URL of another page of this list. Filters, and the positions of other lists, stay.
func (at Position) link(page int64, cursor string) string {
	query := url.Values{}
	for name, values := range at.query {
		if name != at.parameter("page") && name != at.parameter("cursor") {
			query[name] = values
		}
	}
	if page > 1 {
		query.Set(at.parameter("page"), strconv.FormatInt(page, 10))
	}
	if cursor != "" {
		query.Set(at.parameter("cursor"), cursor)
	}

	if len(query) == 0 {
		return at.path
	}
	return at.path + "?" + query.Encode()
}

func (at Position) parameter(word string) string {
	if at.name == "" {
		return word
	}
	return at.name + "_" + word
}
