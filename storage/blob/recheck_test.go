package blob

import (
	"bytes"
	"errors"
	"path"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage"
)

// TestQuarantineIsNeverFinal: each way of looking at a blob ends its quarantine once the file is back, and not before.
func TestQuarantineIsNeverFinal(t *testing.T) {
	t.Parallel()
	for name, look := range map[string]func(*testing.T, *Store, storage.CID){
		"scan":        func(t *testing.T, s *Store, _ storage.CID) { t.Helper(); s.RequestScans(); attach(t, s) },
		"scrub":       func(t *testing.T, s *Store, cid storage.CID) { t.Helper(); _, _ = s.Verify(t.Context(), cid) },
		"survey":      func(_ *testing.T, s *Store, cid storage.CID) { _, _ = s.CopyStatus(cid) },
		"before loss": func(t *testing.T, s *Store, cid storage.CID) { t.Helper(); s.Rediscover(t.Context(), cid, Mark{}) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				m, s, _, blobs := startWithDrives(t)
				cid, file := storage.SumCID(blobs[0]), fileOf(s, blobs[0])
				good := readFile(t, m.mem, file)
				must(t, m.mem.Remove(file))
				_, _ = readAll(s, cid)
				look(t, s, cid)
				writeFile(t, m.mem, file, good)
				flip(t, m.mem, file, 200)
				look(t, s, cid)
				if info, _, _ := s.Stat(cid); !info.Corrupt {
					t.Fatal("I2: a damaged file has left its quarantine")
				}
				writeFile(t, m.mem, file, good)
				look(t, s, cid)
				if info := mustHold(t, s, blobs[0]); info.Generation < 2 {
					t.Errorf("I13: the generation fell to %d", info.Generation)
				}
				mustHoldAll(t, s, blobs)
			})
		})
	}
}

// TestBadFileDoesNotReplaceAQuarantinedOne: the quarantined file is intact, but unreadable while a damaged one turns up.
func TestBadFileDoesNotReplaceAQuarantinedOne(t *testing.T) {
	t.Parallel()
	m, s, _, blobs := startWithDrives(t)
	b := blobsAt(s, testDrives[0], blobs)[0]
	cid, file := storage.SumCID(b), fileOf(s, b)
	other, _ := s.DriveAt(testDrives[1])
	damaged := s.drives.activeDrive(other).BlobPath(cid)
	writeFile(t, m.mem, damaged, readFile(t, m.mem, file))
	flip(t, m.mem, damaged, 200)
	m.setFault(testDrives[0], failOn(file, errorfs.OpOpen, syscall.EIO))
	_, _ = readAll(s, cid)
	s.RequestScans()
	attach(t, s)
	m.setFault(testDrives[0], nil)
	s.RequestScans()
	attach(t, s)
	mustHoldAll(t, s, blobs)
}

// TestBadFileGoesAfterTheRepair: a scan keeps a damaged file without a row for as long as its blob has no good copy.
func TestBadFileGoesAfterTheRepair(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, s, _, blobs := startWithDrives(t)
		b := blobsAt(s, testDrives[0], blobs)[0]
		cid, file := storage.SumCID(b), fileOf(s, b)
		other, _ := s.DriveAt(testDrives[1])
		damaged := s.drives.activeDrive(other).BlobPath(cid)
		flip(t, m.mem, file, 200)
		writeFile(t, m.mem, damaged, readFile(t, m.mem, file))
		_, _ = readAll(s, cid)
		s.RequestScans()
		attach(t, s)
		synctest.Wait()
		readFile(t, m.mem, damaged)

		m.mu.Lock()
		m.sizes[testDrives[1]] = 1000 * uint64(len(filesOn(m.mem, testDrives[1])))
		m.mu.Unlock()
		s.drives.activeDrive(other).MeasureUsage()
		if put(t, s, b, Mark{Generation: 2}); fileOf(s, b) != file {
			t.Fatal("the repair has used the full drive")
		}
		attach(t, s)
		mustAgreeWithFiles(t, s, m.mem)
		mustHoldAll(t, s, blobs)
	})
}

func TestFileWithoutRowIsRediscovered(t *testing.T) {
	t.Parallel()
	m, s, _, blobs := startWithDrives(t)
	file := fileOf(s, blobs[0])
	good := readFile(t, m.mem, file)
	eraseAll(t, s, blobs[:1])
	if s.Rediscover(t.Context(), storage.SumCID(blobs[0]), Mark{}) {
		t.Error("an erased blob was found")
	}
	writeFile(t, m.mem, file, good)
	if !s.Rediscover(t.Context(), storage.SumCID(blobs[0]), Mark{Generation: 7}) || mustHold(t, s, blobs[0]).Generation != 7 {
		t.Error("the file was not adopted")
	}
}

func failOn(name string, kind errorfs.OpKind, err error) func(errorfs.Op) error {
	return func(op errorfs.Op) error {
		if op.Path == name && op.Kind == kind {
			return err
		}
		return nil
	}
}

