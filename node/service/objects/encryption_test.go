package objects

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"ringbin/cluster"
	"ringbin/node/fairshare"
	"ringbin/node/internal/encryption"
	"ringbin/node/internal/secrets"
	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// newEncryptingService is newService with a master key, and with s3.encryption set to "requested".
func newEncryptingService(t *testing.T) (*Service, accounts.Caller) {
	t.Helper()
	s, _, c := newService(t)
	enableEncryption(t, s)
	return s, c
}

func enableEncryption(t *testing.T, s *Service) {
	t.Helper()
	sealer, err := s.cipher.sealers(cluster.SealMasterKeys)
	if err != nil {
		t.Fatal(err)
	}
	statetest.MustRun(t, s.state, meta.PutMasterKey{Key: encryption.NewMasterKey(sealer, 1)})
	setEncryption(t, s, meta.EncryptionRequested)
}

func setEncryption(t *testing.T, s *Service, to meta.EncryptionSetting) {
	t.Helper()
	statetest.MustRun(t, s.state, meta.SetSettings{Patch: meta.SettingsPatch{S3: &meta.S3Patch{Encryption: &to}}})
}

// putText writes the object "k". It calls `during` when the body has been read.
func putText(ctx context.Context, s *Service, c accounts.Caller, p Protection, text string, during func()) (Object, error) {
	return s.Put(ctx, c, Write{Bucket: "one", Key: "k", Protection: p}, int64(len(text)), strings.NewReader(text), func() (string, meta.ObjectChecksum, error) {
		if during != nil {
			during()
		}
		return etag(text), meta.ObjectChecksum{}, nil
	})
}

func TestUploadFollowsANewRequirement(t *testing.T) {
	t.Parallel()
	s, c := newEncryptingService(t)
	o, err := putText(t.Context(), s, c, Protection{}, "hello", func() { setEncryption(t, s, meta.EncryptionAlways) })
	if err != nil || o.Encryption != meta.WithClusterKey || o.ETag != etag("hello") || string(readRange(t, s, c, "k", 0, 5)) != "hello" {
		t.Errorf("%+v, %v", o, err)
	}
}

func TestTurningEncryptionOffDropsNoProtection(t *testing.T) {
	t.Parallel()
	s, c := newEncryptingService(t)
	if err := s.Configure(t.Context(), c, meta.UpdateBucket{Name: "one", Encryption: &meta.BucketEncryption{ByDefault: true}}); err != nil {
		t.Fatal(err)
	}
	if o, err := putText(t.Context(), s, c, Protection{}, "hello", nil); err != nil || o.Encryption != meta.WithClusterKey {
		t.Fatal(o, err)
	}
	setEncryption(t, s, meta.EncryptionOff)
	_, putErr := putText(t.Context(), s, c, Protection{}, "plain", nil)
	_, beginErr := s.Begin(t.Context(), c, Write{Bucket: "one", Key: "k"})
	_, copyErr := s.Copy(t.Context(), c, Source{Name: Name{Bucket: "one", Key: "k"}}, Write{Bucket: "one", Key: "k", Renew: true}, false)
	for _, err := range []error{putErr, beginErr, copyErr} {
		if storage.CodeOf(err) != errcode.EncryptionOff {
			t.Error(err)
		}
	}
	if got := readRange(t, s, c, "k", 0, 5); string(got) != "hello" {
		t.Errorf("read %q", got)
	}
}

func TestTruncatedUploadIsNoObject(t *testing.T) {
	t.Parallel()
	s, c := newEncryptingService(t)
	accept := func() (string, meta.ObjectChecksum, error) { return etag("hel"), meta.ObjectChecksum{}, nil }
	for _, p := range []Protection{{Cluster: true}, {ClientKey: NewClientKey([32]byte{1})}} {
		for size, end := range map[int64]error{5: io.EOF, -1: io.ErrUnexpectedEOF} {
			body := io.MultiReader(strings.NewReader("hel"), iotest.ErrReader(end))
			if _, err := s.Put(t.Context(), c, Write{Bucket: "one", Key: "k", Protection: p}, size, body, accept); storage.CodeOf(err) != "incomplete_body" {
				t.Errorf("size %d: %v", size, err)
			}
		}
	}
	if _, err := s.Object(t.Context(), c, Name{Bucket: "one", Key: "k"}); storage.CodeOf(err) != "no_such_key" {
		t.Error(err)
	}
}

