package blob

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/storage/pebbledb"
	"ringbin/testcluster/testenv"
)

// places are the drives of the tests of groups, by the name of the subtest.
var places = map[string][]string{"database": nil, "drive": testDrives[:1]}

func isStaged(file string) bool { return path.Base(path.Dir(file)) == storeStagingDir }

func isSync(op errorfs.Op) bool {
	return op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData
}

func largeBlobs(n int) (blobs [][]byte) {
	for i := range uint64(n) {
		blobs = append(blobs, content(100+i, 500))
	}
	return blobs
}

// inOneGroup runs `write` for all blobs concurrently, and lets their tables commit only when all are waiting. It needs
// virtual time, and a store with at most one drive.
func inOneGroup(s *Store, blobs [][]byte, write func(i int, b []byte)) {
	var d *drive.Drive
	if drives := s.drives.activeDrivesMatching(anySlot); len(drives) > 0 {
		d = drives[0]
	}
	_, leave := s.commitGroups.gateOf(d).Join(nil)

	var wg sync.WaitGroup
	for i, b := range blobs {
		wg.Go(func() { write(i, b) })
	}
	synctest.Wait()
	leave()
	wg.Wait()
}

// openWatched opens an indexed store on a disk that passes each operation to `watch` once the store is idle.
func openWatched(t *testing.T, disk vfs.FS, drives []string, watch func(errorfs.Op) error) *Store {
	t.Helper()
	var isIdle atomic.Bool
	o := testOptions(errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if !isIdle.Load() {
			return nil
		}
		return watch(op)
	})))
	o.Node, o.Drives = testNode, drives
	addDrives(t, disk, drives...)
	s := openTest(t, o)
	attach(t, s)
	synctest.Wait()
	isIdle.Store(true)
	return s
}

// TestGroupSharesItsSyncs: a group needs one sync of the WAL, the directory and the manifest, whatever its size.
func TestGroupSharesItsSyncs(t *testing.T) {
	t.Parallel()
	for tables, groups := range map[int]int{1: 1, 5: 1, groupTablesMax + 3: 2} {
		synctest.Test(t, func(t *testing.T) {
			var mu sync.Mutex // protects syncs
			syncs := map[string]int{}
			s := openWatched(t, vfs.NewMem(), nil, func(op errorfs.Op) error {
				mu.Lock()
				defer mu.Unlock()
				if isSync(op) {
					syncs[strings.Trim(path.Base(op.Path), "-.0123456789")]++
				}
				return nil
			})

			blobs := largeBlobs(tables)
			inOneGroup(s, blobs, func(_ int, b []byte) { put(t, s, b, Mark{Generation: 1}) })
			mustHoldAll(t, s, blobs)

			mu.Lock()
			defer mu.Unlock()
			if want := map[string]int{"sst": tables, "log": groups, "db": groups, "MANIFEST": groups}; !maps.Equal(syncs, want) {
				t.Errorf("syncs are %v, want %v", syncs, want)
			}
		})
	}
}

// TestSlowSyncOfAHugeTableDelaysNoOther: such a table is synced before it joins a group.
func TestSlowSyncOfAHugeTableDelaysNoOther(t *testing.T) {
	t.Parallel()
	for name, drives := range places {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var isHeld atomic.Bool
				release := make(chan struct{})
				s := openWatched(t, vfs.NewMem(), drives, func(op errorfs.Op) error {
					if isSync(op) && isStaged(op.Path) && !isHeld.Swap(true) {
						<-release
					}
					return nil
				})

				var wg sync.WaitGroup
				huge := content(1, sharedSyncChunksMax*int(testLayout.chunk)+1)
				wg.Go(func() { put(t, s, huge, Mark{Generation: 1}) })
				synctest.Wait()
				put(t, s, content(2, 500), Mark{Generation: 1})
				close(release)
				wg.Wait()
			})
		})
	}
}

// TestFailedSyncInAGroup: the table whose sync fails is neither synced again nor stored, and the others are durable.
func TestFailedSyncInAGroup(t *testing.T) {
	t.Parallel()
	for name, drives := range places {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { failOneSyncInAGroup(t, drives) })
		})
	}
}

