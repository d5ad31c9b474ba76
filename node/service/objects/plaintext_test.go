package objects

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"ringbin/node/internal/statetest"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// pause is a reader without bytes, which calls a function when the body has been read up to it.
type pause func()

func (p pause) Read([]byte) (int, error) {
	p()
	return 0, io.EOF
}

func TestBodyInProgressIsEncryptedFromThenOn(t *testing.T) {
	t.Parallel()
	s, c := newEncryptingService(t)
	body := func() plaintext {
		setEncryption(t, s, meta.EncryptionRequested)
		r := io.MultiReader(strings.NewReader("be"), pause(func() { setEncryption(t, s, meta.EncryptionAlways) }), strings.NewReader("fore"), strings.NewReader("hand"))
		return plaintext{r, 10, func() (string, meta.ObjectChecksum, error) { return etag("beforehand"), meta.ObjectChecksum{}, nil }}
	}
	in, err := s.spoolBody(t.Context(), destination{bucket: "one"}, body())
	if err != nil {
		t.Fatal(err)
	}
	if in.Close(); in.CID != storage.SumCID([]byte("be")) {
		t.Errorf("the spool got %d bytes of plaintext, of which 2 were sent before the change", in.CID.Size())
	}
	b := body()
	o, err := s.Put(t.Context(), c, Write{Bucket: "one", Key: "k"}, b.size, b, b.finish)
	if err != nil || o.Encryption != meta.WithClusterKey || o.ETag != etag("beforehand") || string(readRange(t, s, c, "k", 0, 10)) != "beforehand" {
		t.Errorf("%+v, %v", o, err)
	}
}

func TestUnencryptedUploadGetsNoMoreParts(t *testing.T) {
	t.Parallel()
	s, c := newEncryptingService(t)
	u, err := s.Begin(t.Context(), c, Write{Bucket: "one", Key: "parts"})
	if err != nil {
		t.Fatal(err)
	}
	first, err := putPart(t, s, c, u, 1, "first")
	if _, putErr := putText(t.Context(), s, c, Protection{}, "source", nil); err != nil || putErr != nil {
		t.Fatal(err, putErr)
	}
	name := UploadName{Bucket: "one", Key: u.Key, ID: u.ID}
	_, during := s.UploadPart(t.Context(), c, name, 2, 1, strings.NewReader("x"), func() (string, meta.ObjectChecksum, error) {
		setEncryption(t, s, meta.EncryptionAlways)
		return etag("x"), meta.ObjectChecksum{}, nil
	})
	_, after := putPart(t, s, c, u, 2, "x")
	_, copied := s.UploadPartCopy(t.Context(), c, name, 2, Source{Name: Name{Bucket: "one", Key: "k"}, Length: 3})
	for _, err := range []error{during, after, copied} {
		if storage.CodeOf(err) != CodeUploadUnencrypted {
			t.Error(err)
		}
	}
	if _, err := s.CompleteUpload(t.Context(), c, name, []Part{first}, Condition{}); err != nil {
		t.Errorf("a completion writes no bytes, but fails: %v", err)
	}
}

func TestUnencryptedUploadGetsNoMorePartsInAnOlderBucket(t *testing.T) {
	t.Parallel()
	s, st, c := newServiceAt(t, meta.Level5, "")
	statetest.MustRun(t, st, meta.RaiseLevel{Level: meta.Level7})
	enableEncryption(t, s)
	u, err := s.Begin(t.Context(), c, Write{Bucket: "one", Key: "parts"})
	if err != nil {
		t.Fatal(err)
	}
	setEncryption(t, s, meta.EncryptionAlways)
	if _, err := putPart(t, s, c, u, 1, "first"); storage.CodeOf(err) != CodeUploadUnencrypted {
		t.Error(err)
	}
}

func TestOnlyPlaintextInAnEncryptingClusterAsksTheLeader(t *testing.T) {
	t.Parallel()
	never, _, neverCaller := newService(t)
	encrypting, c := newEncryptingService(t)
	asked := 0
	for _, s := range []*Service{never, encrypting} {
		s.state.CatchUp = func(context.Context) error { asked++; return nil }
		s.state.Within = func(context.Context, time.Duration) error { return nil }
	}
	if _, err := putText(t.Context(), never, neverCaller, Protection{}, "hello", nil); err != nil || asked != 0 {
		t.Errorf("without a master key: asked %d times, %v", asked, err)
	}
	if _, err := putText(t.Context(), encrypting, c, Protection{Cluster: true}, "hello", nil); err != nil || asked != 0 {
		t.Errorf("encrypted: asked %d times, %v", asked, err)
	}
	if _, err := putText(t.Context(), encrypting, c, Protection{}, "hello", nil); err != nil || asked != 1 {
		t.Errorf("unencrypted: asked %d times, %v", asked, err)
	}
}
