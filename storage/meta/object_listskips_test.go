package meta

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"ringbin/testcluster/testenv"
)

// newExpiringStore has the buckets "one" of a released level and "new", in which objects of two bytes have expired.
func newExpiringStore(t *testing.T, keys []string, size func() int64) *world {
	t.Helper()
	w := newStore(t)
	w.must(w.raise(Level6))
	w.must(CreateBucket{Name: "new", Account: "ann"})
	for _, bucket := range []string{"one", "new"} {
		for _, name := range keys {
			w.must(PutObject{Bucket: bucket, Key: name, CID: sized(size(), 1), ETag: "e"})
		}
		w.must(UpdateBucket{Name: bucket, Rules: &[]ExpiryRule{{ID: "rule", Days: 1, MinBytes: 2}}})
	}
	w.atMidnight(1)
	return w
}

// listInPages returns the sorted entries of all pages of objects and of versions, and how many pages were empty.
func (w *world) listInPages(l ObjectList) (objects, versions []string, empty int) {
	w.t.Helper()
	var err error
	for page := (ObjectPage{More: true}); page.More; l.After = page.Last {
		if page, err = w.f.Objects(l); err != nil {
			w.t.Fatal(err)
		}
		objects = append(objects, page.Prefixes...)
		for _, o := range page.Objects {
			objects = append(objects, o.Key)
		}
		if page.More && len(page.Objects)+len(page.Prefixes) == 0 {
			empty++
		}
	}
	v := VersionList{Bucket: l.Bucket, Prefix: l.Prefix, Delimiter: l.Delimiter, Limit: l.Limit, Now: l.Now, SkipsMax: l.SkipsMax}
	for page := (VersionPage{More: true}); page.More; v.AfterKey, v.AfterVersion = page.LastKey, page.Last {
		if page, err = w.f.ObjectVersions(v); err != nil {
			w.t.Fatal(err)
		}
		versions = append(versions, page.Prefixes...)
		for _, o := range page.Versions {
			versions = append(versions, o.Key)
		}
	}
	slices.Sort(objects)
	slices.Sort(versions)
	return objects, versions, empty
}

func TestPagesThatEndAmongExpiredObjectsMissNothing(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 1))
	var keys []string
	for range 200 {
		name := "a"
		for range random.IntN(6) {
			name += []string{"a", "b", "/", unlistedSuffix}[random.IntN(4)]
		}
		keys = append(keys, name)
	}
	w := newExpiringStore(t, keys, func() int64 { return 1 + min(1, random.Int64N(5)) })
	empty := map[string]int{}
	for range 200 {
		l := ObjectList{
			Bucket: []string{"one", "new"}[random.IntN(2)], Prefix: []string{"", "a/", "ab"}[random.IntN(3)],
			Delimiter: []string{"", "/", "]"}[random.IntN(3)], Limit: 1 + random.IntN(4), Now: w.now,
		}
		want, _, _ := w.listInPages(l)
		l.SkipsMax = 1 + random.IntN(4)
		objects, versions, n := w.listInPages(l)
		if empty[l.Bucket] += n; !slices.Equal(objects, want) || !slices.Equal(versions, want) {
			t.Fatalf("%+v: objects %q and versions %q, want %q", l, objects, versions, want)
		}
	}
	if empty["one"] != 0 || empty["new"] == 0 {
		t.Errorf("empty pages: %v", empty)
	}

	w.must(w.raise(Level8))
	if _, _, n := w.listInPages(ObjectList{Bucket: "one", Limit: 4, Now: w.now, SkipsMax: 1}); n == 0 {
		t.Error("at level 8, the pages of an older bucket skip any number of objects")
	}
}

func TestExpirySearchReadsOnlyPrefixesOfRules(t *testing.T) {
	t.Parallel()
	keys := []string{"a/1", "a/b/1", "z/1"}
	for i := range 300 {
		keys = append(keys, fmt.Sprint("kept/", i))
	}
	w := newStore(t)
	for _, name := range keys {
		w.must(PutObject{Bucket: "one", Key: name, CID: sized(1, 1), ETag: "e"})
	}
	w.must(UpdateBucket{Name: "one", Rules: &[]ExpiryRule{
		{ID: "1", Prefix: "z/", Days: 1},
		{ID: "2", Prefix: "a/b/", Days: 1},
		{ID: "3", Prefix: "a/", Days: 1},
		{ID: "4", Prefix: "empty/", Days: 1},
		{ID: "5", UploadDays: 1},
		{ID: "6", Days: 1, Disabled: true},
	}})
	w.atMidnight(1)
	before := w.f.db.IteratorSteps()
	c, _, err := w.f.ExpiredObjects(&ExpirySearch{}, w.now)
	if steps := w.f.db.IteratorSteps() - before; err != nil || !slices.Equal(c.Keys, keys[:3]) || steps > 100 {
		t.Errorf("%q after %d steps: %v", c.Keys, steps, err)
	}
}
