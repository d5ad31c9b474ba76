package forms

import (
	"maps"
	"slices"
)

// Action is one thing that the forms of a page can do.
type Action struct {
	Pattern string // of the page
	Name    string // "" for a file upload, and for a page's only form if that has no name
}

// Actions lists the actions of all pages.
func (h *Handler) Actions() []Action {
	var all []Action
	for _, p := range h.pages {
		for _, name := range p.actionNames() {
			all = append(all, Action{p.Pattern, name})
		}
	}
	return all
}

func (p Page) actionNames() []string {
	names := slices.Concat(slices.Sorted(maps.Keys(p.Do)), p.PostActions)
	hasUnnamedPost := p.Post != nil && len(p.PostActions) == 0
	if p.Files != nil || hasUnnamedPost {
		names = append(names, "")
	}
	return names
}
