package meta

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/hashicorp/raft"

	"ringbin/storage"
	"ringbin/storage/table"
	"ringbin/testcluster/testenv"
)

// crashDisk is a disk that can lose power at any time. A plain MemFS cannot: its
// Link and ReuseForWrite take a lock twice, and deadlock if a clone is made in
// between.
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

// losePower returns the disk as a power loss at this moment could leave it.
// percent is the share of unsynced data that survives.
func (d *crashDisk) losePower(percent int, rng *rand.Rand) *crashDisk {
	d.linking.Lock()
	defer d.linking.Unlock()
	return &crashDisk{MemFS: d.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rng})}
}

// lost is a disk after a power loss, with what must be on it.
type lost struct {
	before   string // the operation that the power loss prevented
	unsynced int
	disk     *crashDisk
	minimum  uint64 // index up to which raft was told that the state is durable
	swapped  bool   // a restore was acknowledged
}

// crasher loses power before each write operation on a disk. The workload
// records what was acknowledged.
type crasher struct {
	disk    *crashDisk
	fs      vfs.FS
	mu      sync.Mutex // protects the fields below; held while cloning, so that nothing is acknowledged in between
	on      bool
	news    bool // something was synced or acknowledged since the last crash
	minimum uint64
	swapped bool
	crashes []lost
	rng     *rand.Rand
}

func newCrasher() *crasher {
	c := &crasher{disk: newCrashDisk(), rng: rand.New(rand.NewPCG(1, 2))}
	c.fs = errorfs.Wrap(c.disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		// Closing a file changes nothing on the disk.
		if op.Kind.ReadOrWrite() == errorfs.OpIsWrite && op.Kind != errorfs.OpFileClose {
			c.crash(fmt.Sprintf("operation %d on %s", op.Kind, op.Path))
		}
		switch op.Kind {
		case errorfs.OpFileSync, errorfs.OpFileSyncData, errorfs.OpFileSyncTo:
			c.note(func() {})
		}
		return nil
	}))
	return c
}

func (c *crasher) crash(before string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.on {
		return
	}
	for _, percent := range []int{0, 50, 100} {
		if percent == 0 && !c.news {
			continue // the disk is the same as at the last crash
		}
		c.crashes = append(c.crashes, lost{
			before: before, unsynced: percent, disk: c.disk.losePower(percent, c.rng), minimum: c.minimum, swapped: c.swapped,
		})
	}
	c.news = false
}

// note applies change to the crasher and counts as an acknowledgement or a sync.
func (c *crasher) note(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
	c.news = true
}

// chronicle is a log with the state hash after each of its entries.
type chronicle struct {
	log    []*raft.Log
	hashes [][32]byte // by index
}

// finalHash returns the state hash after the whole log.
func (h *chronicle) finalHash() [32]byte { return h.hashes[len(h.hashes)-1] }

// madeUp returns a log of random commands that affect each other, applied
// without a crash.
func madeUp(t *testing.T, entries int) *chronicle {
	t.Helper()
	w, done := modelWorld(t, t)
	defer done()
	rng := rand.New(rand.NewPCG(5, 6))
	s := &script{w: w, pick: rng.IntN}
	for len(w.log) < entries {
		var commands [][]byte
		for range rng.IntN(4) {
			h, c := s.next()
			commands = append(commands, w.encoded(&h, c))
		}
		if err := w.f.Apply(w.append(commands...)); err != nil {
			t.Fatal(err)
		}
	}
	keepLog(t, w.log)
	return chronicleOf(t, w)
}

func chronicleOf(t *testing.T, w *world) *chronicle {
	t.Helper()
	h := &chronicle{log: w.log}
	f := openTest(t, testOptions(vfs.NewMem()))
	h.hashes = append(h.hashes, stateHash(t, f))
	for _, l := range w.log {
		f.Apply(l)
		h.hashes = append(h.hashes, stateHash(t, f))
	}
	if h.finalHash() != stateHash(t, w.f) || h.finalHash() == h.hashes[len(h.hashes)/2] {
		t.Fatal("the log is no good one for this test")
	}
	return h
}

