package blob

import (
	"bytes"
	"io"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

// mediumBlobs have one chunk and several, and the sizes at both limits.
func mediumBlobs() (all [][]byte) {
	for i, size := range []int{100, 101, 250, 330, 331, 399} {
		all = append(all, content(uint64(i), size))
	}
	return all
}

// startMoving opens a store that moves medium blobs to its only drive.
func startMoving(t *testing.T, m *machine, o Options) (*Store, func()) {
	t.Helper()
	s, stop := m.start(t, o)
	attach(t, s)
	completeIndex(t, s)
	s.MoveMediumBlobs(true)
	return s, stop
}

func newMachineWithDrive(t *testing.T) (*machine, Options) {
	t.Helper()
	m := newMachine()
	addDrives(t, m, testDrives[0])
	return m, m.options(testDrives[0])
}

func putUpload(t *testing.T, s *Store, b []byte, m Mark) {
	t.Helper()
	_, err := s.PutVerified(t.Context(), storage.SumCID(b), bytes.NewReader(b), m)
	must(t, err)
}

func waitMoved(t *testing.T, s *Store) {
	t.Helper()
	waitFor(t, "the move of the medium blobs", func() bool { return s.IndexStatus().MediumBytes == 0 })
}

func TestMediumBlobsMoveToDrives(t *testing.T) {
	t.Parallel()
	m, o := newMachineWithDrive(t)
	s, stop := m.start(t, o)
	blobs := append(mediumBlobs(), content(9, 99))
	for _, b := range blobs[1:] {
		put(t, s, b, Mark{Generation: 7, Time: 8})
	}
	r, err := s.Open(t.Context(), storage.SumCID(blobs[5]), 0, -1)
	must(t, err)
	attach(t, s)
	completeIndex(t, s)
	if n := statusAt(s, testDrives[0]).Blobs; n != 0 {
		t.Fatalf("%d blobs have moved unasked", n)
	}

	s.MoveMediumBlobs(true)
	waitMoved(t, s)
	put(t, s, blobs[0], Mark{Generation: 7, Time: 8})
	waitMoved(t, s)
	if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, blobs[5]) {
		t.Errorf("a reader from before the move: %v", err)
	}
	must(t, r.Close())
	stop()

	s, _ = m.start(t, o) // the setting is not needed to read them
	mustHoldAll(t, s, blobs)
	mustAgreeWithFiles(t, s, m.mem)
	if n := statusAt(s, testDrives[0]).Blobs; n != 6 {
		t.Errorf("%d blobs are on the drive", n)
	}
	for _, b := range blobs {
		cid := storage.SumCID(b)
		if info := mustHold(t, s, b); info.Generation != 7 || info.Time != 8 {
			t.Errorf("after the move: %+v", info)
		}
		if good, err := s.Verify(t.Context(), cid); !good {
			t.Errorf("Verify: %v", err)
		}
		if erased, err := s.Erase(cid, 8); !erased {
			t.Errorf("Erase: %v", err)
		}
	}
	mustBeEmpty(t, s)
	mustAgreeWithFiles(t, s, m.mem)
}

func TestMediumUploadsNeedNoDrive(t *testing.T) {
	t.Parallel()
	m, o := newMachineWithDrive(t)
	s, _ := startMoving(t, m, o)
	blobs := mediumBlobs()
	for _, b := range blobs[:3] {
		putUpload(t, s, b, Mark{Generation: 7})
	}
	waitMoved(t, s)

	shelf := m.unmount(t, testDrives[0])
	putUpload(t, s, blobs[0], Mark{Generation: 2})
	for _, b := range blobs[3:] {
		putUpload(t, s, b, Mark{Generation: 2})
	}
	if info := mustHold(t, s, blobs[0]); info.Generation != 7 {
		t.Errorf("the generation of earlier receipts has fallen to %d", info.Generation)
	}
	if _, err := s.Put(t.Context(), storage.SumCID(blobs[1]), bytes.NewReader(blobs[1]), Mark{}); storage.KindOf(err) != storage.KindUnavailable {
		t.Errorf("repair may fill the data directory with the blobs of a drive: %v", err)
	}

	m.mount(t, shelf, testDrives[0])
	s.ProbeDrives()
	attach(t, s)
	waitMoved(t, s)
	mustHoldAll(t, s, blobs)
	mustAgreeWithFiles(t, s, m.mem)
}

func TestMediumBlobsWaitForRoom(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, o := newMachineWithDrive(t)
		m.sizes[testDrives[0]] = 1000
		s, _ := startMoving(t, m, o)
		blobs := mediumBlobs()
		for _, b := range blobs {
			putUpload(t, s, b, Mark{Generation: 1})
			synctest.Wait()
		}
		mustHoldAll(t, s, blobs)

		before := m.ops.Load()
		time.Sleep(time.Hour)
		if n := statusAt(s, testDrives[0]).Blobs; n != 1 || m.ops.Load() != before {
			t.Errorf("the full drive has %d blobs, and was accessed %d times", n, m.ops.Load()-before)
		}

		_, err := s.Erase(storage.SumCID(blobs[0]), 2)
		must(t, err)
		time.Sleep(2 * sweepRetry)
		if statusAt(s, testDrives[0]).Blobs == 0 {
			t.Error("the drive's new room is not used")
		}
	})
}

