package transfer

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"ringbin/storage/meta"
)

// parseVersions returns the versions in a text such as "1 2x null:a". A suffix x makes a delete marker, and the text after
// a colon is the ETag. In ringbin, a prefix + marks a client's version, ~ an edited one, and "expiry" a rule's marker.
func parseVersions(text string, inRingbin bool) (all []version) {
	for word := range strings.FieldsSeq(text) {
		id, etag, _ := strings.Cut(strings.TrimLeft(word, "+~"), ":")
		v := version{Key: "k", ID: strings.TrimSuffix(id, "x"), ETag: etag, Marker: strings.HasSuffix(id, "x"), Modified: 1}
		switch {
		case word == "expiry":
			v.Origin, v.Marker = meta.OriginExpiry, true
		case inRingbin && word[0] != '+':
			v.Origin, v.Edited = v.origin(), word[0] == '~'
		}
		all = append(all, v)
	}
	return all
}

func (c change) String() string {
	var parts []string
	list := func(label string, all ...version) {
		for _, v := range all {
			parts = append(parts, label+" "+strings.TrimSuffix(v.ID+":"+v.ETag, ":"))
		}
	}
	if c.refused != nil {
		return c.refused.Error()[:22]
	}
	if c.unexpire != nil {
		parts = append(parts, "unexpire")
	}
	list("add", c.add...)
	list("delete", c.deletions()...)
	list("gap", c.gaps...)
	list("expired", c.expired...)
	return strings.Join(parts, ", ")
}

func TestCompareHistories(t *testing.T) {
	t.Parallel()
	const direct, order = "conflict: a client has", "conflict: ringbin has "
	current, old := []meta.ExpiryRule{{Days: 1}}, []meta.ExpiryRule{{OldDays: 1}}
	for _, test := range []struct {
		source, ringbin string
		rules           []meta.ExpiryRule
		want            string
	}{
		{"1 2x 3", "", nil, "add 1, add 2, add 3"},
		{"1 2x 3", "1", nil, "add 2, add 3"},
		{"1 2x 3", "1 2x 3", nil, ""},
		{"2 4", "1 2 3", nil, "add 4, delete 1, delete 3"},
		{"", "1 2x", nil, "delete 1, delete 2"},
		{"null:b", "null:a", nil, "add null:b"},
		{"1 null:b", "null:a 1", nil, "add null:b"},
		{"1 nullx", "1 null:a", nil, "add null, delete null:a"},
		{"1 2 3", "1 3", nil, "gap 2"},
		{"2 1", "1 2", nil, order},

		{"null:a", "+null:b", nil, direct},
		{"null:a", "+null:a", nil, ""},
		{"", "+null:a", nil, ""},
		{"1", "1 +2x", nil, direct},
		{"", "1 +2", nil, direct},
		{"1", "~1", nil, ""},
		{"1 2", "~1", nil, direct},
		{"", "~1", nil, direct},

		{"null:a", "", current, "expired null:a"},
		{"1", "1 expiry", current, ""},
		{"1", "1 expiry", nil, "unexpire"},
		{"1 2x", "1 expiry", current, "unexpire, add 2"},
		{"", "1 expiry", current, "delete 1, delete expiry"},
		{"1 2 3", "3", old, "expired 1, expired 2"},
		{"1 2 3", "3", []meta.ExpiryRule{{OldKept: 1}}, "gap 2, expired 1"},
		{"1 2", "2", []meta.ExpiryRule{{OldDays: 36500}}, "gap 1"},
	} {
		p := comparer{keepsNull: true, rules: test.rules, now: time.Now()}
		if got := p.compare(history{"k", parseVersions(test.source, false), parseVersions(test.ringbin, true)}).String(); got != test.want {
			t.Errorf("source %q, ringbin %q: %q, want %q", test.source, test.ringbin, got, test.want)
		}
	}
}

func TestOldestFirst(t *testing.T) {
	t.Parallel()
	ids := func(all []version) (text string) {
		for _, v := range all {
			text += v.ID + " "
		}
		return text
	}
	// MinIO repeats versions after a page. SeaweedFS lists the version null last, whenever it was written.
	repeated := oldestFirst([]version{{ID: "3", Latest: true}, {ID: "2", Split: true}, {ID: "3", Latest: true}, {ID: "1"}, {ID: "null", Latest: true}})
	current := oldestFirst([]version{{ID: "2"}, {ID: "1"}, {ID: "null", Latest: true}})
	between := []version{{ID: "null", Modified: 5}, {ID: "1", Modified: 4}, {ID: "2", Modified: 5}}
	placeNullVersion(between)
	if got, want := fmt.Sprint(ids(repeated), repeated[3].Split, "; ", ids(current), "; ", ids(between)), "null 1 2 3 true; 1 2 null ; 1 null 2 "; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

// TestSpoolSortsListings uses runs so short that they are merged several times.
func TestSpoolSortsListings(t *testing.T) {
	t.Parallel()
	s, err := openSpool()
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	s.runLength, s.mergeWidth = 4, 3
	random := rand.New(rand.NewPCG(1, 2))
	listings, wanted := map[int]*sortedListing{}, map[int]map[string]history{}
	for _, n := range []int{0, 1, 12, 1000} {
		listings[n], wanted[n] = &sortedListing{spool: s}, map[string]history{}
		for i := range n {
			v, inRingbin := version{Key: "\xff" + strconv.Itoa(random.IntN(200)), ID: strconv.Itoa(i), Marker: i%2 == 0}, random.IntN(2) == 0
			h := wanted[n][v.Key]
			if h.key = v.Key; inRingbin {
				h.ringbin = append(h.ringbin, v)
			} else {
				h.source = append(h.source, v)
			}
			wanted[n][v.Key] = h
			if err := listings[n].add(v, inRingbin); err != nil {
				t.Fatal(err)
			}
		}
		if err := listings[n].flush(); err != nil {
			t.Fatal(err)
		}
	}
	for n, l := range listings {
		var keys []string
		for h, err := range l.histories() {
			if want := wanted[n][h.key]; err != nil || !slices.Equal(h.source, want.source) || !slices.Equal(h.ringbin, want.ringbin) {
				t.Fatalf("%d entries: %v, %v, want %v", n, err, h, want)
			}
			keys = append(keys, h.key)
		}
		if len(keys) != len(wanted[n]) || !slices.IsSorted(keys) || len(l.runs) > 12 {
			t.Errorf("%d entries: %d of %d keys in %d runs: %q", n, len(keys), len(wanted[n]), len(l.runs), keys)
		}
	}
}