func failOneSyncInAGroup(t *testing.T, drives []string) {
	t.Helper()
	disk := newCrashDisk()
	var syncs atomic.Int64
	s := openWatched(t, disk, drives, func(op errorfs.Op) error {
		if isSync(op) && isStaged(op.Path) && syncs.Add(1) == 2 {
			return syscall.ENOSPC // any other error takes a drive out of service
		}
		return nil
	})

	blobs := largeBlobs(4)
	errs := putGroup(t, s, blobs)
	if !errors.Is(errors.Join(errs...), syscall.ENOSPC) {
		t.Fatalf("a blob is acknowledged although its sync failed: %v", errs)
	}
	if syncs.Load() != int64(len(blobs)) {
		t.Errorf("%d syncs of %d tables", syncs.Load(), len(blobs))
	}

	o := testOptions(disk.losePower(0, nil))
	o.Node, o.Drives = testNode, drives
	crashed := openTest(t, o)
	attach(t, crashed)
	for i, b := range blobs {
		if errs[i] == nil {
			mustHold(t, crashed, b)
		}
	}
	for _, store := range []*Store{s, crashed} {
		if infos, err := store.List(nil, 100); err != nil || len(infos) != len(blobs)-1 {
			t.Errorf("%d blobs are stored after %v: %v", len(infos), errs, err)
		}
	}
}

// TestReplacementSurvivesPowerLoss: the table that replaces a corrupt one joins no group, but is synced as well.
func TestReplacementSurvivesPowerLoss(t *testing.T) {
	t.Parallel()
	disk := newCrashDisk()
	s := openTest(t, testOptions(disk))
	b := content(1, 500)
	cid := put(t, s, b, Mark{Generation: 1})
	_ = s.quarantineCorrupt(cid, errBadCRC) // it returns that error
	put(t, s, b, Mark{Generation: 2})

	crashed, err := Open(testDir, testOptions(disk.losePower(0, nil)))
	if err != nil {
		t.Fatalf("the replacement is not durable: %v", err)
	}
	defer func() { must(t, crashed.Close()) }()
	if got, err := readAll(crashed, cid); err != nil || !bytes.Equal(got, b) {
		t.Errorf("the replacement is not durable: %v", err)
	}
}

// TestPowerLossInAGroup is TestPowerLossAtEveryWrite for concurrent uploads that share their syncs. One of them is too
// large for that.
func TestPowerLossInAGroup(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for name, drives := range places {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var c *crasher
			synctest.Test(t, func(t *testing.T) {
				c = newCrasher(t)
				c.percents, c.drives = nil, drives
				c.more = append(largeBlobs(3), content(1, sharedSyncChunksMax*int(testLayout.chunk)+1))
				addDrives(t, c.disk, drives...)
				s := c.open()
				attach(t, s)
				completeIndex(t, s)
				synctest.Wait()

				c.percents = []int{0, 50, 100}
				inOneGroup(s, c.more, func(_ int, b []byte) { c.put(s, b, 1) })
				c.crash("the end")
				c.close(s)
			})
			c.t = t
			c.checkCrashes()
		})
	}
}

// putGroup uploads blobs in one group, and returns their errors. It recovers from a panic, as the HTTP server does.
func putGroup(t *testing.T, s *Store, blobs [][]byte) []error {
	t.Helper()
	errs := make([]error, len(blobs))
	inOneGroup(s, blobs, func(i int, b []byte) {
		defer func() {
			if p := recover(); p != nil {
				errs[i] = fmt.Errorf("panic: %v", p)
			}
		}()
		_, errs[i] = s.Put(t.Context(), storage.SumCID(b), bytes.NewReader(b), Mark{Generation: 1})
	})
	return errs
}

// TestFailedSyncLeavesNoLink: Pebble keeps the links of a failed ingest until it restarts.
func TestFailedSyncLeavesNoLink(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		var syncs atomic.Int64
		s := openWatched(t, disk, nil, func(op errorfs.Op) error {
			if isSync(op) && isStaged(op.Path) && syncs.Add(1) == 2 {
				return syscall.ENOSPC
			}
			return nil
		})
		blobs := largeBlobs(4)
		putGroup(t, s, blobs)
		for _, b := range blobs {
			_, err := s.Erase(storage.SumCID(b), 100)
			must(t, err)
		}
		time.Sleep(time.Hour) // in the bubble's time
		synctest.Wait()

		dir := path.Join(testDir, storeDBDir)
		names, err := disk.List(dir)
		must(t, err)
		for _, name := range names {
			f, err := disk.Open(path.Join(dir, name))
			must(t, err)
			stored, err := io.ReadAll(f)
			must(t, errors.Join(err, f.Close()))
			if slices.ContainsFunc(blobs, func(b []byte) bool { return bytes.Contains(stored, b[:16]) }) {
				t.Errorf("%s has erased content", name)
			}
		}
	})
}

