package meta

import (
	"testing"

	"ringbin/storage/access"
)

func (w *world) denyReads(bucket string) {
	w.t.Helper()
	text := `{"Statement":{"Effect":"Deny","Resource":"arn:aws:s3:::` + bucket + `/*"}}`
	w.must(SetBucketText{Bucket: bucket, Kind: TextPolicy, Text: []byte(text), Policy: access.Policy{denyOn(access.GetObject, bucket+"/*")}})
}

func (w *world) deleteBucketAsOwner(name string) {
	w.t.Helper()
	w.mustAs(asAnn, DeleteBucket{Name: name})
}

// undoBucketDeletion brings back the only deleted bucket.
func (w *world) undoBucketDeletion(name string) {
	w.t.Helper()
	p := w.onlyRestoration(asAnn, Selection{Kind: InBuckets})
	c := RestoreBucket{Record: p.Record, Name: name}
	if had := p.Restrictions.Denies; had != nil {
		denies, err := had.DeniesFor(p.Name, name)
		equal(w.t, "rewriting the Deny", err, nil)
		c.Denies = &denies
	}
	w.mustAs(asAnn, c)
}

func TestPastBucketGetsTheDenyOfItsHeirs(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		isDeleted bool // in the past state
		later     func(w *world)
	}{
		"then deleted": {later: func(w *world) {
			w.denyReads("one")
			w.deleteBucketAsOwner("one")
		}},
		"under another name": {later: func(w *world) {
			w.deleteBucketAsOwner("one")
			w.undoBucketDeletion("two")
			w.denyReads("two")
		}},
		"after its return": {isDeleted: true, later: func(w *world) {
			w.undoBucketDeletion("one")
			w.denyReads("one")
		}},
		"between two deletions": {isDeleted: true, later: func(w *world) {
			w.undoBucketDeletion("two")
			w.denyReads("two")
			w.deleteBucketAsOwner("two")
		}},
	} {
		w, past := newUndoWorld(t), newWorld(t)
		w.must(w.raise(Level8))
		if row.isDeleted {
			w.deleteBucketAsOwner("one")
		}
		equal(t, "restore", restore(past.f, snapshotOf(t, w.f)), nil)
		row.later(w)

		_, err := past.f.KeepProtections(w.f)
		equal(t, name, err, nil)
		past.sound(t)

		b, _, _ := past.f.Bucket("one")
		if row.isDeleted {
			b.Policy = past.onlyRestoration(asAnn, Selection{Kind: InBuckets}).Restrictions.Denies.Statements
		}
		equal(t, name, b.Policy, access.Policy{denyOn(access.GetObject, "one/*")})
	}
}

func TestPastStateBarsLaterRevokedSecrets(t *testing.T) {
	t.Parallel()
	w, past := newUndoWorld(t), newWorld(t)
	w.must(w.raise(Level8))
	equal(t, "restore", restore(past.f, snapshotOf(t, w.f)), nil)
	for _, n := range []byte{50, 51} {
		w.must(chosenKey("ann", n))
		w.must(RevokeKey{"ann", "app"})
	}

	_, err := past.f.KeepProtections(w.f)
	equal(t, "error", err, nil)
	past.sound(t)
	for n, want := range map[byte]bool{50: true, 51: true, 52: false} {
		revoked, err := past.f.IsSecretRevoked("ann", "app", func(string) [][32]byte { return [][32]byte{secret(n)} })
		equal(t, "error", err, nil)
		equal(t, "revoked", revoked, want)
	}
}
