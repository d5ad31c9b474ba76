package standby

import (
	"bytes"
	"context"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"ringbin/cluster"
	"ringbin/node/feed"
	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/meta"
	"ringbin/storage/table"
)

const testDate = 1_700_000_000_000

// scriptedPrimary serves the feed of a real state machine, without a node.
type scriptedPrimary struct {
	t        *testing.T
	fsm      *meta.FSM
	entries  []feed.Entry
	content  map[storage.CID][]byte // nil: unreadable; absent: erased
	about    feed.Batch             // the fields that describe the cluster
	tamper   func(*feed.Batch)
	takeover feed.Takeover

	logErr, snapshotErr, reportErr, takeOverErr error
}

func newScriptedPrimary(t *testing.T, level meta.Level) *scriptedPrimary {
	t.Helper()
	fsm, err := meta.Open("/meta", meta.Options{FS: vfs.NewMem(), Brief: true})
	must(t, err)
	t.Cleanup(func() { must(t, fsm.Close()) })

	p := &scriptedPrimary{t: t, fsm: fsm, content: map[storage.CID][]byte{}, about: feed.Batch{Cluster: "a", Now: testDate}}
	p.commit(meta.PutNode{Node: meta.Node{ID: "n", Name: "n", Incarnation: 1, Capacity: 1}})
	p.commit(meta.RaiseLevel{Level: level, Members: []storage.NodeID{"n"}})
	p.commit(meta.SetRing{Ring: storage.Ring{
		Version: 1, R: 1, W: 1,
		Nodes:  []storage.RingNode{{ID: "n", Incarnation: 1, Capacity: 1}},
		Owners: slices.Repeat([][]uint16{{0}}, storage.Partitions),
	}})
	p.commit(meta.CreateAccount{ID: "owner", Email: "owner@example.com", Name: "Owner"})
	return p
}

func (p *scriptedPrimary) encode(request byte, c meta.Command) []byte {
	command, err := meta.EncodeCommand(meta.Header{ID: meta.RequestID{request}}, c)
	must(p.t, err)
	return table.EncodeEntry(clock.Stamp{Running: testDate}, [][]byte{command})
}

func (p *scriptedPrimary) commit(c meta.Command, blobs ...storage.CID) {
	index := p.fsm.AppliedIndex() + 1
	e := feed.Entry{Index: index, Term: 1, Date: testDate, Data: p.encode(byte(index), c), Blobs: blobs}
	must(p.t, cluster.ApplyOffline(p.fsm, e.Index, e.Term, e.Data))
	p.entries = append(p.entries, e)
}

func (p *scriptedPrimary) storeContent(name string) storage.CID {
	content := []byte(strings.Repeat(name, 200))
	cid := storage.SumCID(content)
	p.content[cid] = content
	return cid
}

// putNote commits a reference to a new blob. The note burns after reading if it has a sealed key.
func (p *scriptedPrimary) putNote(name string, sealed []byte) storage.CID {
	cid := p.storeContent(name)
	receipt := storage.Receipt{Node: "n", Incarnation: 1, CID: cid, Generation: p.fsm.AppliedIndex(), Time: testDate}
	p.commit(meta.CreateNote{
		Hash: name, Code: "c-" + name, Account: "owner", Language: "go", Created: testDate,
		CID: cid, Burn: sealed != nil, Sealed: sealed, Receipts: []storage.Receipt{receipt},
	}, cid)
	if sealed != nil {
		p.entries[len(p.entries)-1].Burnable = []storage.CID{cid}
	}
	return cid
}

func (p *scriptedPrimary) handOverToOther(forced bool) {
	p.commit(meta.ReportFollower{Name: "other", Log: "other", Index: 1, Standby: true})
	p.commit(meta.BeginHandover{Name: "other"})
	p.commit(meta.CompleteHandover{Log: "other", Applied: p.fsm.AppliedIndex(), Successor: "b", Forced: forced})
}

func (p *scriptedPrimary) becomeSuccessor() {
	p.commit(meta.CancelHandover{Force: true})
	p.about.Cluster = "b"
	p.about.Former = []string{"a"}
}

func (p *scriptedPrimary) Log(_ context.Context, after feed.Position) (feed.Batch, error) {
	b := p.about
	b.Head = p.entries[len(p.entries)-1].Position()
	if after.Index == 0 {
		b.Break = feed.Start
		return b, p.logErr
	}

	_, hash, err := p.fsm.StateHash()
	b.StateHash = hash[:]
	b.Entries = slices.Clone(p.entries[after.Index:])
	if p.tamper != nil {
		p.tamper(&b)
	}
	return b, err
}

func (p *scriptedPrimary) Report(_ context.Context, progress feed.Progress) error {
	p.about.Reported = map[string]uint64{progress.Log: progress.Index}
	return p.reportErr
}

type bufferSink struct {
	raft.DiscardSnapshotSink

	data bytes.Buffer
}

func (s *bufferSink) Write(b []byte) (int, error) { return s.data.Write(b) }

