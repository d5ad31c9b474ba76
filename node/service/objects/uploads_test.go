package objects

import (
	"bytes"
	"crypto/md5" // ETags are MD5 sums
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/node/internal/secrets"
	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/counters"
	"ringbin/node/service/limits"
	"ringbin/node/service/spool"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

// volume is a disk without a limit.
type volume struct{}

func (volume) FreeBytes() (free, total int64, err error) { return 1 << 40, 1 << 40, nil }
func (volume) FloorBytes() int64                         { return 0 }

// newService returns a service with its metadata in memory, and a caller with a bucket "one". It can
// store content of up to 64 bytes, which has no copies on disks.
func newService(t *testing.T) (*Service, *state.State, accounts.Caller) {
	t.Helper()
	return newServiceAt(t, meta.LevelNewest, "")
}

// newServiceAt is newService for a cluster at a feature level, and a node with an S3 domain.
func newServiceAt(t *testing.T, level meta.Level, domain string) (*Service, *state.State, accounts.Caller) {
	t.Helper()
	st, _ := statetest.New(t)
	statetest.MustRun(t, st, meta.RaiseLevel{Level: level})
	statetest.MustRun(t, st, meta.CreateAccount{ID: "a", Email: "a@example.com", Name: "A"})
	logger := slog.New(slog.DiscardHandler)
	sealer, err := secrets.New([]cluster.SealKey{{Epoch: 1, Key: make([]byte, 32)}})
	if err != nil {
		t.Fatal(err)
	}
	sealers := func(cluster.SealInfo) (*secrets.Sealer, error) { return sealer, nil }
	owners := accounts.New(accounts.Options{
		State: st, Counts: counters.New(st, &counters.Countries{}, logger), MaxStale: time.Second,
		Sealers: sealers,
	})
	k, _, err := owners.CreateKey(t.Context(), accounts.Caller{Operator: true}, "a", accounts.NewKey{API: meta.APIS3, Name: "k"})
	if err != nil {
		t.Fatal(err)
	}
	c, _, err := owners.Key(t.Context(), k.ID)
	if err != nil {
		t.Fatal(err)
	}
	bodies, err := spool.Open(vfs.NewMem(), "spool", volume{}, 1<<20, logger)
	if err != nil {
		t.Fatal(err)
	}
	s := New(st, owners, content.New(st, owners, limits.New(st, nil, nil), nil, nil, content.Resources{Spool: bodies, UploadSlots: 256, RecordBytes: 64 << 20}), sealers, domain)
	if _, err := s.CreateBucket(t.Context(), c, NewBucket{Name: "one"}); err != nil {
		t.Fatal(err)
	}
	return s, st, c
}

// appender returns a caller whose key only adds objects.
func appender(t *testing.T, s *Service) accounts.Caller {
	t.Helper()
	k, _, err := s.accounts.CreateKey(t.Context(), accounts.Caller{Operator: true}, "a", accounts.NewKey{API: meta.APIS3, Name: "adds", Scopes: []string{meta.S3Append}})
	if err != nil {
		t.Fatal(err)
	}
	c, _, err := s.accounts.Key(t.Context(), k.ID)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// putPart uploads a part with these bytes.
func putPart(t *testing.T, s *Service, c accounts.Caller, u meta.Upload, number int, b string) (Part, error) {
	t.Helper()
	finish := func() (string, meta.ObjectChecksum, error) { return etag(b), meta.ObjectChecksum{}, nil }
	return s.UploadPart(t.Context(), c, UploadName{Bucket: "one", Key: u.Key, ID: u.ID}, number, int64(len(b)), strings.NewReader(b), finish)
}

func etag(b string) string {
	sum := md5.Sum([]byte(b))
	return hex.EncodeToString(sum[:])
}

// TestRefusedCompletionKeepsParts completes an upload with a part of its parts. As long as this is
// refused, the upload keeps all of them, because clients repeat it.
func TestRefusedCompletionKeepsParts(t *testing.T) {
	t.Parallel()
	s, _, c := newService(t)
	adds := appender(t, s)
	uploadParts(t, s, c, "k", 1)
	u, err := s.Begin(t.Context(), adds, Write{Bucket: "one", Key: "k"})
	if err != nil {
		t.Fatal(err)
	}
	var parts []Part
	for n, b := range []string{"a", "b", "c"} {
		p, err := putPart(t, s, adds, u, n+1, b)
		if err != nil {
			t.Fatal(err)
		}
		parts = append(parts, p)
	}
	left := func() int {
		t.Helper()
		_, all, _, err := s.ListParts(t.Context(), c, UploadName{Bucket: "one", Key: "k", ID: u.ID}, 0, 10)
		if err != nil {
			t.Fatal(err)
		}
		return len(all)
	}
	if _, err := s.CompleteUpload(t.Context(), adds, UploadName{Bucket: "one", Key: "k", ID: u.ID}, parts[1:2], Condition{}); storage.CodeOf(err) != "append_only" || left() != 3 {
		t.Errorf("refused with %v, and %d of 3 parts are left", err, left())
	}
	o, err := s.CompleteUpload(t.Context(), c, UploadName{Bucket: "one", Key: "k", ID: u.ID}, parts[1:2], Condition{})
	if err != nil || o.Parts != 1 || string(readRange(t, s, c, "k", 0, 10)) != "b" {
		t.Errorf("completed as %+v, %v", o, err)
	}
}

// TestAppendKeysChangeTheirOwnUploads checks that a key that only adds objects can't spoil or end the
// uploads of other keys.
func TestAppendKeysChangeTheirOwnUploads(t *testing.T) {
	t.Parallel()
	s, _, c := newService(t)
	adds := appender(t, s)
	for _, of := range []struct {
		what    string
		by      accounts.Caller
		key     string
		refused string
	}{{"another key", c, "big", "append_only"}, {"its own", adds, "big", ""}, {"a lock", c, "locks/1", ""}} {
		u, err := s.Begin(t.Context(), of.by, Write{Bucket: "one", Key: of.key})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := putPart(t, s, adds, u, 1, "evil"); storage.CodeOf(err) != of.refused {
			t.Errorf("upload of %s: put a part: %v", of.what, err)
		}
		if err := s.Abort(t.Context(), adds, "one", of.key, u.ID, nil); storage.CodeOf(err) != of.refused {
			t.Errorf("upload of %s: abort: %v", of.what, err)
		}
	}
}

// TestCopyPart copies the whole of an object, the whole of a part, and bytes across parts.
func TestCopyPart(t *testing.T) {
	t.Parallel()
	s, _, c := newService(t)
	_, contents := uploadParts(t, s, c, "parts", 3)
	whole := string(bytes.Join(contents, nil))
	if _, err := s.Put(t.Context(), c, Write{Bucket: "one", Key: "single"}, 5, strings.NewReader("hello"), func() (string, meta.ObjectChecksum, error) { return etag("hello"), meta.ObjectChecksum{}, nil }); err != nil {
		t.Fatal(err)
	}
	u, err := s.Begin(t.Context(), c, Write{Bucket: "one", Key: "copy"})
	if err != nil {
		t.Fatal(err)
	}
	var parts []Part
	want := ""
	for i, from := range []struct {
		Source

		bytes string
		read  bool // the bytes are not the whole of some content
	}{
		{Source{Name: Name{Bucket: "one", Key: "single"}}, "hello", false},
		{Source{Name: Name{Bucket: "one", Key: "single"}, Offset: 1, Length: 3}, "ell", true},
		{Source{Name: Name{Bucket: "one", Key: "parts"}, Offset: 7, Length: 7}, whole[7:14], false},
		{Source{Name: Name{Bucket: "one", Key: "parts"}, Offset: 7, Length: 14}, whole[7:21], true},
		{Source{Name: Name{Bucket: "one", Key: "parts"}}, whole, true},
	} {
		found, err := s.findReadableObject(t.Context(), "test", c, from.Name)
		if err != nil {
			t.Fatal(err)
		}
		if known, err := s.findBlobMatchingRange(found, from.Offset, int64(len(from.bytes))); err != nil || (known.etag == "") != from.read {
			t.Errorf("%+v has the ETag %q, %v", from, known.etag, err)
		}
		p, err := s.UploadPartCopy(t.Context(), c, UploadName{Bucket: "one", Key: "copy", ID: u.ID}, i+1, from.Source)
		if err != nil || p.ETag != etag(from.bytes) || p.Size != int64(len(from.bytes)) {
			t.Fatalf("%+v: %+v, %v", from, p, err)
		}
		parts, want = append(parts, p), want+from.bytes
	}
	if _, err := s.CompleteUpload(t.Context(), c, UploadName{Bucket: "one", Key: "copy", ID: u.ID}, parts, Condition{}); err != nil {
		t.Fatal(err)
	}
	if got := string(readRange(t, s, c, "copy", 0, 1000)); got != want {
		t.Errorf("the copy is %q, want %q", got, want)
	}
}

// uploadParts makes an object of small parts and returns their bytes.
func uploadParts(t *testing.T, s *Service, c accounts.Caller, key string, n int) (Object, [][]byte) {
	t.Helper()
	s.partBytesMin = 1
	u, err := s.Begin(t.Context(), c, Write{Bucket: "one", Key: key})
	if err != nil {
		t.Fatal(err)
	}
	parts, contents := make([]Part, n), make([][]byte, n)
	for i := range n {
		b := fmt.Appendf(nil, "part %d;", i+1)
		finish := func() (string, meta.ObjectChecksum, error) {
			sum := md5.Sum(b)
			return hex.EncodeToString(sum[:]), meta.ObjectChecksum{}, nil
		}
		if parts[i], err = s.UploadPart(t.Context(), c, UploadName{Bucket: "one", Key: key, ID: u.ID}, i+1, int64(len(b)), bytes.NewReader(b), finish); err != nil {
			t.Fatal(err)
		}
		contents[i] = b
	}
	o, err := s.CompleteUpload(t.Context(), c, UploadName{Bucket: "one", Key: key, ID: u.ID}, parts, Condition{})
	if err != nil {
		t.Fatal(err)
	}
	return o, contents
}

// readRange returns n bytes of an object.
func readRange(t *testing.T, s *Service, c accounts.Caller, key string, offset, n int64) []byte {
	t.Helper()
	_, reader, err := s.Open(t.Context(), c, Name{Bucket: "one", Key: key})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := reader.Seek(offset, io.SeekStart); err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(io.LimitReader(reader, n))
	if err != nil {
		t.Fatal(err)
	}
	if err := reader.Close(); err != nil {
		t.Error(err)
	}
	return b
}

// TestTenThousandParts completes an upload of as many parts as there can be. It reads the object by
// ranges, copies it and deletes both.
func TestTenThousandParts(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	s, st, c := newService(t)
	o, parts := uploadParts(t, s, c, "large", meta.PartsMax)
	whole := bytes.Join(parts, nil)
	if o.Parts != meta.PartsMax || o.Size != int64(len(whole)) || !strings.HasSuffix(o.ETag, "-10000") {
		t.Errorf("completed as %+v, want %d bytes", o, len(whole))
	}
	if _, err := s.Copy(t.Context(), c, Source{Name: Name{Bucket: "one", Key: "large"}}, Write{Bucket: "one", Key: "copy"}, false); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"large", "copy"} {
		if got := readRange(t, s, c, key, 0, o.Size); !bytes.Equal(got, whole) {
			t.Errorf("%s has %d bytes, not the %d that were sent", key, len(got), len(whole))
		}
		border := int64(len(bytes.Join(parts[:5000], nil)))
		for _, from := range []int64{0, border - 3, border, o.Size - 7} {
			if got, want := readRange(t, s, c, key, from, 7), whole[from:from+7]; !bytes.Equal(got, want) {
				t.Errorf("%s from %d: %q, want %q", key, from, got, want)
			}
		}
		if _, err := s.Delete(t.Context(), c, Name{Bucket: "one", Key: key}, Condition{}); err != nil {
			t.Fatal(err)
		}
	}
	for range meta.PartsMax/1000 + 1 {
		statetest.MustRun(t, st, meta.Sweep{Limit: 1000})
	}
	a, _, err := st.Applied.Account("a")
	if err != nil || a.UsedBytes != 0 || st.Applied.RecordCounts().References != 0 {
		t.Errorf("left of the parts: %d bytes, %d references, %v", a.UsedBytes, st.Applied.RecordCounts().References, err)
	}
	if err := s.DeleteBucket(t.Context(), c, "one"); err != nil {
		t.Error(err)
	}
}

// TestTakedownOfPart checks that no call shows or copies an object of which one part was taken down, and
// that all do once it is allowed again.
func TestTakedownOfPart(t *testing.T) {
	t.Parallel()
	s, st, c := newService(t)
	_, parts := uploadParts(t, s, c, "a", 3)
	calls := map[string]func() error{
		"Object": func() error { _, err := s.Object(t.Context(), c, Name{Bucket: "one", Key: "a"}); return err },
		"Open":   func() error { _, _, err := s.Open(t.Context(), c, Name{Bucket: "one", Key: "a"}); return err },
		"Copy": func() error {
			_, err := s.Copy(t.Context(), c, Source{Name: Name{Bucket: "one", Key: "a"}}, Write{Bucket: "one", Key: "b"}, false)
			return err
		},
	}
	for _, block := range []bool{false, true, false} {
		statetest.MustRun(t, st, meta.BlockContent{CID: storage.SumCID(parts[1]), Block: block})
		for name, call := range calls {
			if err := call(); (storage.CodeOf(err) == "access_denied") != block || !block && err != nil {
				t.Errorf("%s while the takedown is %t: %v", name, block, err)
			}
		}
	}
}
