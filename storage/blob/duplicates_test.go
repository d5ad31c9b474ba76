package blob

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

// rotFile durably flips the bit at an offset of some content, in the file that has it. It reports whether one does.
func rotFile(t *testing.T, fs vfs.FS, paths []string, b []byte, offset int) bool {
	t.Helper()
	const probe = 16
	for _, path := range paths {
		at := bytes.Index(readFile(t, fs, path), b[offset:offset+probe])
		if at < 0 {
			continue
		}
		f, err := fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
		must(t, err)
		_, err = f.WriteAt([]byte{b[offset] ^ 1}, int64(at))
		must(t, errors.Join(err, f.Sync(), f.Close()))
		return true
	}
	return false
}

// startWithRottenCopy returns a store whose copy of a blob is damaged at an offset, which it has not noticed.
func startWithRottenCopy(t *testing.T, onDrive bool, cid storage.CID, b []byte, offset int) *Store {
	t.Helper()
	m := newMachine()
	o := m.options()
	if onDrive {
		m, o = newMachineWithDrive(t)
	}
	start := func() (*Store, func()) {
		if onDrive {
			return startMoving(t, m, o)
		}
		return m.start(t, o)
	}

	s, stop := start()
	_, err := s.Put(t.Context(), cid, bytes.NewReader(b), Mark{Generation: 1})
	must(t, err)
	var paths []string
	if onDrive {
		waitMoved(t, s)
		paths = []string{s.drives.activeDrive(s.DriveIDOf(cid)).BlobPath(cid)}
	} else {
		must(t, s.db.Flush())
	}
	stop()

	if !onDrive {
		paths = tables(t, m)
	}
	if !rotFile(t, m, paths, b, offset) {
		t.Fatal("no file has the content")
	}
	s, _ = start()
	return s
}

func TestNothingReliesOnARottenCopy(t *testing.T) {
	t.Parallel()
	puts := map[string]func(*Store, []byte) error{
		"upload": func(s *Store, b []byte) error {
			_, err := s.PutVerified(t.Context(), storage.SumCID(b), bytes.NewReader(b), Mark{Generation: 2})
			return err
		},
		"bundle": func(s *Store, b []byte) error {
			blob, err := storage.VerifyBlob(storage.SumCID(b), b)
			return errors.Join(err, s.PutAll(t.Context(), []storage.VerifiedBlob{blob}, Mark{Generation: 2})[0].Err)
		},
	}

	for _, c := range []struct {
		size, offset int
		onDrive      bool
	}{
		{70, 10, false},
		{90, 10, false},
		{350, 310, false},
		{950, 10, false},
		{950, 510, false},
		{950, 910, false},
		{350, 10, true},
		{350, 310, true},
		{950, 10, true},
		{950, 510, true},
		{950, 910, true},
	} {
		b := content(1, c.size)
		cid := storage.SumCID(b)
		for name, putAgain := range puts {
			t.Run(fmt.Sprintf("%s %+v", name, c), func(t *testing.T) {
				t.Parallel()
				s := startWithRottenCopy(t, c.onDrive, cid, b, c.offset)
				must(t, putAgain(s, b))
				if intact, err := s.Verify(t.Context(), cid); !intact || mustHold(t, s, b).Generation != 2 {
					t.Errorf("the copy is not replaced: %v", err)
				}
			})
		}
		t.Run(fmt.Sprintf("receipt %+v", c), func(t *testing.T) {
			t.Parallel()
			s := startWithRottenCopy(t, c.onDrive, cid, b, c.offset)
			if readable, err := s.IsReadable(t.Context(), cid); readable || err != nil {
				t.Errorf("readable: %t, %v", readable, err)
			}
		})
	}
}

func TestWrongBodyDoesNotReplaceARottenCopy(t *testing.T) {
	t.Parallel()
	b := content(1, 950)
	cid := storage.SumCID(b)
	s := startWithRottenCopy(t, true, cid, b, 910)
	if _, err := s.Put(t.Context(), cid, bytes.NewReader(content(2, 950)), Mark{}); !isMismatch(err) {
		t.Errorf("Put: %v", err)
	}

	r, err := s.OpenRemnant(t.Context(), cid, 0, 900)
	must(t, err)
	must(t, r.Close())
}

// TestPowerLossWhileReplacingARottenFile checks that the intact chunks are never lost, and that the blob is whole once
// its upload is acknowledged.
func TestPowerLossWhileReplacingARottenFile(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, size := range []int{350, 950} {
		b, rotten := content(1, size), size-40
		cid := storage.SumCID(b)
		c := newCrasher(t)
		c.percents, c.drives = nil, testDrives[:1]
		addDrives(t, c.disk, c.drives...)
		s := c.open()
		attach(t, s)
		completeIndex(t, s)
		s.MoveMediumBlobs(true)
		put(t, s, b, Mark{Generation: 1})
		waitMoved(t, s)
		must(t, s.db.Flush())
		rotFile(t, c.disk, []string{fileOf(s, b)}, b, rotten)

		c.mu.Lock()
		c.percents = []int{0, 50, 100}
		c.mu.Unlock()
		putUpload(t, s, b, Mark{Generation: 2})
		c.change(cid, func(p *promise) { p.held = true })
		c.crash("the end")
		waitMoved(t, s)
		c.close(s)

		for _, crash := range c.crashes {
			crash.checkReplacement(t, b, int64(rotten/100*100))
		}
	}
}

func (c crashed) checkReplacement(t *testing.T, b []byte, intact int64) {
	t.Helper()
	cid := storage.SumCID(b)
	o := testOptions(c.disk)
	o.Node, o.Drives = testNode, c.drives
	s, err := Open(testDir, o)
	must(t, err)
	defer func() { must(t, s.Close()) }()

	if c.promises[cid].held {
		mustHold(t, s, b)
	}
	r, err := s.OpenRemnant(t.Context(), cid, 0, intact)
	if err != nil {
		t.Fatalf("before %s: %v", c.before, err)
	}
	var got bytes.Buffer
	_, err = r.WriteTo(&got)
	if err = errors.Join(err, r.Close()); err != nil || !bytes.Equal(got.Bytes(), b[:intact]) {
		t.Fatalf("before %s: %d intact bytes are left: %v", c.before, got.Len(), err)
	}

	putUpload(t, s, b, Mark{Generation: 3})
	mustHold(t, s, b)
}

// BenchmarkPutDuplicate includes the read of the stored copy, and the fsync of its mark.
func BenchmarkPutDuplicate(b *testing.B) {
	for _, size := range append(benchSizes, 16<<20) {
		b.Run(benchName(size), func(b *testing.B) {
			s, body := openBench(b), content(1, size)
			cid, m := storage.SumCID(body), Mark{}
			b.SetBytes(int64(size))
			for b.Loop() {
				m.Generation++
				if _, err := s.PutVerified(b.Context(), cid, bytes.NewReader(body), m); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