func (p *scriptedPrimary) Snapshot(context.Context) (io.ReadCloser, string, error) {
	snapshot, err := p.fsm.Snapshot()
	must(p.t, err)
	defer snapshot.Release()

	var sink bufferSink
	must(p.t, snapshot.Persist(&sink))
	return io.NopCloser(&sink.data), p.about.Cluster, p.snapshotErr
}

func (p *scriptedPrimary) Blob(_ context.Context, cid storage.CID) (io.ReadCloser, error) {
	content, exists := p.content[cid]
	switch {
	case !exists:
		return nil, &storage.Error{Kind: storage.KindGone}
	case content == nil:
		return nil, &storage.Error{Kind: storage.KindNotFound}
	}
	return io.NopCloser(bytes.NewReader(content)), nil
}

func (p *scriptedPrimary) Bundle(_ context.Context, cids []storage.CID) (feed.Bundle, error) {
	var bundle feed.Bundle
	for _, cid := range cids {
		bundle = append(bundle, p.content[cid])
	}
	return bundle, nil
}

func (p *scriptedPrimary) TakeOver(_ context.Context, t feed.Takeover) error {
	p.takeover = t
	return p.takeOverErr
}

// rig is a standby in memory whose rounds a test runs one by one.
type rig struct {
	t       *testing.T
	primary *scriptedPrimary
	o       FollowOptions
	f       *follower // of the last run
}

func withRig(t *testing.T, test func(*rig)) {
	t.Helper()
	withRigAtLevel(t, meta.LevelNewest, test)
}

func withRigAtLevel(t *testing.T, level meta.Level, test func(*rig)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Helper()
		r := &rig{t: t, primary: newScriptedPrimary(t, level)}
		r.o.Options = Options{DataDir: "/data", FS: vfs.NewMem(), RaftLog: cluster.LogPebble}
		r.o.Source = r.primary
		test(r)
	})
}

func runScenarios(t *testing.T, scenarios map[string]func(*rig)) {
	t.Helper()
	for name, scenario := range scenarios {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withRig(t, scenario)
		})
	}
}

// run is one process of the standby, which must start in the given phase.
func (r *rig) run(first phase, during func()) {
	r.t.Helper()
	must(r.t, withSite(r.t.Context(), r.o.Options, func(ctx context.Context, s *site) error {
		if err := s.prepare(ctx, r.o); err != nil {
			return err
		}
		r.o.Resync = false
		if err := s.open(ctx, -1); err != nil {
			return err
		}

		r.f = newFollower(s, r.primary, nil)
		r.wantPhase(first, nil)
		during()
		must(r.t, r.f.close())
		return context.Cause(ctx)
	}))
}

// follow runs a new standby until it has caught up, and then calls a function.
func (r *rig) follow(then func()) {
	r.t.Helper()
	r.run(phaseEmpty, func() {
		r.rounds(phaseCopying, phaseReplaying, phaseSparing, phaseFollowing)
		then()
	})
}

func (r *rig) resyncAndKeep() {
	r.t.Helper()
	r.o.Resync = true
	r.run(phaseResync, func() { r.rounds(phaseCopying, phaseReplaying, phaseSparing, phaseKeeping) })
}

// rounds runs one round for each phase, which the round must lead to.
func (r *rig) rounds(phases ...phase) {
	r.t.Helper()
	for _, want := range phases {
		_, err := r.f.step(r.t.Context())
		r.wantPhase(want, err)
	}
}

// roundWith runs a round with a new entry, and changes its batch.
func (r *rig) roundWith(tamper func(*feed.Batch), want phase) {
	r.t.Helper()
	r.primary.commit(meta.Tick{})
	r.primary.tamper = tamper
	r.rounds(want)
	r.primary.tamper = nil
}

// wantPhase also checks that the deletion rule obeys the phase.
func (r *rig) wantPhase(want phase, outcome error) {
	r.t.Helper()
	if got := r.f.phase.get(); got != want {
		r.t.Errorf("the phase is %s, want %s: %v", got, want, outcome)
	}

	garbage, _ := randomBlob(9, 200)
	if r.f.current != nil && r.erases(garbage) != (want == phaseFollowing) {
		r.t.Errorf("in phase %s, garbage is erased: %t", want, r.erases(garbage))
	}
}

// erases reports whether a collection would erase an old copy of a blob.
func (r *rig) erases(cid storage.CID) bool {
	all, err := r.f.upkeep.standings([]storage.CID{cid})
	must(r.t, err)
	all[0].Settled = true
	return all[0].Fate(storage.BlobInfo{}) != storage.FateKeep
}

func (r *rig) check(holds bool, what string) {
	r.t.Helper()
	if !holds {
		r.t.Errorf("not true: %s", what)
	}
}

// wantRefusal requires an error with a text, or no error if that is empty.
func wantRefusal(t *testing.T, what string, err error, text string) {
	t.Helper()
	switch {
	case err == nil && text != "":
		t.Errorf("%s: not refused with %q", what, text)
	case err != nil && (text == "" || !strings.Contains(err.Error(), text)):
		t.Errorf("%s: got %v, want %q", what, err, text)
	}
}
