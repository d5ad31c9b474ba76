package blob

import (
	"encoding/json"
	"errors"
	"math/rand/v2"
	"path"
	"slices"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/storage/durable"
	"ringbin/testcluster/testenv"
)

// removeStamps makes drives and data directories look as version 1.1.0 left them.
func removeStamps(t *testing.T, fs vfs.FS, drives []string, dataDirs ...string) {
	t.Helper()
	for _, p := range drives {
		marker, err := drive.ReadMarker(fs, p)
		must(t, err)
		marker.Stamp, marker.DataDir = drive.Stamp{}, ""
		b, err := json.Marshal(marker)
		must(t, err)
		must(t, durable.WriteFile(fs, path.Join(p, drive.MarkerFile), b))
	}
	for _, dir := range dataDirs {
		must(t, fs.Remove(path.Join(dir, drive.StampsFile)))
		must(t, durable.SyncDir(fs, dir))
	}
}

// copyAndWriteOn copies the data directory to "copy", and then stores n more blobs on the first drive. If `running`
// is true, the copy looks like a snapshot of a running store. Afterwards nothing has a stamp.
func copyAndWriteOn(t *testing.T, running bool, n int) (m *machine, older, newer [][]byte) {
	t.Helper()
	m, s, stop, older := startWithDrives(t)
	if running {
		s.RequestScans() // then Close records what a crash leaves
	}
	stop()
	m.copyTree(t, "data", "copy")
	s, stop = m.start(t, m.options(testDrives[0]))
	attach(t, s)
	for i := range n {
		newer = append(newer, content(uint64(i), 901))
		put(t, s, newer[i], Mark{})
	}
	stop()
	removeStamps(t, m.mem, testDrives, "data", "copy")
	return m, older, newer
}

func TestUpgradeNeedsNoAction(t *testing.T) {
	t.Parallel()
	m, older, newer := copyAndWriteOn(t, false, 2)
	s, _ := m.start(t, m.options(testDrives...))
	attach(t, s)
	mustBeUnprotected(t, s)
	for _, p := range testDrives {
		if marker, err := drive.ReadMarker(m.mem, p); err != nil || marker.Stamp == (drive.Stamp{}) {
			t.Errorf("the marker: %+v, %v", marker, err)
		}
	}
	if eraseAll(t, s, slices.Concat(older, newer)); countFiles(m) > 0 {
		t.Errorf("%d files are left", countFiles(m))
	}
}

// TestUpgradeAfterCrash: a few files without rows need no action. They stay, because the data directory may be a snapshot.
func TestUpgradeAfterCrash(t *testing.T) {
	t.Parallel()
	m, older, newer := copyAndWriteOn(t, true, crashLeftoversMax)
	for range 2 {
		s, stop := m.startCopy(t, testDrives...)
		mustBeUnprotected(t, s)
		if eraseAll(t, s, slices.Concat(older, newer)); countFiles(m) != len(newer) {
			t.Fatalf("%d files are left, want %d", countFiles(m), len(newer))
		}
		stop()
	}
}

// TestKeptFilesCanBeReclaimed: a file that a crash may explain does not count as erased until the operator gives it up.
func TestKeptFilesCanBeReclaimed(t *testing.T) {
	t.Parallel()
	m, older, newer := copyAndWriteOn(t, true, 1)
	s, _ := m.startCopy(t, testDrives...)
	eraseAll(t, s, older)
	erased, err := s.EraseIf(t.Context(), storage.SumCID(newer[0]), func(storage.BlobInfo) (bool, error) { return true, nil })
	if err != nil || erased || countFiles(m) != 1 {
		t.Fatalf("erased: %v, %v; %d files are left", erased, err, countFiles(m))
	}
	if listed := s.partlyIndexedDrives(); len(listed) != 1 || s.KeepsFilesFor(listed[0].Path()) == "" || s.KeepsFilesFor(testDrives[1]) != "" {
		t.Fatalf("%d drives are searched for files without a row", len(listed))
	}
	must(t, s.EndProtection(testDrives[0]))
	attach(t, s)
	if eraseAll(t, s, newer); countFiles(m) != 0 || s.KeepsFilesFor(testDrives[0]) != "" {
		t.Errorf("%d files are left after reclaiming", countFiles(m))
	}
}

