package objects

import (
	"fmt"
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// copyRig has the object "k" in the public, versioned bucket "one".
type copyRig struct {
	t      *testing.T
	s      *Service
	c      accounts.Caller
	source Name
}

func newCopyRig(t *testing.T, level meta.Level, p Protection) *copyRig {
	t.Helper()
	s, _, c := newServiceAt(t, level, "")
	r := &copyRig{t: t, s: s, c: c, source: Name{Bucket: "one", Key: "k"}}
	enableEncryption(t, s)
	r.check(s.SetPublic(t.Context(), c, "one", true))
	r.check(s.SetVersioning(t.Context(), c, "one", true))
	r.put(p)
	return r
}

func (r *copyRig) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *copyRig) put(p Protection) {
	r.t.Helper()
	_, err := putText(r.t.Context(), r.s, r.c, p, "secret", nil)
	r.check(err)
}

func (r *copyRig) setACL(acl meta.ObjectAccess) {
	r.t.Helper()
	_, err := r.s.Update(r.t.Context(), r.c, r.source, Change{Access: &acl})
	r.check(err)
}

func (r *copyRig) object(key string) Object {
	r.t.Helper()
	o, err := r.s.Object(r.t.Context(), r.c, Name{Bucket: "one", Key: key})
	r.check(err)
	return o
}

// copy copies a version of "k", and returns the result.
func (r *copyRig) copy(version string, to Write, replaceHeader bool) Object {
	r.t.Helper()
	to.Bucket = "one"
	_, err := r.s.Copy(r.t.Context(), r.c, Source{Name: Name{Bucket: "one", Key: "k", Version: version}}, to, replaceHeader)
	r.check(err)
	return r.object(to.Key)
}

func (r *copyRig) begin(acl meta.ObjectAccess) meta.Upload {
	r.t.Helper()
	u, err := r.s.Begin(r.t.Context(), r.c, Write{Bucket: "one", Key: "parts", Properties: meta.ObjectProperties{Access: acl}})
	r.check(err)
	return u
}

// copyInParts completes an upload with "k" as its part 2.
func (r *copyRig) copyInParts(u meta.Upload) (Object, error) {
	r.t.Helper()
	name := UploadName{Bucket: "one", Key: u.Key, ID: u.ID}
	part, err := r.s.UploadPartCopy(r.t.Context(), r.c, name, 2, Source{Name: r.source})
	if err != nil {
		return Object{}, err
	}
	_, err = r.s.CompleteUpload(r.t.Context(), r.c, name, []Part{part}, Condition{})
	r.check(err)
	if got := readRange(r.t, r.s, r.c, u.Key, 0, 10); string(got) != "secret" {
		r.t.Errorf("the copy has %q", got)
	}
	return r.object(u.Key), nil
}

func TestCopyOfPrivateObjectStaysPrivate(t *testing.T) {
	t.Parallel()
	public := meta.ObjectProperties{Access: meta.AccessPublic, AnyHost: true}
	for _, level := range []meta.Level{meta.Level7, meta.Level8} {
		r := newCopyRig(t, level, Protection{})
		want := func(what string, o Object, isPublic bool) {
			t.Helper()
			if o.Public != isPublic {
				t.Errorf("level %d, %s: public is %t", level, what, o.Public)
			}
		}
		want("a source without an ACL", r.copy("", Write{Key: "plain"}, false), true)

		open := r.object("k").Version
		r.put(Protection{})
		r.setACL(meta.AccessPrivate)
		closed := r.object("k").Version
		want("another name", r.copy("", Write{Key: "renamed"}, false), false)
		want("new metadata", r.copy("", Write{Key: "k"}, true), false)
		want("a private old version", r.copy(closed, Write{Key: "old"}, false), false)
		want("a restored version without an ACL", r.copy(open, Write{Key: "k"}, false), false)
		want("a restored version that was public", r.copy(open, Write{Key: "k", KeepACL: true, Properties: public}, false), false)
		want("on request", r.copy("", Write{Key: "asked", Properties: public}, false), true)
	}
}

