package blob

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"io"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage"
	"ringbin/storage/drive"
)

// testShard returns the name and the bytes of shard i of some content. The store does not care what they encode.
func testShard(seed uint64, i int) (storage.CID, []byte) {
	b := content(seed*10+uint64(i), 500)
	hash := sha256.Sum256(b)
	return storage.SumCID(content(seed, 2000)).Shard(storage.Scheme42, i, hash[:]), b
}

func putShards(t *testing.T, s *Store, contents uint64, indexes ...int) {
	t.Helper()
	for seed := range contents {
		for _, i := range indexes {
			name, b := testShard(seed, i)
			_, err := s.Put(t.Context(), name, bytes.NewReader(b), Mark{Generation: 2})
			must(t, err)
		}
	}
}

// mostOnOneDrive reads the shards, and returns the most siblings that one drive has.
func mostOnOneDrive(t *testing.T, s *Store, contents uint64, indexes ...int) (most int) {
	t.Helper()
	for seed := range contents {
		on := map[drive.ID]int{}
		for _, i := range indexes {
			name, want := testShard(seed, i)
			if got, err := readAll(s, name); err != nil || !bytes.Equal(got, want) {
				t.Fatalf("shard %d of content %d: %v", i, seed, err)
			}
			on[s.DriveIDOf(name)]++
			most = max(most, on[s.DriveIDOf(name)])
		}
	}
	return most
}

func startWithEmptyDrives(t *testing.T, paths ...string) (*machine, *Store, func()) {
	t.Helper()
	m := newMachine()
	addDrives(t, m, paths...)
	s, stop := m.start(t, m.options(paths...))
	attach(t, s)
	completeIndex(t, s)
	return m, s, stop
}

func TestSiblingsGoToTheDrivesWithTheFewest(t *testing.T) {
	t.Parallel()
	_, s, _ := startWithEmptyDrives(t, testDrives...)
	putShards(t, s, 20, 0, 5)
	if most := mostOnOneDrive(t, s, 20, 0, 5); most != 1 || s.SharedShards() != 0 {
		t.Errorf("a drive has %d of two siblings; %d count as shared", most, s.SharedShards())
	}
	putShards(t, s, 20, 1, 2)
	waitFor(t, "the count of shared shards", func() bool { return s.SharedShards() >= 40 })
	if most, stats := mostOnOneDrive(t, s, 20, 0, 1, 2, 5), s.Stats(); most != 2 || stats.Shards != 80 || stats.ShardBytes != 80*500 {
		t.Errorf("a drive has %d of four siblings; the store counts %+v", most, stats)
	}
}

// TestSiblingsFromOneSender sends two shards in step, as the coder does. Neither may wait for the other.
func TestSiblingsFromOneSender(t *testing.T) {
	t.Parallel()
	_, s, _ := startWithEmptyDrives(t, testDrives...)
	for seed := range uint64(20) {
		var wg sync.WaitGroup
		var rest []func()
		for i := range 2 {
			name, b := testShard(seed, i)
			body, w := io.Pipe()
			wg.Go(func() {
				if _, err := s.Put(t.Context(), name, body, Mark{}); err != nil {
					t.Error(err)
				}
			})
			_, _ = w.Write(b[:100]) // a failure fails the Put
			rest = append(rest, func() { _, _ = w.Write(b[100:]); _ = w.Close() })
		}
		rest[1]()
		rest[0]()
		wg.Wait()
	}
	if most := mostOnOneDrive(t, s, 20, 0, 1); most != 1 {
		t.Errorf("a drive has %d siblings", most)
	}
}

// startWithFullDrive returns a store whose second drive is full, and a function that frees it without telling the store.
func startWithFullDrive(t *testing.T) (s *Store, makeRoom func()) {
	t.Helper()
	m, s, _ := startWithEmptyDrives(t, testDrives...)
	resize := func(size uint64) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.sizes[testDrives[1]] = size
	}
	resize(1)
	s.drives.activeDrivesMatching(anySlot)[1].MeasureUsage()
	return s, func() { resize(1 << 40) }
}

func crowdAndMakeRoom(t *testing.T) *Store {
	t.Helper()
	s, makeRoom := startWithFullDrive(t)
	putShards(t, s, 20, 0, 1)
	synctest.Wait()
	if s.SharedShards() < 20 {
		t.Errorf("%d shards count as shared", s.SharedShards())
	}
	makeRoom()
	return s
}