func TestUnreadablePartCostsOnlyItsBlobs(t *testing.T) {
	t.Parallel()
	for name, part := range map[string]func(file string) string{"file": path.Clean, "directory": path.Dir} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, s, _, blobs := startWithDrives(t)
			there := blobsAt(s, testDrives[0], blobs)
			bad := part(fileOf(s, there[0]))
			m.setFault(testDrives[0], func(op errorfs.Op) error {
				if strings.HasPrefix(op.Path, bad) {
					return syscall.EACCES
				}
				return nil
			})
			s.RequestScans()
			attach(t, s)
			for _, b := range there {
				affected := strings.HasPrefix(fileOf(s, b), bad)
				if _, err := readAll(s, storage.SumCID(b)); (err != nil) != affected {
					t.Errorf("reading %s: %v", fileOf(s, b), err)
				}
			}
			if st := statusAt(s, testDrives[0]); st.State != storage.DriveOK || st.Unreadable == 0 || st.UnreadableCause != bad+": permission denied" {
				t.Errorf("status: %+v", st)
			}
			if name == "directory" {
				put(t, s, there[0], Mark{}) // on the other drive
			}
			m.setFault(testDrives[0], nil)
			s.RequestScans()
			attach(t, s)
			mustHoldAll(t, s, blobs)
			if st := statusAt(s, testDrives[0]); st.Unreadable != 0 {
				t.Errorf("afterwards: %+v", st)
			}
		})
	}
}

// TestReadOnlyDriveAtAnotherPath: its replacement has taken its path.
func TestReadOnlyDriveAtAnotherPath(t *testing.T) {
	t.Parallel()
	m, s, stop, blobs := startWithDrives(t)
	there := blobsAt(s, testDrives[0], blobs)
	stop()
	m.rename(t, testDrives[0], "drive-3")
	m.setFault("drive-3", rejectWrites)
	addDrives(t, m, testDrives[0])
	s, _ = m.start(t, m.options(testDrives[0], testDrives[1], "drive-3"))
	attach(t, s)
	waitCounted(t, s)
	if st := statusAt(s, "drive-3"); st.State != storage.DriveFailed || st.Blobs != int64(len(there)) || len(s.Drives()) != 3 {
		t.Errorf("drives: %+v", s.Drives())
	}
	must(t, s.ForgetAbsentCopy(t.Context(), storage.SumCID(there[0]))) // files are found by name
	for _, b := range there {
		must(t, s.SalvageBlob(t.Context(), storage.SumCID(b)))
	}
	mustHoldAll(t, s, blobs)
}

func TestDriveWithoutInodesIsFull(t *testing.T) {
	t.Parallel()
	m, s, stop, blobs := startWithDrives(t)
	m.mu.Lock()
	m.sizes = map[string]uint64{testDrives[0]: 1 << 40, testDrives[1]: 1 << 20}
	m.mu.Unlock()
	s.ProbeDrives()
	m.setFault(testDrives[0], func(op errorfs.Op) error {
		if op.Kind == errorfs.OpCreate {
			return syscall.ENOSPC
		}
		return nil
	})
	for restarts := range 2 {
		blobs = append(blobs, content(uint64(restarts), 901))
		put(t, s, blobs[len(blobs)-1], Mark{})
		if st := statusAt(s, testDrives[0]); !st.Full() {
			t.Errorf("after %d restarts: %+v", restarts, st)
		}
		stop()
		s, stop = m.start(t, m.options(testDrives...))
	}
	attach(t, s)
	must(t, s.RemoveDrive(testDrives[0]))
	waitState(t, s, testDrives[0], storage.DriveRemoved)
	stop()
	s, _ = m.start(t, m.options(testDrives...))
	waitState(t, s, testDrives[0], storage.DriveRemoved)
	mustHoldAll(t, s, blobs)
}

func TestForcedRemovalLeavesDamagedFiles(t *testing.T) {
	t.Parallel()
	m, s, _, blobs := startWithDrives(t)
	file := fileOf(s, blobsAt(s, testDrives[0], blobs)[0])
	flip(t, m.mem, file, 200)
	must(t, s.RemoveDrive(testDrives[0]))
	waitFor(t, "a stuck removal", func() bool { return strings.Contains(statusAt(s, testDrives[0]).Reason, "--force") })
	must(t, s.ForceRemoveDrive(testDrives[0]))
	waitState(t, s, testDrives[0], storage.DriveRemoved)
	waitFor(t, "the deletion of its row", func() bool { return !s.HasAbsentCopies() })
	if left := filesOn(m.mem, testDrives[0]); len(left) != 1 || left[0] != file || s.Stats().Blobs != int64(len(blobs)-1) {
		t.Errorf("left: %q; the store has %+v", left, s.Stats())
	}
}

// TestFailingDriveIsTriedLessOften: the drive passes each test, and fails at each upload.
func TestFailingDriveIsTriedLessOften(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newMachine()
		addDrives(t, m, testDrives[0])
		s, _ := m.start(t, m.options(testDrives[0]))
		returns, b := 0, content(1, 900)
		const checks = 60
		for range checks {
			m.setFault(testDrives[0], nil)
			if attach(t, s); statusAt(s, testDrives[0]).State == storage.DriveOK {
				returns++
			}
			m.setFault(testDrives[0], rejectWrites)
			if _, err := s.Put(t.Context(), storage.SumCID(b), bytes.NewReader(b), Mark{}); err == nil || errors.Is(err, syscall.ENOSPC) {
				t.Fatalf("Put: %v", err)
			}
			time.Sleep(10 * time.Second)
		}
		m.setFault(testDrives[0], nil)
		s.ProbeDrives()
		if attach(t, s); returns > checks/6 || statusAt(s, testDrives[0]).State != storage.DriveOK {
			t.Errorf("%d returns in %d checks; after the operator's test: %+v", returns, checks, s.Drives())
		}
	})
}
