package objects

import (
	"testing"

	"ringbin/storage"
	"ringbin/storage/meta"
)

// complete completes an upload with one new part.
func (r *copyRig) complete(u meta.Upload) error {
	r.t.Helper()
	part, err := putPart(r.t, r.s, r.c, u, 1, "secret")
	r.check(err)
	_, err = r.s.CompleteUpload(r.t.Context(), r.c, UploadName{Bucket: "one", Key: u.Key, ID: u.ID}, []Part{part}, Condition{})
	return err
}

func (r *copyRig) beginOverwrite() meta.Upload {
	r.t.Helper()
	u, err := r.s.Begin(r.t.Context(), r.c, Write{Bucket: "one", Key: "k"})
	r.check(err)
	return u
}

func TestOverwriteKeepsPrivateACLAtEveryLevel(t *testing.T) {
	t.Parallel()
	for _, level := range []meta.Level{meta.Level7, meta.Level8} {
		r := newCopyRig(t, level, Protection{})
		r.copy("", Write{Key: "open"}, false)
		copyOpen := func(acl meta.ObjectAccess) {
			to := Write{Bucket: "one", Key: "k", Properties: meta.ObjectProperties{Access: acl}}
			_, err := r.s.Copy(t.Context(), r.c, Source{Name: Name{Bucket: "one", Key: "open"}}, to, false)
			r.check(err)
		}

		for name, c := range map[string]struct {
			write   func()
			asksACL bool
		}{
			"put":         {write: func() { r.put(Protection{}) }},
			"copy":        {write: func() { copyOpen(meta.AccessAsBucket) }},
			"multipart":   {write: func() { r.check(r.complete(r.beginOverwrite())) }},
			"public copy": {write: func() { copyOpen(meta.AccessPublic) }, asksACL: true},
		} {
			for _, old := range []meta.ObjectAccess{meta.AccessPrivate, meta.AccessPublic} {
				r.setACL(old)
				c.write()
				if got, want := r.object("k").Public, c.asksACL || old == meta.AccessPublic; got != want {
					t.Errorf("level %d, %s over the ACL %d: public is %t", level, name, old, got)
				}
			}
		}
	}
}

func TestUploadDoesNotPublishANameThatBecamePrivate(t *testing.T) {
	t.Parallel()
	for level, want := range map[meta.Level]string{meta.Level7: "invalid_parameter", meta.Level8: ""} {
		r := newCopyRig(t, level, Protection{})
		u := r.beginOverwrite()
		r.setACL(meta.AccessPrivate)

		if err := r.complete(u); storage.CodeOf(err) != want || r.object("k").Public {
			t.Errorf("level %d: %v, public is %t", level, err, r.object("k").Public)
		}
	}
}