func TestWrongSecretMakesObjectsUnavailable(t *testing.T) {
	t.Parallel()
	s, c := newEncryptingService(t)
	if _, err := putText(t.Context(), s, c, Protection{Cluster: true}, "hello", nil); err != nil {
		t.Fatal(err)
	}
	right := s.cipher.sealers
	s.cipher.sealers = func(cluster.SealInfo) (*secrets.Sealer, error) {
		return secrets.New([]cluster.SealKey{{Epoch: 1, Key: []byte(strings.Repeat("x", 32))}})
	}
	_, _, readErr := s.Open(t.Context(), c, Name{Bucket: "one", Key: "k"})
	_, writeErr := putText(t.Context(), s, c, Protection{Cluster: true}, "other", nil)
	for _, err := range []error{readErr, writeErr} {
		if storage.KindOf(err) != storage.KindUnavailable || storage.CodeOf(err) != codeKeyUnreadable {
			t.Error(err)
		}
	}
	s.cipher.sealers = right
	if got := readRange(t, s, c, "k", 0, 5); string(got) != "hello" {
		t.Errorf("read %q", got)
	}
}

// TestBuffersCountAsMemory checks that encrypting waits for the request's memory, and frees it.
func TestBuffersCountAsMemory(t *testing.T) {
	t.Parallel()
	s, c := newEncryptingService(t)
	const room = encryption.EncryptMemory + 100
	pool := fairshare.New(room, room)
	request := func() context.Context {
		ctx, release := pool.WithReservation(t.Context())
		t.Cleanup(release)
		return ctx
	}
	isFree := func() bool {
		release, err := pool.Acquire(t.Context(), "test", room, 0)
		if err == nil {
			release()
		}
		return err == nil
	}
	var seen []bool
	if _, err := putText(request(), s, c, Protection{Cluster: true}, "hello", func() { seen = append(seen, isFree()) }); err != nil {
		t.Fatal(err)
	}
	if fmt.Sprint(seen, isFree()) != "[false] true" {
		t.Error(seen, isFree())
	}
}

func TestClientKeyIsNotPrinted(t *testing.T) {
	t.Parallel()
	if text := fmt.Sprintf("%v %+v %#v", Name{ClientKey: NewClientKey([32]byte{77})}, NewClientKey([32]byte{77}), NewClientKey([32]byte{77})); strings.Count(text, "(key)") != 3 {
		t.Error(text)
	}
}

func TestRetriedChangeOfKeySucceeds(t *testing.T) {
	t.Parallel()
	s, c := newEncryptingService(t)
	keys := []*ClientKey{nil, NewClientKey([32]byte{1}), NewClientKey([32]byte{2}), nil}
	o, err := putText(t.Context(), s, c, Protection{}, "hello", nil)
	for i := 1; i < len(keys) && err == nil; i++ {
		from := Source{Name: Name{Bucket: "one", Key: "k", ClientKey: keys[i-1]}, Match: meta.ObjectMatch{ETag: o.ETag}}
		to := Write{Bucket: "one", Key: "k", Renew: true, Protection: Protection{ClientKey: keys[i]}, Condition: Condition{Invocation: fmt.Sprint("call ", i)}}
		if o, err = s.Copy(t.Context(), c, from, to, false); err != nil {
			break
		}
		if again, err := s.Copy(t.Context(), c, from, to, false); err != nil || again.ETag != o.ETag || again.Encryption != o.Encryption {
			t.Errorf("step %d: %+v, %v; want %+v", i, again, err, o)
		}
	}
	if err != nil {
		t.Error(err)
	}
}
