package meta

import (
	"maps"
	"slices"
)

// splitBytes is the estimated size in bytes at which Split begins a new command.
const splitBytes = CommandMax / 2

// Split divides a command that is too large for the Raft log. It returns commands that
// together add the same counts. Each keeps to the limits of a command. They must be
// applied in order.
func (c AddCounts) Split() []AddCounts {
	s := &splitter{}
	for _, v := range c.Views {
		s.reserve(splitRow+len(v.ID), len(s.last.Views))
		s.last.Views = append(s.last.Views, v)
	}
	for _, v := range c.Notes {
		s.reserve(splitRow+len(v.ID), len(s.last.Notes))
		s.last.Notes = append(s.last.Notes, v)
	}
	for _, u := range c.Uses {
		s.reserve(splitRow+len(u.ID), len(s.last.Uses))
		s.last.Uses = append(s.last.Uses, u)
	}
	for _, k := range c.Clicks {
		s.addClicks(k)
	}
	return s.commands()
}

// splitter distributes view and click counts over several AddCounts commands, so that none is too large.
type splitter struct {
	full []AddCounts
	last AddCounts
	size int
}

// Estimated encoded size, in bytes, of one list element in an AddCounts command, not counting its strings.
const (
	splitRow  = 64
	splitName = 16 // for each name or visitor in an item
)

// reserve reserves `size` bytes for a new element in the command that is being built. `listed` is the length of the list
// that the element goes into. If the command or that list is full, room starts a new command and returns true.
func (s *splitter) reserve(size, listed int) (fresh bool) {
	s.size += size
	if s.size <= splitBytes && listed < CountsMax {
		return false
	}
	s.full = append(s.full, s.last)
	s.last, s.size = AddCounts{}, splitRow+size // splitRow: a ClickCount that continues here repeats its id and day
	return true
}

func (s *splitter) commands() []AddCounts {
	if s.size > 0 {
		return append(s.full, s.last)
	}
	return s.full
}

// addClicks appends one link's clicks of one day to the current command, and continues in new commands if it fills up.
func (s *splitter) addClicks(k ClickCount) {
	part := func(n, last int64) *ClickCount {
		s.last.Clicks = append(s.last.Clicks, ClickCount{ID: k.ID, Day: k.Day, N: n, Last: last})
		return &s.last.Clicks[len(s.last.Clicks)-1]
	}
	s.reserve(splitRow+len(k.ID), len(s.last.Clicks))
	p := part(k.N, k.Last)
	for _, v := range k.Visitors {
		if s.reserve(splitName, 0) {
			p = part(0, 0)
		}
		p.Visitors = append(p.Visitors, v)
	}
	names := [len(nameSorts)]map[string]int64{k.Referrers, k.Countries, k.Browsers}
	for i := range nameSorts {
		for _, name := range slices.Sorted(maps.Keys(names[i])) {
			if len(name) > nameMax {
				continue // too long: Apply would skip it
			}
			if s.reserve(splitName+len(name), 0) {
				p = part(0, 0)
			}
			to := [len(nameSorts)]*map[string]int64{&p.Referrers, &p.Countries, &p.Browsers}[i]
			if *to == nil {
				*to = map[string]int64{}
			}
			(*to)[name] = names[i][name]
		}
	}
}
