package blob

import (
	"bytes"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"ringbin/storage"
)

// moveCase is one way in which a blob's copy leaves its place.
type moveCase struct {
	drives []string
	// prepare stores the blob and returns the function that starts its move.
	prepare func(t *testing.T, s *Store, b []byte) (start func() error)
	corrupt bool // the blob cannot be read before the move
}

func prepareFirstDrive(t *testing.T, s *Store, b []byte) func() error {
	t.Helper()
	put(t, s, b, Mark{})
	return func() error {
		err := s.EnableIndex()
		s.AttachAndRefreshDrives(t.Context(), testMembership)
		return err
	}
}

func prepareRemoval(t *testing.T, s *Store, b []byte) func() error {
	t.Helper()
	attach(t, s)
	path := s.drives.activeDrive(s.DriveIDOf(put(t, s, b, Mark{}))).Path()
	return func() error { return s.RemoveDrive(path) }
}

func prepareReplacement(t *testing.T, s *Store, b []byte) func() error {
	t.Helper()
	cid := put(t, s, b, Mark{})
	_ = s.quarantineCorrupt(cid, errBadCRC) // returns the cause
	return func() error {
		_, err := s.Put(t.Context(), cid, bytes.NewReader(b), Mark{})
		return err
	}
}

// blobReaders report whether they find the only blob of a store.
var blobReaders = map[string]func(s *Store, cid storage.CID) (bool, error){
	"List": func(s *Store, _ storage.CID) (bool, error) {
		infos, err := s.List(nil, 10)
		return len(infos) == 1, err
	},
	"ListAbsentCopies": func(s *Store, _ storage.CID) (bool, error) {
		infos, err := s.ListAbsentCopies(nil, 10)
		return len(infos) == 0, err
	},
	"HasAbsentCopies": func(s *Store, _ storage.CID) (bool, error) { return !s.HasAbsentCopies(), nil },
	"Stats":           func(s *Store, _ storage.CID) (bool, error) { return s.Stats().Blobs == 1, nil },
	"Stat": func(s *Store, cid storage.CID) (bool, error) {
		_, ok, err := s.Stat(cid)
		return ok, err
	},
	"CopyStatus": func(s *Store, cid storage.CID) (bool, error) {
		status, err := s.CopyStatus(cid)
		return status != storage.CopyMissing, err
	},
	"Open": func(s *Store, cid storage.CID) (bool, error) {
		b, err := readAll(s, cid)
		return storage.SumCID(b) == cid, err
	},
}

// TestReadersFindMovingBlob: a reader finds a blob, between whichever two of its reads the blob moves.
func TestReadersFindMovingBlob(t *testing.T) {
	t.Parallel()
	for moveName, move := range map[string]moveCase{
		"database to drive":    {drives: testDrives[:1], prepare: prepareFirstDrive},
		"drive to drive":       {drives: testDrives, prepare: prepareRemoval},
		"drive to database":    {drives: testDrives[:1], prepare: prepareRemoval},
		"corrupt to new table": {prepare: prepareReplacement, corrupt: true},
	} {
		for readerName, read := range blobReaders {
			if move.corrupt && readerName == "Open" {
				continue
			}
			t.Run(moveName+"/"+readerName, func(t *testing.T) {
				t.Parallel()
				for step, paused := int64(1), true; paused; step++ {
					synctest.Test(t, func(t *testing.T) { paused = moveDuringRead(t, move, read, step) })
				}
			})
		}
	}
}

// moveDuringRead pauses a reader at one of its steps, until the move has finished or waits for the reader. It
// returns false if the reader has fewer steps.
func moveDuringRead(t *testing.T, move moveCase, read func(*Store, storage.CID) (bool, error), step int64) (paused bool) {
	t.Helper()
	m := newMachine()
	addDrives(t, m, move.drives...)
	o := m.options(move.drives...)
	var stepsLeft atomic.Int64
	resume := make(chan struct{})
	o.betweenReads = func() {
		if stepsLeft.Add(-1) == 0 {
			<-resume
		}
	}
	s, stop := m.start(t, o)
	defer stop()
	waitCounted(t, s)
	b := content(1, 900)
	cid := storage.SumCID(b)
	start := move.prepare(t, s, b)
	synctest.Wait()
	from := s.DriveIDOf(cid)

	var wg sync.WaitGroup
	var readErr, moveErr error
	stepsLeft.Store(step)
	wg.Go(func() {
		if found, err := read(s, cid); !found || err != nil {
			readErr = errors.Join(fmt.Errorf("the reader misses a blob that moves at its step %d", step), err)
		}
	})
	synctest.Wait()
	paused = stepsLeft.Swap(0) == 0
	wg.Go(func() { moveErr = start() })
	synctest.Wait()
	close(resume)
	wg.Wait()
	must(t, errors.Join(readErr, moveErr))

	synctest.Wait()
	if !move.corrupt && s.DriveIDOf(cid) == from {
		t.Error("the blob has not moved")
	}
	mustHoldAll(t, s, [][]byte{b})
	return paused
}
