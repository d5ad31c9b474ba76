package node_test

import (
	"bytes"
	"crypto/md5" // ETags are MD5 sums
	"encoding/hex"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

// objectKey is a key of S3.
type objectKey struct{ id, secret string }

// newObjectKey creates a key of S3 for the rig's account.
func newObjectKey(t *testing.T, r *binRig, scopes ...string) objectKey {
	t.Helper()
	k, secret, err := r.s(0).Accounts.CreateKey(t.Context(), r.op, r.account, accounts.NewKey{API: meta.APIS3, Name: "laptop", Scopes: scopes})
	if err != nil {
		t.Fatal(err)
	}
	return objectKey{k.ID, secret}
}

// caller returns the caller of a signed request. The secret must be the right one.
func (k objectKey) caller(t *testing.T, s *node.Service) accounts.Caller {
	t.Helper()
	c, secret, err := s.Accounts.Key(t.Context(), k.id)
	if err != nil || secret != k.secret {
		t.Fatalf("key %s: another secret, or %v", k.id, err)
	}
	return c
}

// sumOf returns a body, and a function that returns its MD5 once it was read.
func sumOf(content []byte) (io.Reader, func() (string, meta.ObjectChecksum, error)) {
	sum := md5.New()
	return io.TeeReader(bytes.NewReader(content), sum), func() (string, meta.ObjectChecksum, error) {
		return hex.EncodeToString(sum.Sum(nil)), meta.ObjectChecksum{}, nil
	}
}

func (k objectKey) put(t *testing.T, s *node.Service, w objects.Write, content string) error {
	t.Helper()
	c := k.caller(t, s)
	if err := s.Objects.Check(t.Context(), c, w, int64(len(content))); err != nil {
		return err
	}
	body, finish := sumOf([]byte(content))
	_, err := s.Objects.Put(t.Context(), c, w, int64(len(content)), body, finish)
	return err
}

// read returns an object of the bucket one.
func (k objectKey) read(t *testing.T, s *node.Service, key string) []byte {
	t.Helper()
	o, content, err := s.Objects.Open(t.Context(), k.caller(t, s), objects.Name{Bucket: "one", Key: key})
	if err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(content)
	if err != nil || int64(len(b)) != o.Size {
		t.Fatalf("%d bytes of %d: %v", len(b), o.Size, err)
	}
	if err := content.Close(); err != nil {
		t.Error(err)
	}
	return b
}

// part sends a part of an upload to a node.
func (k objectKey) part(t *testing.T, s *node.Service, u meta.Upload, number int, content []byte) objects.Part {
	t.Helper()
	body, finish := sumOf(content)
	p, err := s.Objects.UploadPart(t.Context(), k.caller(t, s), objects.UploadName{Bucket: u.Bucket, Key: u.Key, ID: u.ID}, number, int64(len(content)), body, finish)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// fill makes bucket "one" with an object "large" of two parts, and returns its bytes.
func (k objectKey) fill(t *testing.T, services ...*node.Service) []byte {
	t.Helper()
	at := func(i int) *node.Service { return services[i%len(services)] }
	must(at(0).Objects.CreateBucket(t.Context(), k.caller(t, at(0)), objects.NewBucket{Name: "one"}))(t)
	w := objects.Write{Bucket: "one", Key: "large", Header: meta.ObjectHeader{ContentType: "text/plain", Meta: map[string]string{"a": "b"}}}
	u := must(at(0).Objects.Begin(t.Context(), k.caller(t, at(0)), w))(t)
	first, second := bytes.Repeat([]byte("first "), 1<<20), []byte(strings.Repeat("second", 1000))
	named := []objects.Part{k.part(t, at(1), u, 3, first), k.part(t, at(2), u, 7, second)}
	k.part(t, at(1), u, 5, []byte("not named"))
	c := k.caller(t, at(2))
	o := must(at(2).Objects.CompleteUpload(t.Context(), c, objects.UploadName{Bucket: "one", Key: "large", ID: u.ID}, named, objects.Condition{}))(t)
	sums := md5.New()
	for _, part := range [][]byte{first, second} {
		sum := md5.Sum(part)
		_, _ = sums.Write(sum[:])
	}
	if want := fmt.Sprintf("%x-2", sums.Sum(nil)); o.ETag != want || o.Parts != 2 {
		t.Errorf("completed as %+v, want the ETag %s", o, want)
	}
	if again := must(at(1).Objects.CompleteUpload(t.Context(), c, objects.UploadName{Bucket: "one", Key: "large", ID: u.ID}, named, objects.Condition{Absent: true}))(t); again.ETag != o.ETag || again.Modified != o.Modified {
		t.Errorf("completed again as %+v", again)
	}
	return slices.Concat(first, second)
}

// errorOf returns the error of a call whose other result does not matter.
func errorOf[T any](_ T, err error) error { return err }

// TestUploadThroughThreeNodes begins an upload, fills and completes it through three
// nodes. Ranges across its parts are right on each.
func TestUploadThroughThreeNodes(t *testing.T) {
	t.Parallel()
	r := newBinRig(t, 3)
	k := newObjectKey(t, r)
	want := k.fill(t, r.s(0), r.s(1), r.s(2))
	border := int64(6 << 20)
	for i := range 3 {
		s := r.s(i)
		if got := k.read(t, s, "large"); !bytes.Equal(got, want) {
			t.Errorf("node %d: %d bytes, not those that were sent", i, len(got))
		}
		o, content, err := s.Objects.Open(t.Context(), k.caller(t, s), objects.Name{Bucket: "one", Key: "large"})
		if err != nil || o.Header.Meta["a"] != "b" || o.Header.ContentType != "text/plain" {
			t.Fatalf("%+v, %v", o, err)
		}
		for _, from := range []int64{border - 10, border, 0, border - 1, int64(len(want)) - 5} {
			got := make([]byte, 5)
			if _, err := content.Seek(from, io.SeekStart); err != nil {
				t.Fatal(err)
			}
			if err := content.Prepare(); err != nil {
				t.Fatal(err)
			}
			if _, err := io.ReadFull(content, got); err != nil || !bytes.Equal(got, want[from:from+5]) {
				t.Errorf("from %d: %q, %v", from, got, err)
			}
		}
		if err := content.Close(); err != nil {
			t.Error(err)
		}
	}
	c := k.caller(t, r.s(0))
	u := must(r.s(0).Objects.Begin(t.Context(), c, objects.Write{Bucket: "one", Key: "part of it"}))(t)
	p := must(r.s(1).Objects.UploadPartCopy(t.Context(), c, objects.UploadName{Bucket: "one", Key: u.Key, ID: u.ID}, 1, objects.Source{Name: objects.Name{Bucket: "one", Key: "large"}, Offset: border - 3, Length: 6}))(t)
	must(r.s(2).Objects.CompleteUpload(t.Context(), c, objects.UploadName{Bucket: "one", Key: u.Key, ID: u.ID}, []objects.Part{p}, objects.Condition{}))(t)
	if got := k.read(t, r.s(0), u.Key); string(got) != "st sec" {
		t.Errorf("copied %q", got)
	}
}

// TestUploadRefusals checks what Complete refuses.
func TestUploadRefusals(t *testing.T) {
	t.Parallel()
	r := newBinRig(t, 1)
	k, s := newObjectKey(t, r), r.s(0)
	c := k.caller(t, s)
	must(s.Objects.CreateBucket(t.Context(), c, objects.NewBucket{Name: "one"}))(t)
	u := must(s.Objects.Begin(t.Context(), c, objects.Write{Bucket: "one", Key: "a"}))(t)
	first, second := k.part(t, s, u, 1, []byte("1")), k.part(t, s, u, 2, []byte("2"))
	other := first
	other.ETag = second.ETag
	for want, parts := range map[string][]objects.Part{
		"invalid_part_order": {second, first},
		"part_too_small":     {first, second},
		"invalid_part":       {other},
	} {
		_, err := s.Objects.CompleteUpload(t.Context(), c, objects.UploadName{Bucket: "one", Key: "a", ID: u.ID}, parts, objects.Condition{})
		code(t, want, err, want)
	}
	_, err := s.Objects.CompleteUpload(t.Context(), c, objects.UploadName{Bucket: "one", Key: "b", ID: u.ID}, []objects.Part{first}, objects.Condition{})
	code(t, "another key", err, "no_such_upload")
	if err := s.Objects.Abort(t.Context(), c, "one", "a", u.ID, nil); err != nil {
		t.Fatal(err)
	}
	_, err = s.Objects.CompleteUpload(t.Context(), c, objects.UploadName{Bucket: "one", Key: "a", ID: u.ID}, []objects.Part{first}, objects.Condition{})
	code(t, "aborted", err, "no_such_upload")
	code(t, "aborted again", s.Objects.Abort(t.Context(), c, "one", "a", u.ID, nil), "no_such_upload")
}

// TestOneWriterWins lets many writers write an object that must not exist yet, through
// three nodes. One of them succeeds, also when it repeats its call, and the object is its.
func TestOneWriterWins(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newBinRig(t, 3)
	k := newObjectKey(t, r)
	must(r.s(0).Objects.CreateBucket(t.Context(), k.caller(t, r.s(0)), objects.NewBucket{Name: "one"}))(t)
	const writers = 12
	write := func(i int) (objects.Object, error) {
		s := r.s(i)
		body, finish := sumOf([]byte(fmt.Sprint("writer ", i)))
		return s.Objects.Put(t.Context(), k.caller(t, s), objects.Write{
			Bucket: "one", Key: "lock", Condition: objects.Condition{Absent: true, Invocation: fmt.Sprint("call ", i)},
		}, -1, body, finish)
	}
	won := make([]bool, writers)
	var all sync.WaitGroup
	for i := range writers {
		all.Go(func() {
			_, err := write(i)
			won[i] = err == nil
			if err != nil && storage.CodeOf(err) != "precondition_failed" {
				t.Errorf("writer %d: %v", i, err)
			}
		})
	}
	all.Wait()
	winner := slices.Index(won, true)
	if winner < 0 || slices.Contains(won[winner+1:], true) {
		t.Fatalf("winners: %v", won)
	}
	if got := k.read(t, r.s(winner+1), "lock"); string(got) != fmt.Sprint("writer ", winner) {
		t.Errorf("writer %d won, the object is %q", winner, got)
	}
	for i := range writers {
		_, err := write(i)
		if (err == nil) != (i == winner) {
			t.Errorf("writer %d repeats its call: %v; writer %d had won", i, err, winner)
		}
	}
}

// TestKeyThatOnlyAdds checks that a key with the scope append reads and adds objects, and
// replaces and deletes locks only.
func TestKeyThatOnlyAdds(t *testing.T) {
	t.Parallel()
	r := newBinRig(t, 1)
	s := r.s(0)
	all, adds, reads := newObjectKey(t, r), newObjectKey(t, r, "append"), newObjectKey(t, r, "read")
	must(s.Objects.CreateBucket(t.Context(), adds.caller(t, s), objects.NewBucket{Name: "one"}))(t)
	put := func(k objectKey, key, content string) error {
		err := k.put(t, s, objects.Write{Bucket: "one", Key: key}, content)
		return err
	}
	remove := func(k objectKey, key string) error {
		return errorOf(s.Objects.Delete(t.Context(), k.caller(t, s), objects.Name{Bucket: "one", Key: key}, objects.Condition{}))
	}
	for _, c := range []struct {
		what string
		err  error
		want string
	}{
		{"add", put(adds, "data/1", "a"), ""},
		{"replace", put(adds, "data/1", "b"), "append_only"},
		{"add the same again", put(adds, "data/1", "a"), ""},
		{"delete", remove(adds, "data/1"), "append_only"},
		{"add a lock", put(adds, "repo/locks/1", "a"), ""},
		{"replace a lock", put(adds, "repo/locks/1", "b"), ""},
		{"delete a lock", remove(adds, "repo/locks/1"), ""},
		{"delete what is not there", remove(adds, "data/2"), ""},
		{"delete the bucket", s.Objects.DeleteBucket(t.Context(), adds.caller(t, s), "one"), "append_only"},
		{"add with a key that reads", put(reads, "data/2", "a"), "access_denied"},
		{"delete with a key that reads", remove(reads, "data/1"), "access_denied"},
		{"replace with a key that writes", put(all, "data/1", "c"), ""},
	} {
		code(t, c.what, c.err, c.want)
	}
	_, err := s.Objects.Copy(t.Context(), adds.caller(t, s), objects.Source{Name: objects.Name{Bucket: "one", Key: "data/1"}}, objects.Write{Bucket: "one", Key: "data/1"}, true)
	code(t, "replace the header", err, "append_only")
	for _, k := range []objectKey{all, adds, reads} {
		if got := k.read(t, s, "data/1"); string(got) != "c" {
			t.Errorf("read %q", got)
		}
	}
}

// TestObjectsOfOthers checks that an account has nothing of another one's buckets, and
// that the quota stops uploads before their bytes are stored.
func TestObjectsOfOthers(t *testing.T) {
	t.Parallel()
	r := newBinRig(t, 1)
	s := r.s(0)
	k := newObjectKey(t, r)
	must(s.Objects.CreateBucket(t.Context(), k.caller(t, s), objects.NewBucket{Name: "one"}))(t)
	if err := k.put(t, s, objects.Write{Bucket: "one", Key: "a"}, "secret"); err != nil {
		t.Fatal(err)
	}
	r.account, _ = r.newAccount("b@example.com")
	other := newObjectKey(t, r)
	c := other.caller(t, s)
	_, err := s.Objects.Object(t.Context(), c, objects.Name{Bucket: "one", Key: "a"})
	code(t, "head", err, "access_denied")
	_, err = s.Objects.List(t.Context(), c, objects.List{Bucket: "one", Limit: 10})
	code(t, "list", err, "access_denied")
	err = other.put(t, s, objects.Write{Bucket: "one", Key: "b"}, "b")
	code(t, "put", err, "access_denied")
	_, err = s.Objects.CreateBucket(t.Context(), c, objects.NewBucket{Name: "one"})
	code(t, "create", err, "bucket_exists")
	_, err = s.Objects.Copy(t.Context(), c, objects.Source{Name: objects.Name{Bucket: "one", Key: "a"}}, objects.Write{Bucket: "one", Key: "b"}, false)
	code(t, "copy", err, "access_denied")
	if all := must(s.Objects.Reachable(t.Context(), c, false))(t); len(all) != 0 {
		t.Errorf("buckets: %+v", all)
	}

	must(s.Objects.CreateBucket(t.Context(), c, objects.NewBucket{Name: "two"}))(t)
	must(s.Accounts.UpdateAccount(t.Context(), r.op, r.account, accounts.AccountPatch{QuotaBytes: new(int64(5000))}))(t)
	big := strings.Repeat("b", 4000)
	for _, key := range []string{"a", "a"} { // the second takes the place of the first
		if err := other.put(t, s, objects.Write{Bucket: "two", Key: key}, big); err != nil {
			t.Fatal(err)
		}
	}
	before := r.nodes[0].StoreStats().Blobs
	body, finish := sumOf([]byte(strings.Repeat("c", 4000)))
	_, err = s.Objects.Put(t.Context(), c, objects.Write{Bucket: "two", Key: "c"}, -1, body, finish)
	code(t, "a body of unknown size", err, "insufficient_storage")
	code(t, "check", s.Objects.Check(t.Context(), c, objects.Write{Bucket: "two", Key: "c"}, 4000), "insufficient_storage")
	if after := r.nodes[0].StoreStats().Blobs; after != before {
		t.Errorf("%d blobs are stored, and were %d", after, before)
	}
}

// TestObjectTakedown checks that content that was taken down is served neither as an
// object nor as a part of one.
func TestObjectTakedown(t *testing.T) {
	t.Parallel()
	r := newBinRig(t, 1)
	s := r.s(0)
	k := newObjectKey(t, r)
	k.fill(t, s)
	second := strings.Repeat("second", 1000) // the second part of the object "large"
	if err := k.put(t, s, objects.Write{Bucket: "one", Key: "small"}, second); err != nil {
		t.Fatal(err)
	}
	must(s.Content.BlockContent(t.Context(), r.op, storage.SumCID([]byte(second)), "", true, "test"))(t)
	for _, key := range []string{"small", "large"} {
		_, _, err := s.Objects.Open(t.Context(), k.caller(t, s), objects.Name{Bucket: "one", Key: key})
		code(t, key, err, "access_denied")
	}
	err := k.put(t, s, objects.Write{Bucket: "one", Key: "again"}, second)
	code(t, "upload", err, "access_denied")
	_, err = s.Objects.Copy(t.Context(), k.caller(t, s), objects.Source{Name: objects.Name{Bucket: "one", Key: "small"}}, objects.Write{Bucket: "one", Key: "copy"}, false)
	code(t, "copy", err, "access_denied")
}

// TestCopiesAndDeletions checks copies with their conditions, and deletions of many
// objects, which need several commands.
func TestCopiesAndDeletions(t *testing.T) {
	t.Parallel()
	r := newBinRig(t, 1)
	s := r.s(0)
	k := newObjectKey(t, r)
	c := k.caller(t, s)
	k.fill(t, s)
	large := must(s.Objects.Object(t.Context(), c, objects.Name{Bucket: "one", Key: "large"}))(t)
	source := objects.Source{Name: objects.Name{Bucket: "one", Key: "large"}}
	copied := must(s.Objects.Copy(t.Context(), c, source, objects.Write{Bucket: "one", Key: "copy"}, false))(t)
	if copied.ETag != large.ETag || copied.Header.ContentType != "text/plain" {
		t.Errorf("copied as %+v", copied)
	}
	_, err := s.Objects.Copy(t.Context(), c, source, objects.Write{Bucket: "one", Key: "large"}, false)
	code(t, "onto itself", err, "copy_onto_itself")
	for what, from := range map[string]objects.Source{
		"match":      {Match: meta.ObjectMatch{ETag: "x"}},
		"none match": {Match: meta.ObjectMatch{If: &meta.ObjectConditions{NotETags: []string{large.ETag}}}},
		"modified":   {ModifiedSince: &large.Modified},
		"unmodified": {Match: meta.ObjectMatch{If: &meta.ObjectConditions{UnmodifiedSince: new(int64(1))}}},
	} {
		from.Bucket, from.Key = "one", "large"
		_, err := s.Objects.Copy(t.Context(), c, from, objects.Write{Bucket: "one", Key: "x"}, false)
		code(t, what, err, "precondition_failed")
	}

	deletions := []meta.ObjectDeletion{{Key: "large", ETag: "x"}, {Key: "copy", ETag: large.ETag}, {Key: strings.Repeat("k", 2000)}}
	for i := range 200 {
		deletions = append(deletions, meta.ObjectDeletion{Key: fmt.Sprintf("%0900d", i)})
	}
	if err := k.put(t, s, objects.Write{Bucket: "one", Key: deletions[202].Key}, "last"); err != nil {
		t.Fatal(err)
	}
	results := must(s.Objects.DeleteMany(t.Context(), c, "one", deletions, objects.Condition{}))(t)
	for i, d := range results {
		want := map[int]string{0: "precondition_failed", 2: "key_too_long"}[i]
		if d.Key != deletions[i].Key {
			t.Fatalf("result %d is for %q", i, d.Key)
		}
		code(t, fmt.Sprint("deletion ", i), d.Err, want)
	}
	l := must(s.Objects.List(t.Context(), c, objects.List{Bucket: "one", Limit: 1000}))(t)
	if len(l.Objects) != 1 || l.Objects[0].Key != "large" || l.More {
		t.Errorf("left: %+v", l)
	}
	code(t, "with another ETag", errorOf(s.Objects.Delete(t.Context(), c, objects.Name{Bucket: "one", Key: "large"}, objects.Condition{ETag: "x"})), "precondition_failed")
	code(t, "what is not there", errorOf(s.Objects.Delete(t.Context(), c, objects.Name{Bucket: "one", Key: "x"}, objects.Condition{ETag: "x"})), "no_such_key")
	once := objects.Condition{ETag: large.ETag, Invocation: "call"}
	for range 2 {
		if _, err := s.Objects.Delete(t.Context(), c, objects.Name{Bucket: "one", Key: "large"}, once); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Objects.DeleteBucket(t.Context(), c, "one"); err != nil {
		t.Fatal(err)
	}
}

// TestNames checks which names buckets and objects can have.
func TestNames(t *testing.T) {
	t.Parallel()
	r := newBinRig(t, 1)
	s := r.s(0)
	k := newObjectKey(t, r)
	c := k.caller(t, s)
	for _, name := range []string{"", "ab", "-ab", "ab-", "a..b", "192.0.2.1", "Abc", "a_b", "a/b", strings.Repeat("a", 64)} {
		_, err := s.Objects.CreateBucket(t.Context(), c, objects.NewBucket{Name: name})
		code(t, name, err, "invalid_bucket_name")
	}
	must(s.Objects.CreateBucket(t.Context(), c, objects.NewBucket{Name: "a.b-1"}))(t)
	for key, want := range map[string]string{
		"": "invalid_key", "a\x00": "invalid_key", "\xff": "invalid_key", strings.Repeat("k", 1025): "key_too_long", strings.Repeat("k", 1024): "", "a//../b/": "",
	} {
		err := k.put(t, s, objects.Write{Bucket: "a.b-1", Key: key}, "x")
		code(t, fmt.Sprintf("%.10q", key), err, want)
	}
	err := k.put(t, s, objects.Write{Bucket: "a.b-1", Key: "a", Header: meta.ObjectHeader{Meta: map[string]string{"a": strings.Repeat("x", 2048)}}}, "x")
	code(t, "metadata", err, "metadata_too_large")
}

// TestUnfinishedBody checks that nothing is stored for a body that turns out to be wrong
// at its end, or that is shorter than announced.
func TestUnfinishedBody(t *testing.T) {
	t.Parallel()
	r := newBinRig(t, 1)
	s := r.s(0)
	k := newObjectKey(t, r)
	c := k.caller(t, s)
	must(s.Objects.CreateBucket(t.Context(), c, objects.NewBucket{Name: "one"}))(t)
	wrong := &storage.Error{Op: "test", Kind: storage.KindInvalid, Code: "bad_digest"}
	for want, size := range map[string]int64{"bad_digest": 3, "incomplete_body": 4} {
		_, err := s.Objects.Put(t.Context(), c, objects.Write{Bucket: "one", Key: "a"}, size, strings.NewReader("abc"), func() (string, meta.ObjectChecksum, error) {
			return "", meta.ObjectChecksum{}, wrong
		})
		code(t, want, err, want)
	}
	_, err := s.Objects.Object(t.Context(), c, objects.Name{Bucket: "one", Key: "a"})
	code(t, "the object", err, "no_such_key")
}

// TestObjectsExpire checks that no node serves an object from the midnight on at which its
// bucket's rule ends it, that the leader removes it then, and that objects without a rule
// stay.
func TestObjectsExpire(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	clock := &minuteClock{}
	r := binRigOf(t, openEdited(t, 3, clock.set))
	s := r.s(0)
	k := newObjectKey(t, r)
	c := k.caller(t, s)
	must(s.Objects.CreateBucket(t.Context(), c, objects.NewBucket{Name: "one"}))(t)
	for _, key := range []string{"logs/1", "kept"} {
		if err := k.put(t, s, objects.Write{Bucket: "one", Key: key}, "text"); err != nil {
			t.Fatal(err)
		}
	}
	for _, scope := range []string{"append", "read"} {
		err := s.Objects.Configure(t.Context(), newObjectKey(t, r, scope).caller(t, s), meta.UpdateBucket{Name: "one", Rules: &[]meta.ExpiryRule{}})
		code(t, scope, err, map[string]string{"append": "append_only", "read": "access_denied"}[scope])
	}
	code(t, "later than the cluster ends uploads", s.Objects.Configure(t.Context(), c, meta.UpdateBucket{Name: "one", Rules: &[]meta.ExpiryRule{{ID: "a", UploadDays: 8}}}), "upload_days")
	if err := s.Objects.Configure(t.Context(), c, meta.UpdateBucket{Name: "one", Rules: &[]meta.ExpiryRule{{ID: "old logs", Prefix: "logs/", Days: 2}}}); err != nil {
		t.Fatal(err)
	}
	o := must(s.Objects.Object(t.Context(), c, objects.Name{Bucket: "one", Key: "logs/1"}))(t)
	const day = 24 * 60 * 60 * 1000
	if o.Rule != "old logs" || o.Expires%day != 0 || o.Expires <= o.Modified+2*day || o.Expires > o.Modified+3*day {
		t.Errorf("%+v", o)
	}
	must(s.Operations.SetSettings(t.Context(), r.op, meta.SettingsPatch{ClockProofSeconds: new(int64(1))}))(t)
	r.onto(clock, 3*24*time.Hour)
	for i := range 3 {
		s := r.s(i)
		_, err := s.Objects.Object(t.Context(), k.caller(t, s), objects.Name{Bucket: "one", Key: "logs/1"})
		code(t, fmt.Sprint("node ", i), err, "no_such_key")
		if l := must(s.Objects.List(t.Context(), k.caller(t, s), objects.List{Bucket: "one", Limit: 10}))(t); len(l.Objects) != 1 || l.Objects[0].Key != "kept" {
			t.Errorf("node %d lists %+v", i, l)
		}
	}
	waitUntil(t, "the expired object is removed", func() bool { return must(s.Objects.Bucket(t.Context(), c, "one"))(t).Objects == 1 })
}

// TestPublicBucket checks that callers without an account read the objects of public
// buckets, except private ones, and public objects elsewhere, and nothing else.
func TestPublicBucket(t *testing.T) {
	t.Parallel()
	r := newBinRig(t, 1)
	s := r.s(0)
	k := newObjectKey(t, r)
	c, stranger := k.caller(t, s), accounts.Caller{}
	must(s.Objects.CreateBucket(t.Context(), c, objects.NewBucket{Name: "one", Public: true}))(t)
	must(s.Objects.CreateBucket(t.Context(), c, objects.NewBucket{Name: "two"}))(t)
	for _, bucket := range []string{"one", "two"} {
		if err := k.put(t, s, objects.Write{Bucket: bucket, Key: "a"}, "text"); err != nil {
			t.Fatal(err)
		}
	}
	read := func(bucket, key string) error {
		_, content, err := s.Objects.Open(t.Context(), stranger, objects.Name{Bucket: bucket, Key: key})
		if err == nil {
			err = content.Close()
		}
		return err
	}
	code(t, "public", read("one", "a"), "")
	code(t, "missing", read("one", "b"), "no_such_key")
	code(t, "private", read("two", "a"), "access_denied")
	code(t, "no bucket", read("three", "a"), "access_denied")
	_, err := s.Objects.List(t.Context(), stranger, objects.List{Bucket: "one", Limit: 10})
	code(t, "list", err, "access_denied")
	_, err = s.Objects.Copy(t.Context(), stranger, objects.Source{Name: objects.Name{Bucket: "one", Key: "a"}}, objects.Write{Bucket: "one", Key: "b"}, false)
	code(t, "copy", err, "access_denied")
	code(t, "delete", errorOf(s.Objects.Delete(t.Context(), stranger, objects.Name{Bucket: "one", Key: "a"}, objects.Condition{})), "access_denied")
	code(t, "make public", s.Objects.SetPublic(t.Context(), stranger, "two", true), "access_denied")

	for bucket, access := range map[string]meta.ObjectProperties{"one": {Access: meta.AccessPrivate}, "two": {Access: meta.AccessPublic, AnyHost: true}} {
		code(t, "object with an ACL", k.put(t, s, objects.Write{Bucket: bucket, Key: "b", Properties: access}, "text"), "")
		u := must(s.Objects.Begin(t.Context(), c, objects.Write{Bucket: bucket, Key: "parts", Properties: access}))(t)
		named := []objects.Part{k.part(t, s, u, 1, []byte("part"))}
		must(s.Objects.CompleteUpload(t.Context(), c, objects.UploadName{Bucket: bucket, Key: "parts", ID: u.ID}, named, objects.Condition{}))(t)
	}
	for _, key := range []string{"b", "parts"} {
		code(t, "private object "+key, read("one", key), "access_denied")
		code(t, "public object "+key, read("two", key), "")
	}

	adds := newObjectKey(t, r, "append")
	code(t, "with a key that adds", s.Objects.SetPublic(t.Context(), adds.caller(t, s), "two", true), "append_only")
	_, err = s.Objects.CreateBucket(t.Context(), adds.caller(t, s), objects.NewBucket{Name: "three", Public: true})
	code(t, "create with it", err, "append_only")
	if err := s.Objects.SetPublic(t.Context(), c, "one", false); err != nil {
		t.Fatal(err)
	}
	code(t, "private again", read("one", "a"), "access_denied")
}

// TestSharedBucketOfAccount checks what an account reads and writes in the bucket of another one, through three nodes, and
// that all bytes count for the owner.
func TestSharedBucketOfAccount(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newBinRig(t, 3)
	k := newObjectKey(t, r)
	owner := k.caller(t, r.s(0))
	must(r.s(0).Objects.CreateBucket(t.Context(), owner, objects.NewBucket{Name: "one"}))(t)
	if err := k.put(t, r.s(0), objects.Write{Bucket: "one", Key: "in/a"}, "text"); err != nil {
		t.Fatal(err)
	}
	a, _, err := r.s(0).Accounts.CreateAccount(t.Context(), r.op, accounts.NewAccount{Email: "guest@example.org", Name: "Guest"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	made, secret, err := r.s(0).Accounts.CreateKey(t.Context(), r.op, a.ID, accounts.NewKey{API: meta.APIS3, Name: "guest"})
	if err != nil {
		t.Fatal(err)
	}
	guest := objectKey{made.ID, secret}
	read := func(i int, key string) error {
		_, content, err := r.s(i).Objects.Open(t.Context(), guest.caller(t, r.s(i)), objects.Name{Bucket: "one", Key: key})
		if err == nil {
			err = content.Close()
		}
		return err
	}
	put := func(i int, key string) error {
		return guest.put(t, r.s(i), objects.Write{Bucket: "one", Key: key}, "text of the guest")
	}
	code(t, "read without a policy", read(1, "in/a"), "access_denied")
	code(t, "write without a policy", put(1, "in/b"), "access_denied")

	all := meta.Grant{Account: a.ID, Actions: meta.ActionsOnObjects | meta.ActionList, Prefix: "in/"}
	if err := r.s(1).Objects.ReplacePolicy(t.Context(), owner, "one", objects.Policy{Text: []byte("{}"), Grants: []meta.Grant{all}}, nil); err != nil {
		t.Fatal(err)
	}
	code(t, "read", read(2, "in/a"), "")
	code(t, "write", put(2, "in/b"), "")
	code(t, "write elsewhere", put(2, "b"), "access_denied")
	c := guest.caller(t, r.s(0))
	listed := must(r.s(0).Objects.List(t.Context(), c, objects.List{Bucket: "one", Prefix: "in/", Limit: 10}))(t)
	if len(listed.Objects) != 2 || listed.Owner != owner.Account {
		t.Errorf("listed %+v", listed)
	}
	_, err = r.s(0).Objects.List(t.Context(), c, objects.List{Bucket: "one", Limit: 10})
	code(t, "list everything", err, "access_denied")
	if own := must(r.s(0).Objects.Reachable(t.Context(), c, false))(t); len(own) != 0 {
		t.Errorf("the guest's buckets are %+v", own)
	}
	u := must(r.s(1).Objects.Begin(t.Context(), guest.caller(t, r.s(1)), objects.Write{Bucket: "one", Key: "in/parts"}))(t)
	part := guest.part(t, r.s(2), u, 1, []byte("a part"))
	must(r.s(0).Objects.CompleteUpload(t.Context(), c, objects.UploadName{Bucket: "one", Key: "in/parts", ID: u.ID}, []objects.Part{part}, objects.Condition{}))(t)
	code(t, "delete", errorOf(r.s(0).Objects.Delete(t.Context(), c, objects.Name{Bucket: "one", Key: "in/a"}, objects.Condition{})), "")
	if got := must(r.s(0).Accounts.Account(t.Context(), c))(t); got.UsedBytes != 0 {
		t.Errorf("%d bytes count for the guest", got.UsedBytes)
	}

	if err := r.s(2).Objects.ReplacePolicy(t.Context(), owner, "one", objects.Policy{}, nil); err != nil {
		t.Fatal(err)
	}
	code(t, "read after the policy", read(0, "in/b"), "access_denied")
	code(t, "write after the policy", put(1, "in/b"), "access_denied")
	code(t, "delete after the policy", errorOf(r.s(1).Objects.Delete(t.Context(), c, objects.Name{Bucket: "one", Key: "in/b"}, objects.Condition{})), "access_denied")
}
