package blob

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage"
	"ringbin/storage/durable"
	"ringbin/testcluster/testenv"
)

// crashDisk is a disk that can lose power at any time. A bare MemFS can't: its
// Link and ReuseForWrite take a lock twice, and deadlock if a clone is requested
// in between.
type crashDisk struct {
	*vfs.MemFS
	linking sync.Mutex
}

func newCrashDisk() *crashDisk { return &crashDisk{MemFS: vfs.NewCrashableMem()} }

// Link implements vfs.FS.
func (d *crashDisk) Link(from, to string) error {
	d.linking.Lock()
	defer d.linking.Unlock()
	return d.MemFS.Link(from, to)
}

// ReuseForWrite implements vfs.FS.
func (d *crashDisk) ReuseForWrite(from, to string, c vfs.DiskWriteCategory) (vfs.File, error) {
	d.linking.Lock()
	defer d.linking.Unlock()
	return d.MemFS.ReuseForWrite(from, to, c)
}

// Lock implements vfs.FS. MemFS creates a file in it, with the same lock.
func (d *crashDisk) Lock(path string) (io.Closer, error) {
	d.linking.Lock()
	defer d.linking.Unlock()
	return d.MemFS.Lock(path)
}

// losePower returns the disk as power loss could leave it now, with a share of
// the data that is not synced.
func (d *crashDisk) losePower(percent int, rng *rand.Rand) *crashDisk {
	d.linking.Lock()
	defer d.linking.Unlock()
	return &crashDisk{MemFS: d.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rng})}
}

// promise is what a store has acknowledged about one blob.
type promise struct {
	held    bool
	oldest  uint64 // the acknowledged generation
	newest  uint64 // that of the Put in progress
	pending bool   // a Put or Erase is in progress: the blob may be held or not
}

// crashed is a disk after power loss, and what must be on it.
type crashed struct {
	before   string // the operation that did not happen
	unsynced int
	disk     *crashDisk
	promises map[storage.CID]promise
	drives   []string
	more     [][]byte

	movesMedium bool
}

// crasher runs a workload on a disk and loses power before each write operation.
// The workload records what it is about to do, and what was acknowledged.
type crasher struct {
	t        *testing.T
	disk     *crashDisk
	fs       vfs.FS
	noSync   bool
	percents []int // of the unsynced data that survives, one for each power loss at a write
	scanning atomic.Bool

	more        [][]byte // blobs of the workload besides crashBlobs
	movesMedium bool     // also after each power loss

	mu       sync.Mutex // protects the fields below; held during a clone, so that no promise is added then
	promises map[storage.CID]promise
	crashes  []crashed
	drives   []string
	rng      *rand.Rand
}

func newCrasher(t *testing.T) *crasher {
	t.Helper()
	disk := newCrashDisk()
	c := &crasher{t: t, disk: disk, promises: map[storage.CID]promise{}, rng: rand.New(rand.NewPCG(1, 2)), percents: []int{0, 50, 50, 50, 100}}
	c.fs = errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		// Closing a file changes nothing on the disk.
		if op.Kind.ReadOrWrite() == errorfs.OpIsWrite && op.Kind != errorfs.OpFileClose && !c.isRepetition(op) {
			c.crash(fmt.Sprintf("operation %d on %s", op.Kind, op.Path))
		}
		return nil
	}))
	return c
}

// isRepetition reports whether op scans one of a drive's many directories, other than the first.
func (c *crasher) isRepetition(op errorfs.Op) bool {
	name := c.disk.PathBase(op.Path)
	return len(name) == 2 && name != "00" && strings.HasPrefix(op.Path, "drive") && c.scanning.Load()
}

func (c *crasher) crash(before string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, percent := range c.percents {
		c.crashes = append(c.crashes, crashed{
			before: before, unsynced: percent, promises: maps.Clone(c.promises), drives: c.drives, more: c.more, movesMedium: c.movesMedium,
			disk: c.disk.losePower(percent, c.rng),
		})
	}
}

// change changes the promise about a blob.
func (c *crasher) change(cid storage.CID, f func(*promise)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.promises[cid]
	f(&p)
	c.promises[cid] = p
}

func (c *crasher) open() *Store {
	c.t.Helper()
	o := testOptions(c.fs)
	o.noSync, o.Node, o.Drives = c.noSync, testNode, c.drives
	s, err := Open(testDir, o)
	if err != nil {
		c.t.Fatal(err)
	}
	return s
}

func (c *crasher) put(s *Store, b []byte, generation uint64) {
	c.t.Helper()
	cid := storage.SumCID(b)
	c.change(cid, func(p *promise) { p.pending, p.newest = !p.held, max(p.newest, generation) })
	put(c.t, s, b, Mark{Generation: generation})
	c.change(cid, func(p *promise) { *p = promise{held: true, oldest: p.newest, newest: p.newest} })
}

