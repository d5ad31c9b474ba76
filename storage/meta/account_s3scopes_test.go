package meta

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// allowedEffects returns which of four effects Apply accepts from a key, in a bucket "one" with object lock.
func (w *world) allowedEffects(h Header) (allowed []string) {
	w.t.Helper()
	w.must(w.object("in/old", 100))
	locked, public := w.object(fmt.Sprint("in/locked", w.ids), 100), w.object(fmt.Sprint("in/public", w.ids), 100)
	locked.Properties.Lock.Hold, public.Properties.Access = true, AccessPublic
	for name, c := range map[string]Command{
		"lock": locked, "lock-existing": UpdateObject{Bucket: "one", Key: "in/old", Hold: new(true)},
		"publish": public, "publish-existing": UpdateObject{Bucket: "one", Key: "in/old", Access: new(AccessPublic)},
	} {
		if w.refusal(h, c) == "" {
			allowed = append(allowed, name)
		}
	}
	slices.Sort(allowed)
	return allowed
}

func TestKeysFromBeforeLevel4(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		scopes           []string
		old, onlyByScope string
	}{
		{[]string{S3Append}, "[lock publish]", "[]"},
		{[]string{S3Put}, "[lock lock-existing publish]", "[]"},
		{[]string{S3Get, S3Put}, "[lock lock-existing publish publish-existing]", "[]"},
		{[]string{S3Write}, "[lock lock-existing publish]", "[lock lock-existing]"},
		{[]string{S3Read, S3Delete}, "[]", "[]"},
	} {
		for _, route := range [][]Level{{Level5}, {Level4, Level5}} {
			w := newStore(t)
			w.must(w.raise(Level3))
			w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
			w.must(UpdateBucket{Name: "one", Lock: &BucketLock{On: true}})
			old := w.s3Key("o", c.scopes, []string{"one/in/"})
			for _, level := range route {
				w.must(w.raise(level))
			}
			check := func(what string, h Header, want string) {
				equal(t, fmt.Sprint(what, c.scopes, route), fmt.Sprint(w.allowedEffects(h)), want)
			}
			check("new key", w.s3Key("n", c.scopes, []string{"one/in/"}), c.onlyByScope)
			if route[0] == Level4 {
				check("key of unknown age", old, c.onlyByScope)
				w.must(GrantScopes{Account: "ann", ID: "o", Scopes: []string{S3Lock, S3Publish}})
			}
			check("old key", old, c.old)
			w.sound(t)
		}
	}
}

func TestRestoreKeepsTheAgeOfKeys(t *testing.T) {
	t.Parallel()
	for level, want := range map[Level]bool{Level3: true, Level4: false} {
		w := newStore(t)
		w.must(w.raise(level))
		w.s3Key("o", []string{S3Append}, nil)
		c := w.restored(t, "former", time.UnixMilli(testStart))
		c.s3Key("n", []string{S3Append}, nil)
		for id, want := range map[string]bool{"o": want, "n": false} {
			k, _, err := c.f.Key(id)
			if got := c.f.KeyRights(k).Allow(ActionRetain); err != nil || got != want {
				t.Errorf("backup of level %d: key %s may lock: %t, %v", level, id, got, err)
			}
		}
	}
}

func TestScopeRefusals(t *testing.T) {
	t.Parallel()
	w := newStore(t)
	w.must(w.raise(Level4))
	for _, id := range []string{"a", "b", "c"} {
		w.s3Key(id, []string{S3Put}, nil)
	}
	lock, publish := []string{S3Lock}, []string{S3Publish}
	refuseKey := func(id string, scopes []string, want bool) {
		t.Helper()
		c := RecordScopeRefusal{ID: id, Scopes: scopes}
		if got, err := w.f.IsNewScopeRefusal(c, w.f.Times().Date); err != nil || got != want {
			t.Fatalf("%v is new: %t, %v", c, got, err)
		} else if got {
			w.must(c)
		}
	}
	listed := func(after time.Duration) (all []string) {
		open, err := w.f.ScopeRefusals(w.f.Times().Date + after.Milliseconds())
		if err != nil {
			t.Fatal(err)
		}
		for _, v := range open {
			all = append(all, fmt.Sprint(v.ID, v.Scopes))
		}
		return all
	}
	refuseKey("a", lock, false)
	w.refused(Header{}, CreateS3Key{Scopes: lock}, storage.KindUnavailable, errcode.UpgradeUnfinished)
	w.must(w.raise(Level5))
	w.s3Key("n", []string{S3Put}, nil)
	refuseKey("n", lock, false)
	refuseKey("a", lock, true)
	refuseKey("a", lock, false)
	refuseKey("a", publish, true)
	refuseKey("b", lock, true)
	refuseKey("c", lock, true)
	equal(t, "refusals", listed(0), []string{"a[lock publish]", "b[lock]", "c[lock]"})
	w.refused(Header{}, GrantScopes{Account: "bob", ID: "a", Scopes: lock}, storage.KindNotFound, "not_found")
	w.must(GrantScopes{Account: "ann", ID: "a", Scopes: lock})
	w.must(GrantScopes{Account: "ann", ID: "b", Scopes: lock})
	w.must(RevokeKey{Account: "ann", ID: "c"})
	equal(t, "unsettled refusals", listed(0), []string{"a[publish]"})
	equal(t, "refusals after a week", listed(scopeRefusalKept), []string(nil))
	w.sound(t)
}
