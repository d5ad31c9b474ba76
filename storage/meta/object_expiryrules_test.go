package meta

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/testcluster/testenv"
)

var (
	tagTmp  = Tag{Key: "tmp", Value: "yes"}
	tagTeam = Tag{Key: "team", Value: "a"}
)

func newLevel5Store(t *testing.T) *world {
	t.Helper()
	w := newStore(t)
	w.must(w.raise(Level5))
	return w
}

// storedNames returns the names of all current versions, including expired ones that are not deleted yet.
func (w *world) storedNames(t *testing.T) string {
	t.Helper()
	return strings.Join(listAll(t, w.f, ObjectList{Bucket: "one", Limit: 100}), " ")
}

func TestRuleConditions(t *testing.T) {
	t.Parallel()
	w := newLevel5Store(t)
	for name, tags := range map[string][]Tag{"both": {tagTeam, tagTmp}, "one": {tagTmp}, "other value": {tagTeam, {Key: "tmp"}}, "retagged": {tagTeam, tagTmp}} {
		c := w.object(name, 10)
		c.Properties.Tags = tags
		w.must(c)
	}
	for _, size := range []int64{99, 100, 199, 200} {
		w.must(w.object(fmt.Sprint(size), size))
	}
	w.must(UpdateBucket{Name: "one", Rules: &[]ExpiryRule{{ID: "tags", Days: 1, Tags: []Tag{tagTmp, tagTeam}}, {ID: "size", Days: 1, MinBytes: 100, BelowBytes: 200}}})
	w.atMidnight(1)
	c, _, err := w.f.ExpiredObjects(new(ExpirySearch), w.now)
	equal(t, "found", []any{c.Keys, err}, []any{[]string{"100", "199", "both", "retagged"}, error(nil)})
	w.must(UpdateObject{Bucket: "one", Key: "retagged", Version: VersionNull, Tags: &[]Tag{tagTeam}})
	w.must(c)
	equal(t, "left", w.storedNames(t), "200 99 one other value retagged")
	w.sound(t)
}

func TestRuleDates(t *testing.T) {
	t.Parallel()
	w := newLevel5Store(t)
	w.must(w.object("future/a", 10))
	w.must(w.object("past/before", 10))
	w.wait(1)
	tomorrow := midnightAfter(w.now)
	rules := []ExpiryRule{{ID: "past", Prefix: "past/", Date: dayMillis}, {ID: "future", Prefix: "future/", Date: tomorrow + dayMillis}}
	w.must(UpdateBucket{Name: "one", Rules: &rules})
	w.must(w.object("past/after", 10))
	w.wait(1)
	w.must(UpdateBucket{Name: "one", Rules: new(append(rules, ExpiryRule{ID: "unrelated", Days: 9}))})
	for _, step := range []struct {
		now  int64
		left string
	}{{w.now, "future/a past/after"}, {tomorrow - 1, "future/a past/after"}, {tomorrow, "future/a"}, {tomorrow + dayMillis, ""}} {
		w.wait(step.now - w.now)
		w.expire()
		equal(t, "left", w.storedNames(t), step.left)
	}
	w.sound(t)
}

// TestRulesOfLevel5 checks that no rule is stored which an older node would apply differently.
func TestRulesOfLevel5(t *testing.T) {
	t.Parallel()
	w := newStore(t)
	w.must(w.raise(Level4))
	for _, r := range []ExpiryRule{{Days: 1, Tags: []Tag{tagTmp}}, {Days: 1, MinBytes: 1}, {Days: 1, BelowBytes: 1}, {Date: dayMillis}, {OldKept: 2}} {
		got := w.do(Header{}, UpdateBucket{Name: "one", Rules: &[]ExpiryRule{{Days: 1}, r}, Lock: &BucketLock{On: true, InDays: true}})
		if got.Err == nil || got.Err.Code != errcode.UpgradeUnfinished {
			t.Errorf("%+v: %+v", r, got)
		}
	}
	w.must(w.raise(Level5))
	for _, r := range []ExpiryRule{{UploadDays: 1, Tags: []Tag{tagTmp}}, {Markers: true, BelowBytes: 1}, {Days: 1, MinBytes: -1}, {Date: 1}} {
		if got := w.do(Header{}, UpdateBucket{Name: "one", Rules: &[]ExpiryRule{r}}); got.Err == nil || got.Err.Kind != storage.KindInvalid {
			t.Errorf("%+v: %+v", r, got)
		}
	}
}

// expiryModel predicts which versions the rules of the bucket "one" may hide or erase.
type expiryModel struct {
	w     *world
	rt    *rapid.T
	pick  func(int) int
	rules []ExpiryRule
	set   int64 // when they were stored
}

func (m *expiryModel) versions() []ListedVersion {
	page, err := m.w.f.ObjectVersions(VersionList{Bucket: "one", Limit: 1000})
	if err != nil {
		m.rt.Fatal(err)
	}
	return page.Versions
}