func (c *crasher) putAll(s *Store, generation uint64, contents ...[]byte) {
	c.t.Helper()
	blobs := prove(c.t, contents...)
	for _, b := range blobs {
		c.change(b.CID(), func(p *promise) { p.pending, p.newest = !p.held, max(p.newest, generation) })
	}
	for _, r := range s.PutAll(c.t.Context(), blobs, Mark{Generation: generation}) {
		if r.Err != nil {
			c.t.Fatal(r.Err)
		}
	}
	for _, b := range blobs {
		c.change(b.CID(), func(p *promise) { *p = promise{held: true, oldest: p.newest, newest: p.newest} })
	}
}

func (c *crasher) confirm(s *Store, b []byte, generation uint64) {
	c.t.Helper()
	cid := storage.SumCID(b)
	c.change(cid, func(p *promise) { p.newest = generation })
	if _, ok, err := s.Confirm(cid, Mark{Generation: generation}); !ok || err != nil {
		c.t.Fatal(ok, err)
	}
	c.change(cid, func(p *promise) { p.oldest = generation })
}

func (c *crasher) erase(s *Store, b []byte) {
	c.t.Helper()
	cid := storage.SumCID(b)
	c.change(cid, func(p *promise) { p.pending = true })
	if ok, err := s.Erase(cid, 1<<40); !ok || err != nil {
		c.t.Fatal(ok, err)
	}
	c.change(cid, func(p *promise) { *p = promise{} })
}

func (c *crasher) flush(s *Store) {
	c.t.Helper()
	if err := s.db.Flush(); err != nil {
		c.t.Fatal(err)
	}
}

func (c *crasher) close(s *Store) {
	c.t.Helper()
	if err := s.Close(); err != nil {
		c.t.Fatal(err)
	}
}

// crashBlobs returns the blobs of the workload: two tiny, two small and two large
// ones.
func crashBlobs() (tiny, small, large [2][]byte) {
	for i := range 2 {
		tiny[i], small[i], large[i] = content(uint64(i), 80), content(uint64(i), 330), content(uint64(i), 720)
	}
	return tiny, small, large
}

// run is the workload: each kind of write for each class of blob, with flushes, a
// compaction, a restart and the building of the index.
func (c *crasher) run() {
	c.t.Helper()
	tiny, small, large := crashBlobs()
	s := c.open()
	c.put(s, tiny[0], 1)
	c.put(s, small[0], 1)
	c.put(s, large[0], 1)
	c.confirm(s, tiny[0], 2)
	c.confirm(s, large[0], 2)
	c.erase(s, small[0])
	c.flush(s)
	c.put(s, small[0], 3)
	c.erase(s, large[0])
	c.put(s, large[1], 1)
	c.close(s)
	s = c.open()
	if err := s.EnableIndex(); err != nil { // the index is built during the next steps
		c.t.Fatal(err)
	}
	c.put(s, large[0], 4)
	c.put(s, large[0], 5)
	c.erase(s, tiny[0])
	if err := s.compactSmallBlobs(context.Background()); err != nil {
		c.t.Fatal(err)
	}
	c.put(s, tiny[1], 1)
	if err := s.db.Compact(context.Background(), []byte{0}, []byte{0xff, 0xff}, false); err != nil {
		c.t.Fatal(err)
	}
	completeIndex(c.t, s)
	c.confirm(s, large[1], 6)
	c.put(s, small[1], 6)
	c.erase(s, large[0])
	c.putAll(s, 7, tiny[0], small[1], tiny[1]) // new, held, held
	c.close(s)
}

// TestPowerLossAtEveryWrite (invariants I1, I3): power may be lost before any write operation, even
// the first ones of a new store. Acknowledged blobs are there with the right bytes and generation,
// and erased ones are not.
func TestPowerLossAtEveryWrite(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := newCrasher(t)
	c.run()
	c.checkCrashes()
}

// TestPowerLossWithDrives is TestPowerLossAtEveryWrite for claiming drives, moving blobs to them by
// link and by copy, writing and erasing there, and removing the drives again.
func TestPowerLossWithDrives(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := newCrasher(t)
	c.percents = nil
	_, small, large := crashBlobs()
	s := c.open()
	c.put(s, small[0], 1)
	c.put(s, large[0], 1)
	c.confirm(s, large[0], 2)
	c.close(s)
	addDrives(t, c.disk, testDrives...)
	c.drives, c.percents = testDrives, []int{0, 50, 100}

	s = c.open()
	c.scanning.Store(true)
	attach(t, s)
	c.scanning.Store(false)
	waitFor(t, "the move to the drives", func() bool { return s.IndexStatus().Complete && s.IndexStatus().LargeBlobs == 0 })
	c.put(s, large[1], 3)
	c.confirm(s, large[1], 4)
	c.erase(s, large[1])
	c.put(s, large[1], 5)
	first := slices.IndexFunc(s.Drives(), func(d storage.DriveStatus) bool { return d.Blobs > 0 })
	for _, path := range []string{testDrives[first], testDrives[1-first]} {
		if err := s.RemoveDrive(path); err != nil {
			t.Fatal(err)
		}
		waitState(t, s, path, storage.DriveRemoved)
	}
	c.erase(s, large[0])
	c.close(s)
	c.checkCrashes()
}

