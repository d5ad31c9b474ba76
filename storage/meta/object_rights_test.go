package meta

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// newKeyStore returns a cluster at the newest level. Ann has the buckets "one" and "two".
func newKeyStore(t *testing.T) *world {
	t.Helper()
	w := newStore(t)
	w.must(w.raise(LevelNewest))
	w.must(CreateBucket{Name: "two", Account: "ann"})
	return w
}

// s3Key creates a key of S3 for ann, and returns the header of its commands.
func (w *world) s3Key(id string, scopes, buckets []string) Header {
	w.t.Helper()
	w.must(CreateS3Key{ID: id, Account: "ann", Name: "k", Hash: [32]byte([]byte(strings.Repeat(id, 32))[:32]), Sealed: []byte{1}, Scopes: scopes, Buckets: buckets})
	return Header{Actor: Actor{Account: "ann", Key: id}}
}

// refusal returns the error code with which a command is refused, or "".
func (w *world) refusal(h Header, c Command) string {
	w.t.Helper()
	switch r := w.do(h, c); {
	case r.Err != nil && r.Err.Kind != storage.KindForbidden:
		w.t.Errorf("%T: %v", c, r.Err)
		return r.Err.Code
	case r.Err != nil:
		return r.Err.Code
	default:
		deleted, _ := r.Value.(ObjectsDeleted)
		return deleted.Refused[0]
	}
}

// TestScopesOfCommands checks which changes Apply accepts from keys with each scope.
func TestScopesOfCommands(t *testing.T) {
	t.Parallel()
	w := newKeyStore(t)
	remove := func(key string) Command {
		return DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: key}}}
	}
	source, ok := w.must(w.object("source", 100)).(ObjectWritten)
	if !ok {
		t.Fatal("no object")
	}
	changes := []struct {
		name    string
		command func() Command
	}{
		{"add", func() Command { return w.object("new", 100) }},
		{"upload", func() Command { return BeginUpload{ID: fmt.Sprint("u", w.ids), Bucket: "one", Key: "new"} }},
		{"replace", func() Command { return w.object("old", 100) }},
		{"delete", func() Command { return remove("old") }},
		{"replace lock", func() Command { return w.object("locks/1", 100) }},
		{"delete lock", func() Command { return remove("locks/1") }},
		{"settings", func() Command { return UpdateBucket{Name: "one", Public: new(false)} }},
		{"text", func() Command { return SetBucketText{Bucket: "one", Kind: TextTags, Text: []byte("x")} }},
		{"copy", func() Command {
			return CopyObject{FromBucket: "one", FromKey: "source", FromETag: source.ETag, FromModified: source.Modified, Bucket: "two", Key: "copy"}
		}},
	}
	for scopes, want := range map[string][]string{
		"read":       nil,
		"write":      {"add", "upload", "replace", "delete", "replace lock", "delete lock", "settings", "text"},
		"read,write": {"add", "upload", "replace", "delete", "replace lock", "delete lock", "settings", "text", "copy"},
		"append":     {"add", "upload", "replace lock", "delete lock", "copy"},
		"get":        nil,
		"list":       nil,
		"put":        {"add", "upload", "replace", "replace lock"},
		"get,put":    {"add", "upload", "replace", "replace lock", "copy"},
		"delete":     {"delete", "delete lock"},
		"bypass":     nil,
	} {
		h := w.s3Key("key."+scopes, strings.Split(scopes, ","), nil)
		for _, c := range changes {
			w.must(DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "new"}}})
			w.must(DeleteObjects{Bucket: "two", Objects: []ObjectDeletion{{Key: "copy"}}})
			w.must(w.object("old", 100))
			w.must(w.object("locks/1", 100))
			if code := w.refusal(h, c.command()); (code == "") != slices.Contains(want, c.name) {
				t.Errorf("%s with the scopes %s: refused with %q", c.name, scopes, code)
			}
		}
		bypass := false
		w.poke(func(x *tx) { bypass = x.mayBypassGovernance(h, Bucket{Name: "b", Account: "ann"}, "x") })
		equal(t, "bypass with "+scopes, bypass, scopes == S3Bypass)
	}
	w.sound(t)
}

// TestPlacesOfCommands checks that Apply refuses changes outside of the places of a key.
func TestPlacesOfCommands(t *testing.T) {
	t.Parallel()
	w := newKeyStore(t)
	h := w.s3Key("limited", []string{S3Read, S3Write}, []string{"one/2026/", "three"})
	inside := w.object("2026/a", 100)
	w.mustAs(h, inside)
	written, err := w.f.Object("one", "2026/a", "", w.now)
	if err != nil {
		t.Fatal(err)
	}
	w.must(w.object("a", 100))
	outer, err := w.f.Object("one", "a", "", w.now)
	if err != nil {
		t.Fatal(err)
	}
	copied := func(from, to string, o Object) Command {
		return CopyObject{FromBucket: "one", FromKey: from, FromETag: o.ETag, FromModified: o.Modified, Bucket: "one", Key: to}
	}
	w.must(BeginUpload{ID: "outside", Bucket: "one", Key: "a"})
	for name, c := range map[string]struct {
		command Command
		allowed bool
	}{
		"put":                     {w.object("2026", 100), false},
		"copy from outside":       {copied("a", "2026/b", outer.Object), false},
		"copy to outside":         {copied("2026/a", "b", written.Object), false},
		"copy":                    {copied("2026/a", "2026/b", written.Object), true},
		"delete outside":          {DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "2026/b"}, {Key: "a"}}}, false},
		"begin an upload":         {BeginUpload{ID: "u1", Bucket: "one", Key: "2025/a"}, false},
		"begin an upload inside":  {BeginUpload{ID: "u2", Bucket: "one", Key: "2026/c"}, true},
		"abort an upload":         {AbortUpload{Upload: "outside"}, false},
		"settings":                {UpdateBucket{Name: "one", Public: new(true)}, false},
		"delete another bucket":   {DeleteBucket{Name: "two"}, false},
		"create a bucket":         {CreateBucket{Name: "three", Account: "ann"}, true},
		"create another bucket":   {CreateBucket{Name: "four", Account: "ann"}, false},
		"configure the bucket":    {SetBucketText{Bucket: "one", Kind: TextCORS, Text: []byte("x")}, false},
		"put into another bucket": {PutObject{Bucket: "two", Key: "2026/a", CID: inside.CID, ETag: "e"}, false},
	} {
		want := ""
		if !c.allowed {
			want = errcode.AccessDenied
		}
		equal(t, name, w.refusal(h, c.command), want)
	}
	w.mustAs(h, UpdateBucket{Name: "three", Public: new(true)})
	w.refused(Header{}, CreateS3Key{ID: "k", Account: "ann", Sealed: []byte{1}, Buckets: make([]string, S3BucketScopesMax+1)}, storage.KindInvalid, "invalid_parameter")
	w.sound(t)
}
