package objects

import (
	"context"
	"strings"
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

// TestLaggingNodeReplacesAtFullQuota writes through a node that does not know yet of the object that it replaces. The
// quota has room for one object, so the write fits only if the old object is counted as freed.
func TestLaggingNodeReplacesAtFullQuota(t *testing.T) {
	t.Parallel()
	s, st, c := newService(t)
	const size = 40
	put := func(key, letter string) error {
		b := strings.Repeat(letter, size)
		_, err := s.Put(t.Context(), c, Write{Bucket: "one", Key: key}, size, strings.NewReader(b), func() (string, meta.ObjectChecksum, error) { return etag(b), meta.ObjectChecksum{}, nil })
		return err
	}
	if err := put("other", "a"); err != nil {
		t.Fatal(err)
	}
	a, err := s.accounts.ByID("a")
	if err != nil {
		t.Fatal(err)
	}
	statetest.MustRun(t, st, meta.UpdateAccount{ID: "a", QuotaBytes: new(a.UsedBytes + 1)})
	if err := put("k", "b"); storage.KindOf(err) != storage.KindFull {
		t.Fatal("a second object fits:", err)
	}
	st.CatchUp = func(ctx context.Context) error {
		st.CatchUp = func(context.Context) error { return nil }
		if _, err := s.Delete(ctx, c, Name{Bucket: "one", Key: "other"}, Condition{}); err != nil {
			return err
		}
		b := strings.Repeat("b", size)
		_, err := state.Submit[meta.ObjectWritten](ctx, st, c, meta.PutObject{Bucket: "one", Key: "k", CID: storage.SumCID([]byte(b)), ETag: etag(b)})
		return err
	}
	if err := put("k", "c"); err != nil || string(readRange(t, s, c, "k", 0, 1)) != "c" {
		t.Error(err)
	}
}

// TestVersionNullWithholdsDeniedTags reads from a bucket that never had versioning. There the version null is the current
// object, so a Deny that names no versions applies to it.
func TestVersionNullWithholdsDeniedTags(t *testing.T) {
	t.Parallel()
	s, _, c := newService(t)
	if err := put(t, s, c, "one", "k", "x"); err != nil {
		t.Fatal(err)
	}
	deny := access.Policy{{Number: 1, Deny: true, Accounts: []string{access.Everybody}, Actions: access.SeeTags, Resources: []string{"one/*"}}}
	if err := s.ReplacePolicy(t.Context(), c, "one", Policy{Text: []byte("{}"), Statements: deny}, nil); err != nil {
		t.Fatal(err)
	}
	for _, version := range []string{"", meta.VersionNull} {
		n := Name{Bucket: "one", Key: "k", Version: version}
		if o, err := s.Object(t.Context(), c, n); err != nil || !o.TagsHidden || !o.Withheld {
			t.Errorf("Object of version %q: tags hidden %t, withheld %t, %v", version, o.TagsHidden, o.Withheld, err)
		}
		o, content, err := s.Open(t.Context(), c, n)
		if err == nil {
			err = content.Close()
		}
		if err != nil || !o.Withheld {
			t.Errorf("Open of version %q: withheld %t, %v", version, o.Withheld, err)
		}
	}
}