// beginShard lets the store choose a drive for a shard, and returns a function that stores it.
func beginShard(t *testing.T, s *Store, seed uint64, i int) (finish func()) {
	t.Helper()
	name, b := testShard(seed, i)
	body, w := io.Pipe()
	done := make(chan error)
	go func() {
		_, err := s.Put(t.Context(), name, body, Mark{Generation: 2})
		done <- err
	}()
	_, _ = w.Write(b[:100]) // a failure fails the Put
	synctest.Wait()
	return func() {
		_, _ = w.Write(b[100:])
		_ = w.Close()
		must(t, <-done)
	}
}

// TestLateSiblingsAreSeparated stores a shard on the drive of its sibling at a moment when maintenance cannot see it.
func TestLateSiblingsAreSeparated(t *testing.T) {
	t.Parallel()
	for name, crowd := range map[string]func(t *testing.T, s *Store, makeRoom func()){
		"the first to get its drive is stored last": func(t *testing.T, s *Store, makeRoom func()) {
			t.Helper()
			finish := beginShard(t, s, 0, 0)
			putShards(t, s, 1, 1)
			makeRoom()
			s.ProbeDrives()
			synctest.Wait()
			finish()
			putShards(t, s, 2, 0, 1)
		},
		"it is stored during a pass": func(t *testing.T, s *Store, makeRoom func()) {
			t.Helper()
			putShards(t, s, 1, 0, 1)
			putShards(t, s, 2, 0)
			finish := beginShard(t, s, 1, 1)
			moved, _ := testShard(0, 1)
			resume := s.locks.lock(moved)
			makeRoom()
			s.ProbeDrives()
			synctest.Wait()
			finish()
			resume()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s, makeRoom := startWithFullDrive(t)
				crowd(t, s, makeRoom)
				time.Sleep(2 * maintenanceBusyRetry)
				if most := mostOnOneDrive(t, s, 2, 0, 1); most != 1 || s.SharedShards() != 0 {
					t.Errorf("a drive has %d siblings; %d shards count as shared", most, s.SharedShards())
				}
			})
		})
	}
}

func TestSiblingsAreSeparated(t *testing.T) {
	t.Parallel()
	for name, crowd := range map[string]func(t *testing.T) *Store{
		"when a drive is added": func(t *testing.T) *Store {
			t.Helper()
			m, s, stop := startWithEmptyDrives(t, testDrives[0])
			putShards(t, s, 20, 0, 1)
			stop()
			addDrives(t, m, testDrives[1])
			s, _ = m.start(t, m.options(testDrives...))
			attach(t, s)
			return s
		},
		"when they leave the data directory": func(t *testing.T) *Store {
			t.Helper()
			m, s, stop := startWithEmptyDrives(t)
			putShards(t, s, 20, 0, 1)
			stop()
			addDrives(t, m, testDrives...)
			s, _ = m.start(t, m.options(testDrives...))
			attach(t, s)
			return s
		},
		"when their drive is removed": func(t *testing.T) *Store {
			t.Helper()
			_, s, _ := startWithEmptyDrives(t, "drive-1", "drive-2", "drive-3")
			putShards(t, s, 20, 0, 1)
			must(t, s.RemoveDrive("drive-2"))
			waitState(t, s, "drive-2", storage.DriveRemoved)
			return s
		},
		"when a full drive gets room": func(t *testing.T) *Store {
			t.Helper()
			s := crowdAndMakeRoom(t)
			s.drives.activeDrivesMatching(anySlot)[1].MeasureUsage()
			time.Sleep(separationRetry)
			return s
		},
		"as soon as a probe finds the room": func(t *testing.T) *Store {
			t.Helper()
			s := crowdAndMakeRoom(t)
			s.ProbeDrives()
			return s
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := crowd(t)
				synctest.Wait()
				if most := mostOnOneDrive(t, s, 20, 0, 1); most != 1 || s.SharedShards() != 0 || s.Stats().Shards != 40 {
					t.Errorf("a drive has %d siblings; %d of %d shards count as shared", most, s.SharedShards(), s.Stats().Shards)
				}
			})
		})
	}
}

