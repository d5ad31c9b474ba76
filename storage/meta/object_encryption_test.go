package meta

import (
	"fmt"
	"testing"

	"ringbin/storage/errcode"
)

func newEncryptingStore(t *testing.T) *world {
	t.Helper()
	w := newStore(t)
	w.must(w.raise(Level5))
	w.must(PutMasterKey{Key: MasterKey{Number: 1, Sealed: []byte{1}}})
	return w
}

// encryption returns a record whose wrapped key no other command has.
func (w *world) encryption(mode EncryptionMode) Encryption {
	e := Encryption{Mode: mode, Wrapped: fmt.Append(nil, "key", w.ids)}
	switch mode {
	case Unencrypted:
		return Encryption{}
	case WithClusterKey:
		e.Master = 1
	case WithClientKey:
	}
	return e
}

func (w *world) encryptedObject(key string, size int64, mode EncryptionMode) PutObject {
	c := w.object(key, mode.StoredSize(size))
	c.Encryption = w.encryption(mode)
	return c
}

// copyOf returns the command that copies the current version of a name with its encryption.
func (w *world) copyOf(from, to string) CopyObject {
	o := readVersion(w, from, "")
	return CopyObject{
		FromBucket: "one", FromKey: from, FromETag: o.ETag, FromModified: o.Modified, FromEncryption: o.Encryption, Bucket: "one", Key: to, Encryption: o.Encryption,
	}
}

func TestMasterKeysAreNeverReplaced(t *testing.T) {
	t.Parallel()
	const changed = "master_key_changed"
	w := newEncryptingStore(t)
	for i, step := range []struct {
		number      int64
		sealed, was string
		want        string
	}{
		{1, "b", "", changed},
		{1, "b", "x", changed},
		{3, "b", "", changed},
		{2, "b", "\x01", changed},
		{1, "", "\x01", "invalid_parameter"},
		{2, "c", "", ""},
		{1, "b", "\x01", ""},
	} {
		equal(t, fmt.Sprint("step ", i), w.code(Header{}, PutMasterKey{Key: MasterKey{step.number, []byte(step.sealed)}, Was: []byte(step.was)}), step.want)
	}
	equal(t, "keys", w.f.MasterKeys(), []MasterKey{{1, []byte("b")}, {2, []byte("c")}})
	unknown := w.encryptedObject("a", 100, WithClusterKey)
	unknown.Encryption.Master = 3
	equal(t, "an unknown master key", w.code(Header{}, unknown), "invalid_parameter")
}

// TestBucketsGetTheirEncryption tries each way to create an object, as a node with outdated metadata would.
func TestBucketsGetTheirEncryption(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		setting EncryptionSetting
		bucket  BucketEncryption
		mode    EncryptionMode
		want    string
	}{
		{EncryptionRequested, BucketEncryption{}, Unencrypted, ""},
		{EncryptionRequested, BucketEncryption{ByDefault: true}, Unencrypted, errcode.EncryptionRequired},
		{EncryptionRequested, BucketEncryption{ByDefault: true}, WithClientKey, ""},
		{EncryptionAlways, BucketEncryption{}, Unencrypted, errcode.EncryptionRequired},
		{EncryptionAlways, BucketEncryption{BlocksClientKeys: true}, WithClusterKey, ""},
		{EncryptionOff, BucketEncryption{BlocksClientKeys: true}, WithClientKey, errcode.ClientKeysBlocked},
	} {
		w := newEncryptingStore(t)
		w.must(w.encryptedObject("old", 100, c.mode))
		w.must(SetSettings{Patch: SettingsPatch{S3: &S3Patch{Encryption: &c.setting}}})
		w.must(UpdateBucket{Name: "one", Encryption: &c.bucket})
		for _, cmd := range []Command{
			w.encryptedObject("a", 100, c.mode), w.copyOf("old", "b"), BeginUpload{ID: "u", Bucket: "one", Key: "c", Encryption: w.encryption(c.mode)},
		} {
			equal(t, fmt.Sprintf("%+v, %T", c, cmd), w.code(Header{}, cmd), c.want)
		}
		rename := w.copyOf("old", "d")
		rename.AsStored, rename.Encryption = true, Encryption{}
		w.must(rename)
		equal(t, "renamed", readVersion(w, "d", "").Encryption, readVersion(w, "old", "").Encryption)
		w.sound(t)
	}
}