// TestUpgradeTrialOnACopy: the trial erases nothing on any drive, and the original needs no takeover afterwards.
func TestUpgradeTrialOnACopy(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		running       bool
		newer         int
		unlistedFirst bool
	}{
		"of a stopped node":        {newer: 1},
		"of a running node":        {running: true, newer: crashLeftoversMax + 1},
		"first without the drives": {running: true, newer: crashLeftoversMax + 1, unlistedFirst: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, older, newer := copyAndWriteOn(t, tt.running, tt.newer)
			all := slices.Concat(older, newer)
			if tt.unlistedFirst { // its scan gives all files a row
				_, stop := m.startCopy(t)
				stop()
			}
			for range 2 {
				s, stop := m.startCopy(t, testDrives...)
				if eraseAll(t, s, all); countFiles(m) != len(all) || statusAt(s, testDrives[1]).ProtectedFor == "" {
					t.Fatalf("%d of %d files are left: %+v", countFiles(m), len(all), s.Drives())
				}
				stop()
			}
			s, stop := m.start(t, m.options(testDrives...))
			attach(t, s)
			mustBeUnprotected(t, s)
			mustHoldAll(t, s, all)
			stop()
			if s, _ = m.startCopy(t, testDrives...); statusAt(s, testDrives[0]).State.InService() {
				t.Errorf("the trial after the upgrade: %+v", s.Drives())
			}
		})
	}
}

// TestUpgradeTrialThatWrites: the original serves everything and protects the trial's file, until it is reclaimed.
func TestUpgradeTrialThatWrites(t *testing.T) {
	t.Parallel()
	m, older, newer := copyAndWriteOn(t, false, 1)
	all, ofTrial := slices.Concat(older, newer), [][]byte{content(99, 902)}
	s, stop := m.startCopy(t, testDrives...)
	put(t, s, ofTrial[0], Mark{})
	stop()
	s, _ = m.start(t, m.options(testDrives...))
	s.RequestScans()
	attach(t, s)
	eraseAll(t, s, ofTrial)
	if mustHoldAll(t, s, all); countFiles(m) != len(all)+1 {
		t.Fatalf("the trial's blob was erased without a confirmation: %+v", s.Drives())
	}
	for _, p := range testDrives {
		must(t, s.EndProtection(p))
	}
	attach(t, s)
	if eraseAll(t, s, ofTrial); countFiles(m) != len(all) {
		t.Errorf("%d files, want %d", countFiles(m), len(all))
	}
}

// TestPowerLossBeforeTheFirstStamp cuts the power before each write of a trial's start. The next start still erases
// no file of the original.
func TestPowerLossBeforeTheFirstStamp(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, running := range []bool{false, true} {
		disk, rng := newCrashDisk(), rand.New(rand.NewPCG(7, 8))
		addDrives(t, disk, testDrives[0])
		open := func(fs vfs.FS, dataDir string) *Store {
			o := testOptions(fs)
			o.Node, o.Drives, o.DataDir = testNode, testDrives[:1], dataDir
			s, err := Open(path.Join(dataDir, "blobs"), o)
			must(t, err)
			attach(t, s)
			return s
		}
		s := open(disk, "data")
		if running {
			s.RequestScans()
		}
		must(t, s.Close())
		_, err := vfs.Clone(disk, disk, "data", "copy", vfs.CloneSync)
		must(t, errors.Join(err, durable.SyncDir(disk, "")))
		s = open(disk, "data")
		newer := [][]byte{content(1, 900)}
		put(t, s, newer[0], Mark{})
		must(t, s.Close())
		removeStamps(t, disk, testDrives[:1], "copy")
		var mu sync.Mutex // protects crashes and rng
		var crashes []*crashDisk
		must(t, open(errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
			mu.Lock()
			defer mu.Unlock()
			if isWrite(op) && len(path.Base(op.Path)) > 2 { // not the syncs of the scan
				crashes = append(crashes, disk.losePower(50, rng))
			}
			return nil
		})), "copy").Close())
		for i, crash := range crashes {
			s := open(crash, "copy")
			s.RequestScans()
			attach(t, s)
			adopted := s.DriveIDOf(storage.SumCID(newer[0])) != inDatabase // the counters may still be loading
			if eraseAll(t, s, newer); !adopted || len(filesOn(crash, testDrives[0])) != 1 {
				t.Errorf("running: %t, power loss %d: adopted: %t, and these files are left: %q; %+v", running, i, adopted, filesOn(crash, testDrives[0]), s.Drives())
			}
			must(t, s.Close())
		}
	}
}