func TestErasedShardsShareNoDrive(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, _ := startWithFullDrive(t)
		putShards(t, s, 5, 0, 1)
		time.Sleep(2 * maintenanceBusyRetry)
		for seed := range uint64(5) {
			if synctest.Wait(); s.SharedShards() == 0 {
				t.Fatalf("no shard counts as shared after %d erasures", seed)
			}
			shard, _ := testShard(seed, 1)
			_, err := s.Erase(shard, 1<<40)
			must(t, err)
		}
		if time.Sleep(2 * recountPause); s.SharedShards() != 0 {
			t.Errorf("%d shards still count as shared", s.SharedShards())
		}
	})
}

// TestCIDWithTheKeyOfAShard checks that no operation on a valid, huge CID reaches the shard that has the same key.
func TestCIDWithTheKeyOfAShard(t *testing.T) {
	t.Parallel()
	_, s, _ := startWithEmptyDrives(t, testDrives...)
	putShards(t, s, 1, 0)
	shard, b := testShard(0, 0)
	alias, err := storage.ParseCID(base64.RawURLEncoding.EncodeToString(shard.AppendKey(nil)))
	must(t, err)
	_, putErr := s.Put(t.Context(), alias, bytes.NewReader(b), Mark{})
	_, readErr := readAll(s, alias)
	_, confirmed, _ := s.Confirm(alias, Mark{Generation: 9})
	erased, _ := s.Erase(alias, 100)
	if storage.KindOf(putErr) != storage.KindFull || storage.KindOf(readErr) != storage.KindNotFound || confirmed || erased {
		t.Errorf("put: %v; read: %v; confirmed: %t; erased: %t", putErr, readErr, confirmed, erased)
	}
	if list, err := s.List(nil, 10); err != nil || !slices.Equal(list, []storage.BlobInfo{{CID: shard, Generation: 2}}) {
		t.Errorf("the store has %+v: %v", list, err)
	}
}

func TestScanMissesNoShardBesideItsSibling(t *testing.T) {
	t.Parallel()
	m, s, _ := startWithEmptyDrives(t, testDrives[0])
	putShards(t, s, 1, 0, 1)
	gone, _ := testShard(0, 1)
	must(t, m.mem.Remove(s.drives.activeDrive(s.DriveIDOf(gone)).BlobPath(gone)))
	s.RequestScans()
	must(t, s.IndexDriveFiles(t.Context(), Mark{}))
	if info, held, err := s.Stat(gone); err != nil || held && !info.Corrupt {
		t.Errorf("the shard still counts as good: %+v, %v", info, err)
	}
}

func TestShardsMovePastABlobThatDoesNotFit(t *testing.T) {
	t.Parallel()
	m, s, stop := startWithEmptyDrives(t)
	put(t, s, content(1, 5000), Mark{})
	putShards(t, s, 1, 0)
	stop()
	addDrives(t, m, testDrives[0])
	m.sizes[testDrives[0]] = 2000
	m.setFault(testDrives[0], func(op errorfs.Op) error { // as on another volume
		if op.Kind == errorfs.OpLink {
			return syscall.EXDEV
		}
		return nil
	})
	s, _ = m.start(t, m.options(testDrives[0]))
	attach(t, s)
	waitFor(t, "the shard on the drive", func() bool { return statusAt(s, testDrives[0]).Bytes >= 500 && s.StatsOfDrive(inDatabase).Shards == 0 })
}

func TestSampleNoticesAnEmptiedDrive(t *testing.T) {
	t.Parallel()
	m, s, _, _ := startWithDrives(t)
	putShards(t, s, 2*samplePerDriveMax, 0, 1)
	if !s.SampleShards() || s.HasUnscannedDrives() {
		t.Fatal("intact drives fail the sample")
	}
	for _, name := range filesOn(m.mem, testDrives[0]) {
		must(t, m.mem.Remove(name))
	}
	for range 4 { // more than it takes to sample all shards
		if s.SampleShards() || !s.HasUnscannedDrives() {
			t.Fatal("an emptied drive passes the sample before its scan")
		}
	}
	must(t, s.IndexDriveFiles(t.Context(), Mark{Generation: 2}))
	if !s.SampleShards() {
		t.Error("shards that are known to be missing fail the sample")
	}
}
