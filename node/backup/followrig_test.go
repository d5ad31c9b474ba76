package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/cluster/layout"
	"ringbin/node/feed"
	"ringbin/node/internal/stores"
	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/meta"
	"ringbin/storage/table"
)

// memFiles is a target in memory that knows what a power cut can leave of it.
type memFiles struct {
	mu           sync.Mutex
	now, durable map[string][]byte
	onSync       func(afterCut *memFiles) // is called for some of those states before each sync
	onList       func(folder string)
}

func (m *memFiles) state() map[string][]byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.now)
}

// set removes the file for nil.
func (m *memFiles) set(name string, data []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.now[name] = data
}

func (m *memFiles) open(_ context.Context, name string) (io.ReadCloser, error) {
	if data := m.state()[name]; data != nil {
		return io.NopCloser(bytes.NewReader(data)), nil
	}
	return nil, storage.E(name, storage.KindNotFound, os.ErrNotExist)
}

func (m *memFiles) put(_ context.Context, name string, body io.Reader, _ int64) error {
	data, err := io.ReadAll(body)
	if err == nil {
		m.set(name, data)
	}
	return err
}

func (m *memFiles) size(_ context.Context, name string) (int64, error) {
	return cmp.Or(int64(len(m.state()[name])), -1), nil
}

// sync first tries the cuts that keep only one of the pending changes, and those that lose only one.
func (m *memFiles) sync() error {
	now := m.state()
	for name, data := range now {
		if m.onSync != nil && !bytes.Equal(data, m.durable[name]) {
			only, others := maps.Clone(m.durable), maps.Clone(now)
			only[name], others[name] = data, m.durable[name]
			m.onSync(&memFiles{now: only})
			m.onSync(&memFiles{now: others})
		}
	}
	m.durable = now
	return nil
}

func (m *memFiles) list(_ context.Context, folder string, each func(string, int64) error) (err error) {
	for name, data := range m.state() {
		if err == nil && data != nil && strings.HasPrefix(name, folder+"/") {
			err = each(name, int64(len(data)))
		}
	}
	if m.onList != nil {
		m.onList(folder)
	}
	return err
}

func (m *memFiles) removeAll(ctx context.Context, folder string, unneeded func(string) (bool, error)) (removed int64, err error) {
	err = m.list(ctx, folder, func(name string, _ int64) error {
		goes, err := unneeded(name)
		if goes {
			m.set(name, nil)
			removed++
		}
		return err
	})
	return removed, err
}

func (*memFiles) withLock(ctx context.Context, _ use, work func(context.Context) error) error {
	return work(ctx)
}

func (*memFiles) close() {}

// followRig is a cluster's metadata and a continuous backup of it, whose steps a test takes one by one in virtual time.
type followRig struct {
	t   *testing.T
	fsm *meta.FSM

	entries   []feed.Entry // by index, from 1
	hashes    []string
	live      [][]storage.CID
	compacted uint64
	ahead     time.Duration // of the clocks
	blobs     map[storage.CID][]byte
	failing   map[storage.CID]storage.Kind
	reported  feed.Progress
	problems  string

	files *memFiles
	tg    *target
	s     *shipper
}

const testKeep = 10 * time.Minute

func withFollowRig(t *testing.T, test func(r *followRig)) {
	t.Helper()
	withClusterAtLevel(t, meta.LevelNewest, func(r *followRig) {
		r.snapshot()
		test(r)
	})
}

// withClusterAtLevel is like withFollowRig, but the follower has no snapshot yet.
func withClusterAtLevel(t *testing.T, level meta.Level, test func(r *followRig)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := &followRig{
			t: t, entries: make([]feed.Entry, 1), hashes: make([]string, 1), live: make([][]storage.CID, 1),
			blobs: map[storage.CID][]byte{}, failing: map[storage.CID]storage.Kind{}, files: &memFiles{now: map[string][]byte{}},
		}
		r.tg = &target{files: r.files, logger: slog.New(slog.DiscardHandler), work: t.TempDir()}
		r.rewind(0)
		defer func() { r.must(r.fsm.Close()) }()
		ring, err := layout.ComputeRing(nil, []storage.RingNode{{ID: "n1", Incarnation: 1, Capacity: 1}}, 1)
		r.must(err)
		r.do(meta.PutNode{Node: meta.Node{ID: "n1", Name: "n1", Incarnation: 1, Capacity: 1}}, meta.SetRing{Ring: ring},
			meta.RaiseLevel{Level: level, Members: []storage.NodeID{"n1"}},
			meta.CreateAccount{ID: "ann", Email: "ann@example.org"}, meta.CreateBucket{Name: "photos", Account: "ann"})
		r.restart()
		test(r)
	})
}

