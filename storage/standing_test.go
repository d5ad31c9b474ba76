package storage

import (
	"testing"
)

// TestFate (invariant I13) starts from a copy that just meets each reason to erase it, and changes one fact.
func TestFate(t *testing.T) {
	t.Parallel()
	const grace, unclaimed = 100, 25
	copied := BlobInfo{Generation: 8, Time: 1000}
	moved := Standing{Now: copied.Time + grace, Referenced: true, Settled: true}
	condemned := Standing{Now: copied.Time, Condemned: copied.Generation + 1}
	orphan := Standing{Now: copied.Time + unclaimed}
	restored := Standing{Now: copied.Time + grace, Epoch: copied.Time + 1}
	replaced := moved
	replaced.Replaced = true
	fenced := Standing{Now: copied.Time + 1, Referenced: true, ShortOfSpace: true, Fence: copied.Time + 1}
	expired := Standing{Now: copied.Time + unclaimed, Referenced: true, ShortOfSpace: true, Replaced: true}

	for name, tt := range map[string]struct {
		base   Standing
		change func(*Standing)
		want   Fate
	}{
		"moved":                 {moved, func(*Standing) {}, FateMoved},
		"moved, unreferenced":   {moved, func(s *Standing) { s.Referenced = false }, FateOrphan},
		"moved, owned":          {moved, func(s *Standing) { s.Owned = true }, FateKeep},
		"moved, unsettled":      {moved, func(s *Standing) { s.Settled = false }, FateKeep},
		"moved, too recent":     {moved, func(s *Standing) { s.Now-- }, FateKeep},
		"moved, taken down":     {moved, func(s *Standing) { s.Waiting = true }, FateMoved},
		"moved, once condemned": {moved, func(s *Standing) { s.Condemned = 99 }, FateMoved},

		"replaced":             {replaced, func(*Standing) {}, FateMoved},
		"replaced, unsettled":  {replaced, func(s *Standing) { s.Settled = false }, FateKeep},
		"replaced, too recent": {replaced, func(s *Standing) { s.Now-- }, FateKeep},
		"replaced, a fallback": {replaced, func(s *Standing) { s.Fallback = true }, FateKeep},

		"short of space":                  {fenced, func(*Standing) {}, FateMoved},
		"no longer short of space":        {fenced, func(s *Standing) { s.ShortOfSpace = false }, FateKeep},
		"short of space, vulnerable":      {fenced, func(s *Standing) { s.Vulnerable = true }, FateKeep},
		"short of space, owned":           {fenced, func(s *Standing) { s.Owned = true }, FateKeep},
		"short of space, at the fence":    {fenced, func(s *Standing) { s.Fence-- }, FateKeep},
		"short of space, deleted":         {fenced, func(s *Standing) { s.Referenced, s.Waiting = false, true }, FateKeep},
		"short of space, unknown":         {fenced, func(s *Standing) { s.Referenced = false }, FateKeep},
		"short of space, replaced":        {expired, func(*Standing) {}, FateMoved},
		"short of space, a valid receipt": {expired, func(s *Standing) { s.Now-- }, FateKeep},
		"short of space, a fallback":      {expired, func(s *Standing) { s.Fallback = true }, FateKeep},
		"replaced, with expired receipts": {expired, func(s *Standing) { s.ShortOfSpace = false }, FateKeep},

		"condemned":                     {condemned, func(*Standing) {}, FateCondemned},
		"condemned, on an owner":        {condemned, func(s *Standing) { s.Owned = true }, FateCondemned},
		"condemned, old":                {condemned, func(s *Standing) { s.Now += grace }, FateCondemned},
		"condemned, referenced":         {condemned, func(s *Standing) { s.Referenced = true }, FateKeep},
		"condemned, waiting":            {condemned, func(s *Standing) { s.Waiting = true }, FateKeep},
		"condemned at the copy's index": {condemned, func(s *Standing) { s.Condemned-- }, FateKeep},
		"condemned before the copy":     {condemned, func(s *Standing) { s.Condemned -= 2 }, FateKeep},

		"orphan":                  {orphan, func(*Standing) {}, FateOrphan},
		"orphan, referenced":      {orphan, func(s *Standing) { s.Referenced = true }, FateKeep},
		"orphan, waiting":         {orphan, func(s *Standing) { s.Waiting = true }, FateKeep},
		"orphan, too recent":      {orphan, func(s *Standing) { s.Now-- }, FateKeep},
		"orphan, from the future": {orphan, func(s *Standing) { s.Now = 0 }, FateKeep},
		"orphan, after a restore": {orphan, func(s *Standing) { s.Epoch = copied.Time - 1 }, FateOrphan},
		"orphan, at a restore":    {orphan, func(s *Standing) { s.Epoch = copied.Time }, FateKeep},

		"before a restore":             {restored, func(*Standing) {}, FateOrphan},
		"before a restore, too recent": {restored, func(s *Standing) { s.Now-- }, FateKeep},
		"before a restore, waiting":    {restored, func(s *Standing) { s.Waiting = true }, FateKeep},
	} {
		s := tt.base
		s.Grace = grace
		s.Unclaimed = unclaimed
		tt.change(&s)
		if got := s.Fate(copied); got != tt.want {
			t.Errorf("%s: %s, want %s", name, got, tt.want)
		}
	}

	neverRestored := Standing{Now: unclaimed, Grace: grace, Unclaimed: unclaimed}
	if got := neverRestored.Fate(BlobInfo{}); got != FateOrphan {
		t.Errorf("a copy from time 0: %s, want %s", got, FateOrphan)
	}
}