func (c *crasher) checkCrashes() {
	t := c.t
	t.Helper()
	t.Logf("%d power losses", len(c.crashes))
	for i, crash := range c.crashes {
		if lost := crash.check(t); lost > 0 || t.Failed() {
			t.Fatalf("%d promises broken by power loss %d, before %s, with %d %% of what was not synced", lost, i, crash.before, crash.unsynced)
		}
	}
}

// check opens the disk after power loss and counts the broken promises. Then it
// continues the workload, to lose power once more.
func (c crashed) check(t *testing.T) (lost int) {
	t.Helper()
	var told corruptions
	o := testOptions(c.disk)
	o.OnCorrupt, o.Node, o.Drives = told.told, testNode, c.drives
	s, err := Open(testDir, o)
	if err != nil {
		t.Errorf("the store does not open: %v", err)
		return 1
	}
	tiny, small, large := crashBlobs()
	contents := slices.Concat(tiny[:], small[:], large[:], c.more)
	held := 0
	for _, b := range contents {
		cid := storage.SumCID(b)
		p := c.promises[cid]
		if p.held && s.Rebuilding() { // a pass copies what is left in the old database
			if _, ok, err := s.Stat(cid); !ok && err == nil {
				_ = s.SalvageBlob(t.Context(), cid) // the next lines notice if the copy is missing
			}
		}
		info, ok, err := s.Stat(cid)
		if err != nil {
			t.Errorf("Stat: %v", err)
		}
		switch {
		case ok:
			held++
			if !p.held && !p.pending {
				lost++ // erased, and came back
			}
			if got, err := readAll(s, cid); err != nil || !bytes.Equal(got, b) || info.Corrupt {
				lost++
			}
			if p.held && info.Generation < p.oldest || info.Generation > p.newest && p.held {
				lost++
			}
		case p.held && !p.pending:
			lost++
		}
	}
	if infos, err := s.List(nil, 100); err != nil || len(infos) != held {
		t.Errorf("List has %d blobs, Stat %d, %v", len(infos), held, err)
	}
	if len(c.drives) == 0 { // otherwise a move may be in progress
		mustStageNothing(t, s)
		mustListEveryTable(t, s)
	} else if lost == 0 {
		s.MoveMediumBlobs(c.movesMedium)
		attach(t, s)
		mustAgreeWithFiles(t, s, c.disk)
	}
	for i, b := range contents { // half of them are written again
		if i%2 == 0 {
			put(t, s, b, Mark{Generation: 9})
		}
	}
	again := c.disk.losePower(0, nil)
	if err := s.Close(); err != nil {
		t.Errorf("Close: %v", err)
	}
	o.FS = again
	if s, err = Open(testDir, o); err != nil {
		t.Errorf("the store does not open after a second power loss: %v", err)
		return lost + 1
	}
	for i, b := range contents {
		if i%2 == 0 {
			mustHold(t, s, b)
		}
	}
	if err := s.Close(); err != nil {
		t.Errorf("Close: %v", err)
	}
	if cids := told.take(); len(cids) > 0 {
		t.Errorf("power loss made copies corrupt: %v", cids)
	}
	return lost
}

// mustListEveryTable fails the test if the database has the table of a blob that is not listed, which nothing would erase.
func mustListEveryTable(t *testing.T, s *Store) {
	t.Helper()
	tables, err := s.listSizeClass(s.db, classLarge, span{}, 1000)
	must(t, err)
	for _, table := range tables {
		if _, ok, err := s.Stat(table.CID); !ok {
			t.Errorf("a table has no index row: %v", err)
		}
	}
}

// TestPowerLossCatchesMutant: without fsync, acknowledged blobs are lost. So the test
// above can fail.
func TestPowerLossCatchesMutant(t *testing.T) {
	t.Parallel()
	c := newCrasher(t)
	c.noSync = true
	s := c.open()
	tiny, small, _ := crashBlobs()
	c.put(s, tiny[0], 1)
	c.put(s, small[0], 1)
	c.crash("the end")
	c.close(s)
	// Pebble may have written more in the meantime, so the crash is found by its
	// name.
	at := slices.IndexFunc(c.crashes, func(x crashed) bool { return x.before == "the end" && x.unsynced == 0 })
	if lost := c.crashes[at].check(t); lost != 2 {
		t.Errorf("%d promises broken, want 2", lost)
	}
}