func (r *followRig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// rewind rolls the cluster back to an index.
func (r *followRig) rewind(index uint64) {
	if r.fsm != nil {
		r.must(r.fsm.Close())
	}
	var err error
	r.fsm, err = meta.Open("meta", meta.Options{FS: vfs.NewMem()})
	r.must(err)
	r.entries, r.hashes, r.live = r.entries[:index+1], r.hashes[:index+1], r.live[:index+1]
	for _, e := range r.entries[1:] {
		r.must(cluster.ApplyOffline(r.fsm, e.Index, 1, e.Data))
	}
}

// do commits each command a second after the last, and returns the final entry.
func (r *followRig) do(commands ...meta.Command) (e feed.Entry) {
	r.t.Helper()
	for _, c := range commands {
		time.Sleep(time.Second)
		var h meta.Header
		_, _ = rand.Read(h.ID[:])
		encoded, err := meta.EncodeCommand(h, c)
		r.must(err)
		e = feed.Entry{Index: uint64(len(r.entries)), Term: 1, Date: time.Now().Add(r.ahead).UnixMilli()}
		e.Data = table.EncodeEntry(clock.Stamp{Running: time.Now().UnixMilli(), Date: e.Date}, [][]byte{encoded})
		summary, err := meta.SummarizeEntry(e.Data)
		result := r.fsm.ExpectResult(h.ID)
		r.must(err)
		r.must(cluster.ApplyOffline(r.fsm, e.Index, 1, e.Data))
		if refusal := (<-result.Done()).Err; refusal != nil {
			r.t.Fatalf("%T: %v", c, refusal)
		}
		var live []storage.CID
		r.must(stores.ForEachLiveBlob(r.t.Context(), r.fsm, func(b meta.Blob) error { live = append(live, b.CID); return nil }))
		e.Blobs, e.Burnable = summary.Blobs, summary.Burnable
		r.entries, r.hashes, r.live = append(r.entries, e), append(r.hashes, manifestFromMetadata(r.fsm).StateHash), append(r.live, live)
	}
	return e
}

func (r *followRig) store(word string) (storage.CID, []storage.Receipt) {
	content := []byte(strings.Repeat(word, storage.InlineMax+1))
	cid := storage.SumCID(content)
	r.blobs[cid] = content
	return cid, []storage.Receipt{{Node: "n1", Incarnation: 1, CID: cid, Generation: r.fsm.AppliedIndex(), Time: time.Now().UnixMilli()}}
}

func (r *followRig) put(key, word string) feed.Entry {
	cid, receipts := r.store(word)
	return r.do(meta.PutObject{Bucket: "photos", Key: key, CID: cid, ETag: "e", Receipts: receipts})
}

func (r *followRig) addNote(hash string) feed.Entry {
	cid, receipts := r.store(hash)
	return r.do(meta.CreateNote{Hash: hash, Code: "c-" + hash, Account: "ann", Language: "go", Burn: true, Sealed: []byte{1}, CID: cid, Receipts: receipts, Created: r.fsm.Now()})
}

func (r *followRig) Snapshot(context.Context) (io.ReadCloser, string, error) {
	stream, err := r.fsm.OpenSnapshotStream()
	r.must(err)
	defer stream.Close()
	var b bytes.Buffer
	return io.NopCloser(&b), "c", stream.Write(&b)
}

func (r *followRig) Blob(_ context.Context, cid storage.CID) (io.ReadCloser, error) {
	if kind, fails := r.failing[cid]; fails {
		return nil, storage.E("test", kind, os.ErrNotExist)
	}
	return io.NopCloser(bytes.NewReader(r.blobs[cid])), nil
}

func (r *followRig) Log(_ context.Context, after feed.Position) (feed.Batch, error) {
	last, hash, err := r.fsm.StateHash()
	b := feed.Batch{Cluster: "c", StateHash: hash[:], HandedTo: r.fsm.Handover().Log, Head: r.entries[last].Position()}
	switch {
	case after.Index == 0:
		b.Break = feed.Start
	case after.Index < r.compacted:
		b.Break = feed.Gap
	case after.Index > last || r.entries[after.Index].Position().Digest != after.Digest:
		b.Break = feed.Fork
	default:
		b.Entries = slices.Clone(r.entries[after.Index+1:])
		b.Changes = slices.ContainsFunc(b.Entries, func(e feed.Entry) bool {
			summary, _ := meta.SummarizeEntry(e.Data)
			return summary.Changes
		})
	}
	return b, err
}

func (r *followRig) Report(_ context.Context, p feed.Progress) error {
	r.do(meta.ReportFollower{Name: p.Name, Log: p.Log, Index: p.Index, Reaches: p.Reaches, Problem: p.Problem})
	r.reported, r.problems = p, r.problems+p.Problem
	return nil
}

// restart replaces the follower, as an election does.
func (r *followRig) restart() {
	ctx := r.t.Context()
	c, err := r.tg.readCatalog(ctx)
	r.must(err)
	r.s, err = r.tg.newShipper(ctx, FollowOptions{CreateOptions: CreateOptions{Source: r, Prune: true, Keep: testKeep}, Feed: r, Name: "test", Every: 24 * time.Hour}, c)
	r.must(err)
	r.must(r.s.report(ctx))
}

func (r *followRig) ship() {
	r.t.Helper()
	if _, err := r.s.shipBatch(r.t.Context(), storeAll); err != nil {
		r.t.Fatalf("following has stopped: %v", err)
	}
}

func (r *followRig) snapshot() CreateReport {
	r.t.Helper()
	report, err := r.s.takeSnapshot(r.t.Context())
	r.must(err)
	return report
}

// pass lets time pass without changes.
func (r *followRig) pass(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); r.ship() {
		time.Sleep(silenceMax / 2)
	}
}

