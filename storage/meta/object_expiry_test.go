package meta

import (
	"fmt"
	"strings"
	"testing"

	"ringbin/storage"
)

func daily(days int64, prefix string) *[]ExpiryRule {
	return &[]ExpiryRule{{ID: "rule", Prefix: prefix, Days: days}}
}

// atMidnight moves the time of a world to the first midnight after so many days.
func (w *world) atMidnight(days int64) {
	w.t.Helper()
	w.now = midnightAfter(w.now + days*dayMillis)
	w.must(Tick{})
}

// TestObjectsExpire checks that objects expire at the midnight after the days of their
// rule, and that expired objects are absent for readers and writers before the leader has
// removed them.
func TestObjectsExpire(t *testing.T) {
	t.Parallel()
	w := newStore(t)
	w.must(w.object("tmp/old", 1000))
	w.must(w.object("kept", 1000))
	w.must(UpdateBucket{Name: "one", Rules: daily(2, "tmp/")})
	w.expire()
	there := func(want ...string) {
		t.Helper()
		equal(t, "objects", listAll(t, w.f, ObjectList{Bucket: "one", Limit: 10, Now: w.now}), append([]string{}, want...))
		for _, name := range []string{"tmp/old", "kept"} {
			replaced, err := w.f.ObjectToReplace("one", name, w.now)
			if err != nil {
				t.Fatal(err)
			}
			o, err := w.f.Object("one", name, "", w.now)
			equal(t, "object to replace", replaced, o)
			equal(t, name, []any{o.Found, err}, []any{strings.Contains(strings.Join(want, " "), name), error(nil)})
		}
	}
	there("kept", "tmp/old")
	w.now = midnightAfter(w.now+2*dayMillis) - 1
	w.must(Tick{})
	w.expire()
	there("kept", "tmp/old")
	w.now++
	w.must(Tick{})
	there("kept")

	c := w.object("tmp/old", 500)
	c.Match.ETag = "any"
	w.refused(Header{}, c, storage.KindNotFound, "no_such_key")
	c.Match = ObjectMatch{Absent: true}
	w.must(c)
	there("kept", "tmp/old")
	w.expire()
	there("kept", "tmp/old") // it was written anew
	w.atMidnight(2)
	w.expire()
	there("kept")
	b, _, err := w.f.Bucket("one")
	equal(t, "objects and bytes", []any{b.Objects, b.Bytes, err}, []any{int64(1), int64(1000), error(nil)})
	w.sound(t)
}

// TestExpiryIsDecidedInTheLog checks that an object stays that was written, or for which
// new rules came, after the leader had found it.
func TestExpiryIsDecidedInTheLog(t *testing.T) {
	t.Parallel()
	for what, change := range map[string]func(w *world) Command{
		"written anew":           func(w *world) Command { return w.object("a", 10) },
		"no rules":               func(*world) Command { return UpdateBucket{Name: "one", Rules: &[]ExpiryRule{}} },
		"a rule for other names": func(*world) Command { return UpdateBucket{Name: "one", Rules: daily(1, "b")} },
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			w := newStore(t)
			w.must(w.object("a", 1000))
			w.must(UpdateBucket{Name: "one", Rules: daily(1, "")})
			w.atMidnight(1)
			c, due, err := w.f.ExpiredObjects(new(ExpirySearch), w.now)
			if err != nil || !due || len(c.Keys) != 1 {
				t.Fatalf("%+v, %t, %v", c, due, err)
			}
			w.must(change(w))
			w.must(c)
			o, err := w.f.Object("one", "a", "", w.now)
			if err != nil || !o.Found {
				t.Errorf("%+v, %v", o, err)
			}
			w.expire()
			w.sound(t)
		})
	}
}

// TestSearchInPages checks that a search finds everything in commands of limited size,
// and that it begins again when the rules change.
func TestSearchInPages(t *testing.T) {
	t.Parallel()
	w := newStore(t)
	const all = 120
	long := strings.Repeat("x", 1000)
	for n := range all {
		w.must(PutObject{Bucket: "one", Key: fmt.Sprint(n, long), CID: sized(1, byte(n)), ETag: "e"})
	}
	w.must(UpdateBucket{Name: "one", Rules: daily(1, "")})
	w.atMidnight(1)
	var s ExpirySearch
	first, _, err := w.f.ExpiredObjects(&s, w.now)
	if err != nil || len(first.Keys) == 0 || len(first.Keys) == all || first.Search != 0 {
		t.Fatalf("%d keys, last %t, %v", len(first.Keys), first.Search != 0, err)
	}
	w.must(UpdateBucket{Name: "one", Rules: daily(1, "1")})
	if c, due, err := w.f.ExpiredObjects(&s, w.now); err != nil || !due || len(c.Keys) == 0 || c.Keys[0] != "100"+long {
		t.Errorf("after new rules: %.5q, %t, %v", c.Keys, due, err)
	}
	w.expire()
	for _, name := range listAll(t, w.f, ObjectList{Bucket: "one", Limit: 1000}) {
		if strings.HasPrefix(name, "1") {
			t.Fatalf("%.5s is left", name)
		}
	}
	w.sound(t)
}

// TestRuleAbortsUploads checks that a rule ends unfinished uploads before the setting does.
func TestRuleAbortsUploads(t *testing.T) {
	t.Parallel()
	w := newStore(t)
	w.must(BeginUpload{ID: "old", Bucket: "one", Key: "x"})
	w.must(UpdateBucket{Name: "one", Rules: &[]ExpiryRule{{ID: "parts", UploadDays: 1}}})
	w.atMidnight(1)
	w.must(BeginUpload{ID: "new", Bucket: "one", Key: "x"})
	w.expire()
	_, uploads, _, err := w.f.Uploads(UploadList{Bucket: "one", Limit: 10})
	if err != nil || len(uploads) != 1 || uploads[0].ID != "new" {
		t.Errorf("%+v, %v", uploads, err)
	}
	w.sound(t)
}

// TestRulesAreLimited checks which rules are refused, and for whom.
func TestRulesAreLimited(t *testing.T) {
	t.Parallel()
	w := newStore(t)
	for what, rules := range map[string][]ExpiryRule{
		"too many":       make([]ExpiryRule, RulesMax+1),
		"too long":       {{ID: "a", Prefix: strings.Repeat("x", RulesTextMax)}},
		"too many days":  {{ID: "a", Days: daysAheadMax + 1}},
		"days of minus1": {{ID: "a", UploadDays: -1}},
	} {
		if r := w.do(Header{}, UpdateBucket{Name: "one", Rules: &rules}); r.Err == nil || r.Err.Kind != storage.KindInvalid {
			t.Errorf("%s: %+v", what, r)
		}
	}
	for _, scopes := range [][]string{{S3Append}, {S3Read}} {
		id := "key-" + scopes[0]
		w.must(CreateS3Key{ID: id, Account: "ann", Name: "k", Hash: secret(id[4]), Sealed: []byte{1}, Scopes: scopes})
		h := Header{Actor: Actor{Account: "ann", Key: id}}
		w.refused(h, UpdateBucket{Name: "one", Rules: daily(1, "")}, storage.KindForbidden, "append_only")
	}
}