func (m *expiryModel) isOlderThan(since, days int64) bool {
	return time.UnixMilli(since).UTC().AddDate(0, 0, int(days)+1).Truncate(24*time.Hour).UnixMilli() <= m.w.now
}

// isDue predicts whether all[i], which is not a delete marker, has expired.
func (m *expiryModel) isDue(all []ListedVersion, i int) bool {
	v := all[i]
	newer := int64(i-slices.IndexFunc(all, func(o ListedVersion) bool { return o.Key == v.Key })) - 1
	return slices.ContainsFunc(m.rules, func(r ExpiryRule) bool {
		for _, tag := range r.Tags {
			if !slices.Contains(v.Properties.Tags, tag) {
				return false
			}
		}
		if r.Disabled || !strings.HasPrefix(v.Key, r.Prefix) || v.Size < r.MinBytes || r.BelowBytes > 0 && v.Size >= r.BelowBytes {
			return false
		}
		if v.Latest {
			return r.Days > 0 && m.isOlderThan(v.Modified, r.Days) || r.Date > 0 && r.Date <= m.w.now && (v.Modified < m.set || m.isOlderThan(v.Modified, 0))
		}
		return !v.Properties.Lock.Hold && (r.OldDays > 0 || r.OldKept > 0) && newer >= r.OldKept && m.isOlderThan(all[i-1].Modified, r.OldDays)
	})
}

func (m *expiryModel) tags() []Tag {
	return [][]Tag{{}, {tagTmp}, {tagTeam, tagTmp}, {{Key: "tmp"}}}[m.pick(4)]
}

// change makes a random change that a client could make.
func (m *expiryModel) change() {
	w, key := m.w, []string{"a", "ab", "b"}[m.pick(3)]
	switch all := m.versions(); m.pick(8) {
	case 0:
		m.rules = make([]ExpiryRule, 1+m.pick(2))
		for i := range m.rules {
			m.rules[i] = ExpiryRule{
				Prefix: []string{"", "", "a"}[m.pick(3)], Disabled: m.pick(8) == 7, Tags: m.tags(), MinBytes: int64(m.pick(3)), BelowBytes: int64(m.pick(2) * 3),
				Days: int64(m.pick(3)), OldDays: int64(m.pick(3)), OldKept: int64(m.pick(3)),
			}
			if m.pick(4) == 3 {
				m.rules[i].ID = fmt.Sprint(w.ids) // so that it differs from all earlier rules
				m.rules[i].Days, m.rules[i].Date = 0, midnightAfter(w.now)+int64(m.pick(3)-1)*dayMillis
			}
		}
		m.set = w.now
		w.must(UpdateBucket{Name: "one", Rules: &m.rules})
	case 1:
		w.must(DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: key}}})
	case 2, 3:
		if all = slices.DeleteFunc(all, func(v ListedVersion) bool { return v.Marker }); len(all) > 0 {
			v := all[m.pick(len(all))]
			w.must(UpdateObject{Bucket: "one", Key: v.Key, Version: v.ID, Tags: new(m.tags()), Hold: new(v.Properties.Lock.Hold || m.pick(4) == 3)})
		}
	default:
		c := w.object(key, int64(m.pick(4)))
		c.Properties.Tags = m.tags()
		w.must(c)
	}
}

// apply applies a command of the search, and checks that it hides or erases only versions that are due.
func (m *expiryModel) apply(c ExpireObjects) {
	before := m.versions()
	m.w.must(c)
	after := m.versions()
	for i, v := range before {
		kept := slices.ContainsFunc(after, func(o ListedVersion) bool { return o.ID == v.ID && o.Latest == v.Latest })
		if !kept && !v.Marker && !m.isDue(before, i) {
			m.rt.Fatalf("rules %+v removed %+v", m.rules, v)
		}
	}
}

// search runs a whole search. If `disturbed` is true, clients change the bucket between finding and deleting.
func (m *expiryModel) search(disturbed bool) {
	var s ExpirySearch
	for {
		c, due, err := m.w.f.ExpiredObjects(&s, m.w.now)
		if err != nil {
			m.rt.Fatal(err)
		}
		if !due {
			return
		}
		if disturbed && len(c.Keys)+len(c.Versions) > 0 {
			m.change()
		}
		m.apply(c)
	}
}

// TestExpiryModel checks that lifecycle rules remove exactly the versions that they select at the moment of deletion.
func TestExpiryModel(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		w, done := modelWorld(t, rt)
		defer done()
		w.must(w.raise(Level5))
		w.must(CreateAccount{ID: "ann", Email: "ann@example.org"})
		w.must(CreateBucket{Name: "one", Account: "ann", Lock: true})
		m := &expiryModel{w: w, rt: rt, pick: picker(rt)}
		for range 6 {
			for range 8 {
				m.change()
			}
			w.wait(dayMillis)
			disturbed := m.pick(2) == 0
			m.search(disturbed)
			all := m.versions()
			for i, v := range all {
				if !disturbed && !v.Marker && m.isDue(all, i) {
					rt.Fatalf("rules %+v left %+v", m.rules, v)
				}
			}
		}
		w.sound(t)
	})
}
