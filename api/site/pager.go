package site

// Pager describes one page of a list, for the template "pager". Package forms builds it.
type Pager struct {
	Name  string // of the list on its page; "" for the main one
	Page  int64  // from 1
	Total int64  // items on all pages, or [Uncounted]
	// The links to other pages; "": there is none. A list with cursors has no link to a previous page but the first.
	First, Previous, Next string
}

// Uncounted is the total of a list that cannot be counted without reading all of it, such as the result of a search.
const Uncounted = -1

// IsPart reports whether the list has other pages.
func (p Pager) IsPart() bool { return p.Page > 1 || p.Next != "" }

// IsCounted reports whether the total is known.
func (p Pager) IsCounted() bool { return p.Total != Uncounted }
