package lists

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"ringbin/storage/meta"
)

// TestPagesAreWhole checks each page of lists in each order against a list that is
// sorted as a whole. Many entries are equal, and stay newest first in both directions.
func TestPagesAreWhole(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	var all []meta.Listed
	for i := range 100 {
		all = append(all, meta.Listed{
			ID: fmt.Appendf(nil, "%03d", i), Expires: random.Int64N(5), Size: random.Int64N(200), Uses: random.Int64N(3),
			Filename: fmt.Appendf(nil, "%d.Txt", random.Int64N(9)),
		})
	}
	scan := func(each func(meta.Listed)) error {
		for _, l := range all {
			each(l)
		}
		return nil
	}
	for sort, less := range map[string]func(a, b meta.Listed) int{
		"created_at": func(meta.Listed, meta.Listed) int { return 0 },
		"expires_at": func(a, b meta.Listed) int { return cmp.Compare(a.Expires, b.Expires) },
		"size":       func(a, b meta.Listed) int { return cmp.Compare(a.Size, b.Size) },
		"filename":   func(a, b meta.Listed) int { return slices.Compare(a.Filename, b.Filename) },
		"views":      func(a, b meta.Listed) int { return cmp.Compare(a.Uses, b.Uses) },
	} {
		for _, reverse := range []bool{false, true} {
			want := slices.Clone(all)
			switch {
			case sort == "created_at" && reverse:
				slices.Reverse(want)
			case reverse:
				slices.SortStableFunc(want, func(a, b meta.Listed) int { return less(b, a) })
			default:
				slices.SortStableFunc(want, less)
			}
			for _, limit := range []int{1, 7, 50, 100} {
				for page := 1; page <= 102/limit+1; page++ {
					o := Order{Page: page, Limit: limit, Sort: sort, Reverse: reverse}
					got, total, err := SelectPage(t.Context(), o, Pastes, scan, func(id string) (string, bool, error) { return id, true, nil }, func(string) int { return 0 })
					if err != nil || total != len(all) {
						t.Fatalf("%+v: %d in all, %v", o, total, err)
					}
					ids := []string{}
					for _, l := range want[min((page-1)*limit, len(want)):min(page*limit, len(want))] {
						ids = append(ids, string(l.ID))
					}
					if !slices.Equal(got, ids) {
						t.Fatalf("%+v: %v, want %v", o, got, ids)
					}
				}
			}
		}
	}
}

// TestSearch checks that a page has only entries whose name contains the text.
func TestSearch(t *testing.T) {
	t.Parallel()
	scan := func(each func(meta.Listed)) error {
		for _, name := range []string{"Notes.txt", "ring.go", "footnotes.md", "", "NOTE"} {
			each(meta.Listed{ID: []byte(name), Filename: []byte(name)})
		}
		return nil
	}
	fetch := func(id string) (string, bool, error) { return id, true, nil }
	for search, want := range map[string][]string{
		"note": {"Notes.txt", "footnotes.md", "NOTE"}, "NOTES": {"Notes.txt", "footnotes.md"}, "x.y": {}, ".": {"Notes.txt", "ring.go", "footnotes.md"},
	} {
		page, total, err := SelectPage(t.Context(), Order{Limit: 10, Search: search}, Pastes, scan, fetch, func(string) int { return 0 })
		if err != nil || !slices.Equal(page, want) || total != len(want) {
			t.Errorf("%q: %v, %d, %v", search, page, total, err)
		}
	}
}