// judge returns what is wrong with the state after a power loss.
func (h *chronicle) judge(ctx context.Context, f *FSM, minimum uint64) error {
	index, hash, err := f.StateHash()
	switch {
	case err != nil:
		return err
	case index < minimum:
		return fmt.Errorf("the state is at index %d, and raft may have dropped what goes before %d", index, minimum)
	case hash != h.hashes[index]:
		return fmt.Errorf("the state at index %d is not what the log gives", index)
	}
	return f.RecomputeStateHash(ctx)
}

// replay opens the metadata after a power loss, judges it, and applies the rest
// of the log, as a restarted node does.
func (h *chronicle) replay(t *testing.T, disk *crashDisk, minimum uint64) {
	t.Helper()
	f, err := Open(testDir, testOptions(disk))
	if err != nil {
		t.Errorf("it does not open: %v", err)
		return
	}
	index := f.AppliedIndex()
	if err := h.judge(t.Context(), f, minimum); err != nil {
		t.Error(err)
	}
	applyInBatches(f, h.log[index:], func(n int) int { return int(index) % n })
	if stateHash(t, f) != h.finalHash() {
		t.Errorf("replay from index %d ends in another state", index)
	}
	err = f.view("test", func(r table.Reader) {
		(&check{r: r, problem: func(p string) { t.Error(p) }}).checkListIndex() // the hash does not cover it
	})
	equal(t, "reading the list index", err, nil)
	if err := f.Close(); err != nil {
		t.Error(err)
	}
}

// TestPowerLossAtEveryWrite loses power before each write operation. The state
// must then match the log at its index, and be no older than the last snapshot.
// Replaying the rest must give the state of a node that never crashed.
func TestPowerLossAtEveryWrite(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	madeUp(t, 45).losePowerAtEveryWrite(t, 300)
}