func TestMediumUploadsFollowThePaceOfTheDrive(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, o := newMachineWithDrive(t)
		o.mediumBacklog = 500
		s, _ := startMoving(t, m, o)
		spunUp := make(chan struct{})
		m.setFault(testDrives[0], func(op errorfs.Op) error {
			if op.Kind == errorfs.OpCreate {
				<-spunUp
			}
			return nil
		})

		var took []time.Duration
		for i := range 3 {
			began := time.Now()
			putUpload(t, s, content(uint64(i), 300), Mark{Generation: 1})
			took = append(took, time.Since(began))
		}
		if want := []time.Duration{0, 0, backlogWaitMax}; !slices.Equal(took, want) {
			t.Errorf("the uploads took %v, want %v", took, want)
		}
		close(spunUp)
		waitMoved(t, s)
	})
}

func TestMediumBlobNeedsItsFile(t *testing.T) {
	t.Parallel()
	m, o := newMachineWithDrive(t)
	s, _ := startMoving(t, m, o)
	b := content(1, 330)
	putUpload(t, s, b, Mark{Generation: 1})
	waitMoved(t, s)

	must(t, m.mem.Remove(fileOf(s, b)))
	must(t, s.PutAll(t.Context(), prove(t, b), Mark{Generation: 2})[0].Err)
	waitMoved(t, s)
	mustHoldAll(t, s, [][]byte{b})
}

func TestMediumBlobsOutliveTheDatabaseAndTheDrive(t *testing.T) {
	t.Parallel()
	m, o := newMachineWithDrive(t)
	s, stop := startMoving(t, m, o)
	blobs := mediumBlobs()
	for _, b := range blobs {
		putUpload(t, s, b, Mark{Generation: 1})
	}
	waitMoved(t, s)
	stop()

	must(t, m.mem.RemoveAll(testDir))
	s, _ = startMoving(t, m, o)
	mustHoldAll(t, s, blobs)

	must(t, s.RemoveDrive(testDrives[0]))
	waitState(t, s, testDrives[0], storage.DriveRemoved)
	mustHoldAll(t, s, blobs)
	if files := filesOn(m.mem, testDrives[0]); len(files) > 0 {
		t.Errorf("the removed drive has %q", files)
	}
}

// Readers, writers and erasures race with the mover.
func TestMediumBlobsUnderLoad(t *testing.T) {
	t.Parallel()
	m, o := newMachineWithDrive(t)
	s, _ := startMoving(t, m, o)

	var wg sync.WaitGroup
	for _, b := range mediumBlobs() {
		wg.Go(func() {
			cid := storage.SumCID(b)
			for round := range 60 {
				_, err := s.Put(t.Context(), cid, bytes.NewReader(b), Mark{Generation: 1})
				for i := 0; i < round%8 && err == nil; i++ {
					_, err = readAll(s, cid)
				}
				if erased, _ := s.Erase(cid, 2); err != nil || !erased {
					t.Errorf("erased: %t, %v", erased, err)
					return
				}
			}
		})
	}
	wg.Wait()
	mustAgreeWithFiles(t, s, m.mem)
	mustBeEmpty(t, s)
}

// TestPowerLossWithMediumBlobs is TestPowerLossAtEveryWrite for a store that had its drives before it moved medium blobs.
func TestPowerLossWithMediumBlobs(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := newCrasher(t)
	c.percents, c.movesMedium = nil, true
	addDrives(t, c.disk, testDrives[0])
	c.drives = testDrives[:1]
	_, medium, _ := crashBlobs()

	s := c.open()
	attach(t, s)
	completeIndex(t, s)
	c.put(s, medium[0], 1)
	c.flush(s)
	c.confirm(s, medium[0], 2)
	c.put(s, medium[1], 1)
	c.close(s)

	s = c.open()
	c.mu.Lock()
	c.percents = []int{0, 25, 50, 50, 75, 100}
	c.mu.Unlock()
	s.MoveMediumBlobs(true)
	waitCounted(t, s)
	waitMoved(t, s)
	for generation := range uint64(6) {
		b := medium[generation%2]
		c.erase(s, b)
		c.put(s, b, 3+generation)
		waitMoved(t, s)
		c.confirm(s, b, 4+generation)
	}
	must(t, s.RemoveDrive(testDrives[0]))
	waitState(t, s, testDrives[0], storage.DriveRemoved)
	c.close(s)
	c.checkCrashes()
}