func (r *followRig) timeline() *Timeline {
	t, err := r.tg.readTimeline(r.t.Context())
	r.must(err)
	return t
}

// checkFiles checks that a target reaches as far as was reported, and has the files of every point that it lists.
func (r *followRig) checkFiles(files *memFiles) {
	r.t.Helper()
	tg, has := &target{files: files}, files.state()
	t, err := tg.readTimeline(r.t.Context())
	r.must(err)
	if last := t.Ranges[len(t.Ranges)-1].last; r.reported.Reaches != 0 && last < r.reported.Index {
		r.t.Fatalf("index %d was reported, but the backup ends at %d", r.reported.Index, last)
	}
	for _, l := range t.backups {
		state, lists, err := tg.readChunkIndex(r.t.Context(), l.Manifest)
		r.must(err)
		r.must(readInOrder(r.t.Context(), append(state, lists...), 1, tg.readChunk, func([]byte) error { return nil }))
	}
	for _, within := range t.Ranges {
		for i := within.first; i <= within.last; i++ {
			if slices.ContainsFunc(r.live[i], func(cid storage.CID) bool { return has[tg.blobName(cid)] == nil }) {
				r.t.Fatalf("point %d is listed, but lacks a blob", i)
			}
		}
	}
}

// open loads the state at the time of an entry, and compares it with the cluster's.
func (r *followRig) open(e feed.Entry, use func(*pastState)) {
	r.t.Helper()
	p, err := r.tg.openPoint(r.t.Context(), formatDate(e.Date), false)
	r.must(err)
	defer func() { r.must(p.close()) }()
	if p.point.Index != e.Index || p.point.StateHash != r.hashes[e.Index] {
		r.t.Fatalf("the time of entry %d gives %+v", e.Index, p.point)
	}
	use(p)
}

func (r *followRig) restores(entries ...feed.Entry) {
	r.t.Helper()
	for _, e := range entries {
		r.open(e, func(*pastState) {})
	}
}

// refuses checks that the time of an entry is refused, and that each alternative which the message names works.
func (r *followRig) refuses(e feed.Entry, why string, alternatives int) {
	r.t.Helper()
	p, err := r.tg.openPoint(r.t.Context(), formatDate(e.Date), false)
	if err == nil {
		r.must(p.close())
	}
	names := regexp.MustCompile(`--at (\d+@\d+)`).FindAllStringSubmatch(fmt.Sprint(err), -1)
	if !strings.Contains(fmt.Sprint(err), why) || len(names) != alternatives {
		r.t.Fatalf("entry %d is not refused with %q: %v", e.Index, why, err)
	}
	for _, name := range names {
		p, err := r.tg.openPoint(r.t.Context(), name[1], false)
		r.must(err)
		r.must(p.close())
	}
}