func TestMultipartCopyKeepsProtections(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		level          meta.Level
		encrypted      bool
		source, upload meta.ObjectAccess
		want           string // an error code, or whether it is public
	}{
		{meta.Level8, false, meta.AccessAsBucket, meta.AccessAsBucket, "true"},
		{meta.Level8, false, meta.AccessPrivate, meta.AccessAsBucket, "false"},
		{meta.Level8, true, meta.AccessPrivate, meta.AccessAsBucket, "false"},
		{meta.Level8, true, meta.AccessPrivate, meta.AccessPublic, "true"},
		{meta.Level8, true, meta.AccessAsBucket, meta.AccessAsBucket, "true"},
		{meta.Level7, false, meta.AccessAsBucket, meta.AccessAsBucket, "true"},
		{meta.Level7, false, meta.AccessPrivate, meta.AccessAsBucket, "invalid_parameter"},
		{meta.Level7, false, meta.AccessPrivate, meta.AccessPrivate, "false"},
		{meta.Level7, true, meta.AccessAsBucket, meta.AccessAsBucket, CodeUploadUnencrypted},
	} {
		r := newCopyRig(t, c.level, Protection{Cluster: c.encrypted})
		if c.source != meta.AccessAsBucket {
			r.setACL(c.source)
		}

		o, err := r.copyInParts(r.begin(c.upload))
		got := storage.CodeOf(err)
		if err == nil {
			got = fmt.Sprint(o.Public)
		}
		if got != c.want || err == nil && c.encrypted != (o.Encryption == meta.WithClusterKey) {
			t.Errorf("%+v: got %s, encryption %d, %v", c, got, o.Encryption, err)
		}
	}
}

func TestEncryptedPartCannotJoinUnencryptedOnes(t *testing.T) {
	t.Parallel()
	r := newCopyRig(t, meta.Level8, Protection{Cluster: true})
	u := r.begin(meta.AccessAsBucket)
	_, err := putPart(t, r.s, r.c, u, 1, "first")
	r.check(err)

	if _, err := r.copyInParts(u); storage.CodeOf(err) != CodeUploadUnencrypted {
		t.Error(err)
	}
}

func TestCopyDecryptsOnlyOnRequest(t *testing.T) {
	t.Parallel()
	r := newCopyRig(t, meta.Level8, Protection{Cluster: true})
	want := func(what string, o Object, mode meta.EncryptionMode) {
		t.Helper()
		if o.Encryption != mode {
			t.Errorf("%s: encryption %d", what, o.Encryption)
		}
	}
	want("onto itself, while the setting is on", r.copy("", Write{Key: "k", Renew: true}, false), meta.WithClusterKey)

	setEncryption(t, r.s, meta.EncryptionOff)
	want("another name", r.copy("", Write{Key: "renamed"}, false), meta.WithClusterKey)
	want("new metadata", r.copy("", Write{Key: "k"}, true), meta.WithClusterKey)
	want("a version", r.copy(r.object("k").Version, Write{Key: "k"}, false), meta.WithClusterKey)
	want("with the header", r.copy("", Write{Key: "k", Renew: true, Protection: Protection{Cluster: true}}, false), meta.WithClusterKey)
	inParts, err := r.copyInParts(r.begin(meta.AccessAsBucket))
	r.check(err)
	want("in parts", inParts, meta.WithClusterKey)

	want("onto itself", r.copy("", Write{Key: "k", Renew: true}, false), meta.Unencrypted)
}

func TestImportIntoAnOlderBucketNeedsItsDefaultRetention(t *testing.T) {
	t.Parallel()
	s, st, c := newServiceAt(t, meta.Level5, "")
	r := &copyRig{t: t, s: s, c: c}
	statetest.MustRun(t, st, meta.RaiseLevel{Level: meta.Level7})
	r.check(s.SetVersioning(t.Context(), c, "one", true))
	r.check(s.SetLock(t.Context(), c, "one", meta.BucketLock{Mode: meta.LockGovernance, Days: 1}))

	w := Write{Bucket: "one", Key: "k", Condition: Condition{Import: &meta.Import{Origin: "v1"}}}
	_, beginErr := s.Begin(t.Context(), c, w)
	for _, err := range []error{beginErr, s.Check(t.Context(), c, w, 1)} {
		if storage.CodeOf(err) != "access_denied" {
			t.Error(err)
		}
	}
}