// TestFailedIngestIsNotRepeated: a failed sync of the directory fails the whole group.
func TestFailedIngestIsNotRepeated(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var syncs atomic.Int64
		s := openWatched(t, vfs.NewMem(), nil, func(op errorfs.Op) error {
			if isSync(op) && path.Base(op.Path) == storeDBDir && syncs.Add(1) == 1 {
				return syscall.ENOSPC
			}
			return nil
		})
		for _, err := range putGroup(t, s, largeBlobs(3)) {
			if !errors.Is(err, syscall.ENOSPC) {
				t.Errorf("an upload returns %v after its ingest failed", err)
			}
		}
	})
}

// TestSyncOfATableConcernsOnlyItsUpload: while it hangs and then fails, Pebble rotates its WAL and commits small blobs.
func TestSyncOfATableConcernsOnlyItsUpload(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		s := openWatched(t, vfs.NewMem(), nil, func(op errorfs.Op) error {
			if isSync(op) && isStaged(op.Path) {
				<-release
				return syscall.ENOSPC
			}
			return nil
		})
		var wg sync.WaitGroup
		wg.Go(func() {
			if err := putGroup(t, s, largeBlobs(1))[0]; !errors.Is(err, syscall.ENOSPC) {
				t.Errorf("the upload returns %v", err)
			}
		})
		time.Sleep(time.Second) // in the bubble's time

		must(t, pebbledb.Unwrap(s.db).Flush())
		put(t, s, content(1, 40), Mark{Generation: 1})
		close(release)
		wg.Wait()
		put(t, s, content(2, 40), Mark{Generation: 1})
	})
}

// TestPanicFailsTheWholeGroup: its uploads return and release their locks. Their rows stay pending, because the store
// cannot know what the manifest says.
func TestPanicFailsTheWholeGroup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var hasPanicked atomic.Bool
		s := openWatched(t, vfs.NewMem(), nil, func(op errorfs.Op) error {
			if op.Kind == errorfs.OpLink && !hasPanicked.Swap(true) {
				panic("injected")
			}
			return nil
		})
		blobs := largeBlobs(groupTablesMax + 2)
		if slices.Contains(putGroup(t, s, blobs), nil) {
			t.Fatal("a blob is acknowledged although its commit panicked")
		}

		pending := 0
		for _, b := range blobs {
			c, _, err := s.readCopyState(storage.SumCID(b))
			must(t, err)
			if c.pending {
				pending++
			}
		}
		if pending != groupTablesMax {
			t.Errorf("%d rows are still pending, want %d", pending, groupTablesMax)
		}
		must(t, errors.Join(putGroup(t, s, blobs)...))
		mustHoldAll(t, s, blobs)
	})
}

// noWriteBackFS creates staged files whose cached pages cannot be written, although their syncs succeed.
type noWriteBackFS struct{ vfs.FS }

func (fs noWriteBackFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := fs.FS.Create(name, c)
	if err != nil || !isStaged(name) {
		return f, err
	}
	return noWriteBackFile{f}, nil
}

type noWriteBackFile struct{ vfs.File }

func (noWriteBackFile) UseDescriptor(func(uintptr) error) error { return syscall.EIO }

// TestFailedWriteBackFailsTheUpload: the kernel reports a write error once, so the later fsync would succeed.
func TestFailedWriteBackFailsTheUpload(t *testing.T) {
	t.Parallel()
	s := openTest(t, testOptions(noWriteBackFS{vfs.NewMem()}))
	b := content(1, 500)
	if _, err := s.Put(t.Context(), storage.SumCID(b), bytes.NewReader(b), Mark{}); !errors.Is(err, syscall.EIO) {
		t.Errorf("the upload returns %v after a write error", err)
	}
	if _, held, err := s.Stat(storage.SumCID(b)); held || err != nil {
		t.Errorf("the blob is stored: %t, %v", held, err)
	}
	mustStageNothing(t, s)
}