func (h *chronicle) losePowerAtEveryWrite(t *testing.T, lossesMin int) {
	t.Helper()
	c := newCrasher()
	c.on, c.news = true, true
	f, err := Open(testDir, testOptions(c.fs))
	if err != nil {
		t.Fatal(err)
	}
	for rest := h.log; len(rest) > 0; {
		i := len(h.log) - len(rest)
		n := min(1+i%6, len(rest))
		f.ApplyBatch(rest[:n])
		rest = rest[n:]
		switch i % 5 {
		case 0, 4:
			s, err := f.Snapshot()
			if err != nil {
				t.Fatal(err)
			}
			s.Release()
			c.note(func() { c.minimum = f.AppliedIndex() })
		case 1:
			if err := f.Close(); err != nil {
				t.Fatal(err)
			}
			if f, err = Open(testDir, testOptions(c.fs)); err != nil {
				t.Fatal(err)
			}
		case 3:
			if err := f.db.Pebble().Compact(context.Background(), []byte{0}, []byte{0xff}, false); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	t.Logf("%d power losses", len(c.crashes))
	if len(c.crashes) < lossesMin {
		t.Error("too few power losses")
	}
	for i, crash := range c.crashes {
		h.replay(t, crash.disk, crash.minimum)
		if t.Failed() {
			t.Fatalf("power loss %d, before %s, with %d %% of what was not synced", i, crash.before, crash.unsynced)
		}
	}
}

// TestPowerLossCatchesMutant proves that the test above can fail. Without the flush
// before a snapshot, a power loss destroys entries that raft drops.
func TestPowerLossCatchesMutant(t *testing.T) {
	t.Parallel()
	h := madeUp(t, 20)
	disk := newCrashDisk()
	f := openTest(t, testOptions(disk))
	f.ApplyBatch(h.log[:15])
	if err := f.Flush(); err != nil {
		t.Fatal(err)
	}
	f.ApplyBatch(h.log[15:])
	after, err := Open(testDir, testOptions(disk.losePower(0, nil)))
	if err != nil {
		t.Fatal(err)
	}
	if err := h.judge(t.Context(), after, 15); err != nil {
		t.Error(err)
	}
	if err := h.judge(t.Context(), after, f.AppliedIndex()); err == nil {
		t.Error("entries outlived power loss without a flush")
	}
	if err := after.Close(); err != nil {
		t.Error(err)
	}
}

// TestPowerLossDuringRestore loses power before each write operation of a
// restore. The node must have the whole old or the whole new state, and the new
// one if the restore was acknowledged. It must be able to go on from either.
func TestPowerLossDuringRestore(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	h := madeUp(t, 60)
	const oldIndex, newIndex = 20, 50
	source := openTest(t, testOptions(vfs.NewMem()))
	source.ApplyBatch(h.log[:newIndex])
	b := snapshotOf(t, source)

	c := newCrasher()
	f, err := Open(testDir, testOptions(c.fs))
	if err != nil {
		t.Fatal(err)
	}
	f.ApplyBatch(h.log[:oldIndex])
	if err := f.Flush(); err != nil {
		t.Fatal(err)
	}
	c.note(func() { c.on, c.minimum = true, oldIndex })
	if err := restore(f, b); err != nil {
		t.Fatal(err)
	}
	c.note(func() { c.swapped = true })
	c.crash("the end")
	f.ApplyBatch(h.log[newIndex:])
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	old, restored := 0, 0
	for i, crash := range c.crashes {
		g, err := Open(testDir, testOptions(crash.disk))
		if err != nil {
			t.Fatalf("power loss %d, before %s: it does not open: %v", i, crash.before, err)
		}
		index := g.AppliedIndex()
		switch {
		case crash.swapped && index < newIndex:
			t.Errorf("the restore is undone: index %d", index)
		case !crash.swapped && index != oldIndex && index != newIndex:
			t.Errorf("index %d is neither the old one nor the new one", index)
		case stateHash(t, g) != h.hashes[index]:
			t.Errorf("the state at index %d is a mix", index)
		}
		if err := g.RecomputeStateHash(t.Context()); err != nil {
			t.Error(err)
		}
		if index == oldIndex { // raft restores the snapshot again
			old++
			if err := restore(g, b); err != nil {
				t.Error(err)
			}
		} else {
			restored++
		}
		if err := g.Close(); err != nil {
			t.Error(err)
		}
		h.replay(t, crash.disk, newIndex)
		if t.Failed() {
			t.Fatalf("power loss %d, before %s, with %d %% of what was not synced", i, crash.before, crash.unsynced)
		}
	}
	t.Logf("%d power losses left the old state, %d the new one", old, restored)
	if old == 0 || restored == 0 {
		t.Error("all power losses are on one side")
	}
}

// Facts of the format of snapshots.
const (
	snapshotHead   = "ringbin meta 1\n"
	snapshotKeyMax = 64 << 10
)

// signed gives a changed snapshot the right checksum.
func signed(b []byte) []byte {
	body := b[:len(b)-sha256.Size]
	sum := sha256.Sum256(body)
	return append(slices.Clone(body), sum[:]...)
}

// badSnapshots returns damaged versions of a snapshot.
func badSnapshots(b []byte) map[string][]byte {
	bad := map[string][]byte{"nothing": {}, "another head": signed(append([]byte("ringbin meta 2\n"), b[len(snapshotHead):]...))}
	for n := 1; n < len(b); n += 1 + len(b)/40 {
		bad[fmt.Sprintf("cut at %d", n)] = b[:n]
		flipped := slices.Clone(b)
		flipped[n] ^= 1 << (n % 8)
		bad[fmt.Sprintf("flipped at %d", n)] = flipped
	}
	for i := range 64 {
		bad[fmt.Sprintf("%d bytes short", i+1)] = b[:len(b)-1-i]
	}
	trailer := len(b) - sha256.Size - 16
	for name, at := range map[string]int{"count": trailer, "index": trailer + 8} {
		changed := slices.Clone(b)
		v := binary.BigEndian.Uint64(changed[at:])
		binary.BigEndian.PutUint64(changed[at:], v+1)
		bad["another "+name] = signed(changed)
	}
	wrong := slices.Clone(b)
	wrong[len(wrong)-1] ^= 1
	bad["another checksum"] = wrong
	end := string(make([]byte, 1+8+8+sha256.Size))
	for name, pairs := range map[string]string{
		"out of order":   "\x02\x02b\x00" + "\x02\x02a\x00",
		"twice":          "\x02\x02a\x00" + "\x02\x02a\x00",
		"key too long":   string(binary.AppendUvarint(nil, snapshotKeyMax+1)),
		"value too long": "\x02\x02a" + string(binary.AppendUvarint(nil, 1<<62)),
	} {
		bad[name] = signed([]byte(snapshotHead + pairs + end))
	}
	return bad
}

// TestDamagedSnapshots checks that a damaged snapshot is refused and the old
// state keeps working.
func TestDamagedSnapshots(t *testing.T) {
	t.Parallel()
	h := madeUp(t, 60)
	source := openTest(t, testOptions(vfs.NewMem()))
	source.ApplyBatch(h.log[:50])
	good := snapshotOf(t, source)
	disk := vfs.NewMem()
	f, err := Open(testDir, testOptions(disk))
	if err != nil {
		t.Fatal(err)
	}
	f.ApplyBatch(h.log[:20])
	for name, b := range badSnapshots(good) {
		if err := restore(f, b); storage.KindOf(err) != storage.KindCorrupt {
			t.Errorf("%s: %v", name, err)
		}
		if f.AppliedIndex() != 20 || stateHash(t, f) != h.hashes[20] {
			t.Fatalf("%s: the state is at index %d", name, f.AppliedIndex())
		}
	}
	if err := f.RecomputeStateHash(t.Context()); err != nil {
		t.Error(err)
	}
	f.ApplyBatch(h.log[20:30])
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	f = openTest(t, testOptions(disk))
	equal(t, "state hash after a restart", stateHash(t, f), h.hashes[30])
	if err := restore(f, good); err != nil {
		t.Fatal(err)
	}
	f.ApplyBatch(h.log[50:])
	equal(t, "state hash at the end", stateHash(t, f), h.finalHash())
	if again := snapshotOf(t, f); bytes.Equal(again, good) {
		t.Error("a later snapshot is the same")
	}
}

// TestSnapshotThatFails checks that a snapshot is cancelled if it cannot be
// written, and that the node goes on.
func TestSnapshotThatFails(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	s, err := w.f.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer s.Release()
	var to failingSink
	if err := s.Persist(&to); err == nil || !to.cancelled {
		t.Errorf("Persist: %v, cancelled %t", err, to.cancelled)
	}
	w.must(Tick{})
}

type failingSink struct{ sink }

func (*failingSink) Write([]byte) (int, error) { return 0, errorfs.ErrInjected }

// TestRestoreSettles checks that a restore answers requests whose answers are in
// the snapshot, and ends the halt of a node, because its state is good again.
func TestRestoreSettles(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	h := Header{ID: RequestID{9}}
	want := w.do(h, w.upload("ann", sized(gib, 1), 30))
	b := snapshotOf(t, w.f)

	o := testOptions(vfs.NewMem())
	o.OnHalt = func(error) {}
	f := openTest(t, o)
	p, other := f.ExpectResult(h.ID), f.ExpectResult(RequestID{8})
	if f.Apply(&raft.Log{Index: 1, Type: raft.LogCommand, Data: []byte("no envelope")}) == nil {
		t.Error("no halt")
	}
	if err := restore(f, b); err != nil {
		t.Fatal(err)
	}
	select {
	case r := <-p.Done():
		equal(t, "answer", r, want)
	default:
		t.Error("who waits has no answer")
	}
	if len(other.Done()) != 0 {
		t.Error("a request that nobody made is answered")
	}
	if err := f.WaitApplied(t.Context(), uint64(len(w.log))); err != nil {
		t.Error(err)
	}
	w.must(Deposit{EntryID: "d", Account: "ann", AmountCents: 1, Reference: "d"})
	if err := f.Apply(w.log[len(w.log)-1]); err != nil {
		t.Error(err)
	}
	equal(t, "state hash", stateHash(t, f), stateHash(t, w.f))
}

// TestSnapshotOutlivesRestore checks that a snapshot can still be written after a
// restore, and that its database is removed afterwards.
func TestSnapshotOutlivesRestore(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(Deposit{EntryID: "d", Account: "ann", AmountCents: 1, Reference: "d"})
	want, other := snapshotOf(t, w.f), snapshotOf(t, newCluster(t).f)
	snap, err := w.f.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	if err := restore(w.f, other); err != nil {
		t.Fatal(err)
	}
	var s sink
	if err := snap.Persist(&s); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(s.Bytes(), want) {
		t.Error("the snapshot has another state than the one that it was taken of")
	}
	snap.Release()
	names, err := w.f.opts.FS.List(testDir)
	if err != nil {
		t.Fatal(err)
	}
	equal(t, "databases", len(slices.DeleteFunc(names, func(n string) bool { return !strings.HasPrefix(n, "db-") })), 1)
}