// TestPowerLossUnderConcurrentWrites: power is lost while several writers share
// fsyncs.
func TestPowerLossUnderConcurrentWrites(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	disk := newCrashDisk()
	rng := rand.New(rand.NewPCG(3, 4))
	acked := map[storage.CID][]byte{}
	for life := range 12 {
		s, err := Open(testDir, testOptions(disk))
		if err != nil {
			t.Fatal(err)
		}
		for _, b := range acked {
			mustHold(t, s, b)
		}
		var mu sync.Mutex // protects acked
		var wg sync.WaitGroup
		ctx, stop := context.WithCancel(t.Context())
		enough := make(chan struct{}, 4)
		for w := range 4 {
			wg.Go(func() {
				for i := 0; ctx.Err() == nil; i++ {
					b := content(uint64(life<<32|w<<16|i), 66+(i*97+w*311)%900)
					_, err := s.Put(ctx, storage.SumCID(b), bytes.NewReader(b), Mark{Generation: 1})
					if errors.Is(err, context.Canceled) {
						return
					}
					if err != nil {
						t.Error(err)
						return
					}
					mu.Lock()
					acked[storage.SumCID(b)] = b
					mu.Unlock()
					if i == 20+life {
						enough <- struct{}{}
					}
				}
			})
		}
		<-enough
		mu.Lock()
		must := maps.Clone(acked)
		mu.Unlock()
		crashedDisk := disk.losePower(rng.IntN(101), rng)
		stop()
		wg.Wait()
		if err := s.Close(); err != nil { // nothing of this gets into the clone
			t.Fatal(err)
		}
		disk, acked = crashedDisk, must
	}
	t.Logf("%d blobs outlived their power losses", len(acked))
}

// TestFailingLogIsNeverAcknowledged: a failed write to Pebble's log is not
// acknowledged. OnFatal is called, and the writer panics.
func TestFailingLogIsNeverAcknowledged(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex // protects fail
	fail := false
	o := testOptions(errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		if fail && op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
			return errorfs.ErrInjected
		}
		return nil
	})))
	var told []error
	o.OnFatal = func(err error) { told = append(told, err) }
	s, err := Open(testDir, o) // it can't be closed after this
	if err != nil {
		t.Fatal(err)
	}
	b := content(1, 100)
	mu.Lock()
	fail = true
	mu.Unlock()
	defer func() {
		if p := recover(); p == nil || len(told) != 1 || !strings.Contains(told[0].Error(), "injected error") {
			t.Errorf("panic %v; OnFatal is told %v", p, told)
		}
	}()
	_, err = s.Put(t.Context(), storage.SumCID(b), bytes.NewReader(b), Mark{})
	t.Errorf("Put returns %v", err)
}

// TestWriteFileDurably: after power loss a replaced file has its old or its new
// content, and the new one if the call has returned.
func TestWriteFileDurably(t *testing.T) {
	t.Parallel()
	const path = "node.json"
	disk := newCrashDisk()
	var clones []*crashDisk
	said := "" // content that was acknowledged last
	var must []string
	fs := errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
			for seed := range uint64(4) {
				clones = append(clones, disk.losePower(int(seed)*33, rand.New(rand.NewPCG(seed, 1))))
				must = append(must, said)
			}
		}
		return nil
	}))
	versions := []string{"one", "two, which is longer", "3", ""}
	for _, v := range versions {
		if err := durable.WriteFile(fs, path, []byte(v)); err != nil {
			t.Fatal(err)
		}
		said = v
	}
	next := map[string]string{"": "one", "one": versions[1], versions[1]: "3", "3": ""}
	for i, clone := range clones {
		if _, err := clone.Stat(path); err != nil {
			if must[i] != "" || !isNotExist(err) {
				t.Errorf("crash %d: %v, want %q", i, err, must[i])
			}
			continue
		}
		if got := string(readFile(t, clone, path)); got != must[i] && got != next[must[i]] {
			t.Errorf("crash %d: %q, want %q or %q", i, got, must[i], next[must[i]])
		}
	}
	if len(clones) < 4*4*len(versions) {
		t.Errorf("%d crashes only", len(clones))
	}
}

func TestDurablyReportsErrors(t *testing.T) {
	t.Parallel()
	for i := range 20 {
		left := i
		fs := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(errorfs.Op) error {
			if left--; left == -1 {
				return errorfs.ErrInjected
			}
			return nil
		}))
		err := durable.WriteFile(fs, "file", []byte("x"))
		if err == nil {
			if i < 6 {
				t.Errorf("only %d operations", i)
			}
			return
		}
		if !errors.Is(err, errorfs.ErrInjected) {
			t.Errorf("operation %d: %v", i, err)
		}
	}
	t.Error("more operations than were tried")
}