// TestCopyNeverSeparatesKeyAndContent checks that no copy gets a data key or a mode that its blobs do not have.
func TestCopyNeverSeparatesKeyAndContent(t *testing.T) {
	t.Parallel()
	w := newEncryptingStore(t)
	first := w.encryptedObject("a", 100, WithClusterKey)
	w.must(first)
	late := w.copyOf("a", "b")
	second := w.encryptedObject("a", 100, WithClusterKey)
	second.ETag = first.ETag
	w.must(second)
	late.FromModified = readVersion(w, "a", "").Modified // as if both were written in one millisecond
	equal(t, "the same bytes under another key", w.code(Header{}, late), "source_changed")

	plain := w.copyOf("a", "b")
	plain.Encryption = Encryption{}
	equal(t, "ciphertext as content", w.code(Header{}, plain), "invalid_parameter")
	for size, want := range map[int64]string{132: "invalid_parameter", 100: ""} {
		cid := sized(size, 'p')
		plain.Checksum, plain.Content = &ObjectChecksum{}, &CopiedContent{CID: cid, ETag: "plain"}
		if want == "" {
			equal(t, "new content without receipts", w.code(Header{}, plain), "not_enough_replicas")
		}
		plain.Content.Receipts = w.proof(cid)
		equal(t, fmt.Sprint("new content of size ", size), w.code(Header{}, plain), want)
	}
	equal(t, "content", readVersion(w, "b", "").CID, sized(100, 'p'))
	w.sound(t)
}

// TestEncryptedSizes checks that accounts pay for the ciphertext, and that objects and buckets have the plaintext's size.
func TestEncryptedSizes(t *testing.T) {
	t.Parallel()
	const size, overhead = PackageBytes + 1, 2 * PackageOverhead
	w := newEncryptingStore(t)
	w.must(SetBucketQuota{Name: "one", Bytes: 3 * size})
	w.must(w.encryptedObject("whole", size, WithClientKey))
	w.must(BeginUpload{ID: "u", Bucket: "one", Key: "parts", Encryption: w.encryption(WithClientKey)})
	part := func(stored int64, mode EncryptionMode) PutPart {
		return PutPart{Upload: "u", Number: 1, CID: sized(stored, 'p'), ETag: "e", Receipts: w.proof(sized(stored, 'p')), Mode: mode}
	}
	equal(t, "a plain part", w.code(Header{}, part(size, Unencrypted)), "invalid_parameter")
	equal(t, "no ciphertext's size", w.code(Header{}, part(PackageBytes+PackageOverhead+1, WithClientKey)), "invalid_parameter")
	w.must(part(size+overhead, WithClientKey))
	w.must(CompleteUpload{Upload: "u", Revision: 1, Parts: 1, Size: size, Overhead: overhead, ETag: "e-1"})
	w.must(w.copyOf("parts", "copy"))
	b, _, _ := w.f.Bucket("one")
	a, _, _ := w.f.Account("ann")
	u, _ := w.f.Upload("u", 0, 0)
	equal(t, "sizes", []int64{readVersion(w, "whole", "").Size, b.UsedBytes(), a.UsedBytes}, []int64{size, 3 * size, 3 * (size + overhead)})
	equal(t, "what the upload keeps", u.Upload.Encryption, Encryption{Mode: WithClientKey})
	w.sound(t)
}

// TestSameContentForAppendOnlyKeys checks which uploads count as the retry of one that has succeeded.
func TestSameContentForAppendOnlyKeys(t *testing.T) {
	t.Parallel()
	stored := func(mode EncryptionMode) Object {
		return Object{CID: sized(132, 'a'), ETag: "md5", Encryption: Encryption{Mode: mode}}
	}
	for _, c := range []struct {
		old, retry EncryptionMode
		size       int64
		etag       string
		want       bool
	}{
		{WithClusterKey, WithClusterKey, 132, "md5", true},
		{WithClusterKey, WithClusterKey, 132, "other", false},
		{WithClusterKey, WithClusterKey, 133, "md5", false},
		{Unencrypted, WithClusterKey, 132, "md5", false},
		{Unencrypted, Unencrypted, 132, "md5", false},
		{WithClientKey, WithClientKey, 132, "md5", false},
	} {
		retry := PutObject{CID: sized(c.size, 'b'), ETag: c.etag, Encryption: Encryption{Mode: c.retry}}
		equal(t, fmt.Sprint(c), retry.hasContentOf(stored(c.old)), c.want)
	}
}
