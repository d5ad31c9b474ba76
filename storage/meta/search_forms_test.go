package meta

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/testcluster/testenv"
)

// This is a search like that of search_test.go, for one content in two forms (invariants I1, I12, I13, I21). It tries every
// order of storing, committing, uploading, deleting, erasing, ring changes, crashes, failing disks, a restore and a recovery.
//
// The shards of 4+2 are three pairs, which the model stores and erases together. In ring A, the nodes a, b and c own one
// pair each, and a and b own the replicas. In ring B, a and b have swapped their pairs, and b and c own the replicas.
// The model has one partition, one scheme and a constant grace period, and a recovery starts from the newest state.
// Node c is the one that a restore fills, or that a recovery leaves.

const (
	wholeBlob = 3 // index of the replica, after the three pairs
	survivor  = 2
)

var blobNames = [...]string{"pair 0", "pair 1", "pair 2", "the replica"}

type formNode struct {
	at    int32 // the state that the node has applied
	blind bool  // it has crashed, and does not know yet what was committed by then
	blobs [len(blobNames)]copyAt
}

type formWorld struct {
	head     int32
	nodes    [searchNodes]formNode
	receipts [searchNodes][len(blobNames)]copyAt
	alone    bool // a and b are gone
	damaged  bool // blobs were lost to a disk or a recovery since the last upload, so the form need not be complete
	fatal    bool // an erasure has made the content unreadable, or was of the last remains
}

// formBug selects a deliberate bug.
type formBug struct {
	atOnce       bool // a replaced blob is erased without a grace period
	oldReceipts  bool // a commit ignores the age of receipts
	fourReceipts bool // shards are committed without the receipts for the last pair
	noWitnesses  bool // a node does not ask for the other blobs
	uploadKeeps  bool // an upload leaves the shards as the form
	silentOwner  bool // a move does not wait for a's report
	noCatchUp    bool // a node erases by its state from before a crash
	restoreKeeps bool // a restore leaves the shards as the form
}

type formSearch struct {
	*search

	bugs   formBug
	shards []storage.CID
	stands map[[3]int32]storage.Standing // by state, node and blob
}

func newFormSearch(t *testing.T, bugs formBug) *formSearch {
	t.Helper()
	s := &formSearch{search: newSearch(t, mutant{}), bugs: bugs, stands: map[[3]int32]storage.Standing{}}
	s.shards = shardRecord{Scheme: storage.Scheme42, Hashes: shardHashes(1)}.names(codable)
	return s
}

// graceSeconds returns the grace period. If the search is `short`, receipts outlast the lag of the fence.
func (s *formSearch) graceSeconds() int64 {
	if s.short {
		return 20
	}
	return searchGrace
}

func (s *formSearch) names(blob int) []storage.CID {
	if blob == wholeBlob {
		return []storage.CID{codable}
	}
	return s.shards[2*blob:][:2]
}

func blobOf(name storage.CID) int {
	if name.IsShard() {
		return name.ShardIndex() / 2
	}
	return wholeBlob
}

func nodeOf(id storage.NodeID) int { return slices.Index(searchIDs[:], id) }

// formRing returns ring A or B.
func formRing(version uint64, b bool) storage.Ring {
	ring, owners := withShards(testRing(version, 2, searchIDs[:]...), 0, 0, 1, 1, 2, 2), []uint16{0, 1}
	if b {
		ring, owners = withShards(ring, 1, 1, 0, 0, 2, 2), []uint16{1, 2}
	}
	ring.Owners = slices.Repeat([][]uint16{owners}, storage.Partitions)
	return ring
}

func (s *formSearch) standing(at int32, n, blob int) storage.Standing {
	k := [3]int32{at, int32(n), int32(blob)}
	if _, known := s.stands[k]; !known {
		st := s.state(at)
		view := &state{cached: *st.cache, now: clock.Times{}.After(st.time * 1000)}
		s.stands[k] = view.erasureStanding(searchIDs[n], s.names(blob)[0], codable, s.recordIn(st, codable))
	}
	return s.stands[k]
}

func (s *formSearch) command(w formWorld, name string, later int64, run func(*tx)) (formWorld, bool) {
	next := s.apply(s.state(w.head), name, later, run)
	if next != nil {
		w.head = next.id
	}
	return w, next != nil
}

// store puts a blob on a node, or confirms it.
func (s *formSearch) store(w formWorld, n, blob int) formWorld {
	at, held := s.state(w.nodes[n].at), w.nodes[n].blobs[blob]
	w.nodes[n].blobs[blob] = copyAt{held: true, gen: max(held.gen, uint8(at.index)), time: max(held.time, uint8(at.time))}
	return w
}

// receiptsFor returns the receipts that the coder or an upload has for some blobs, and takes them out of the world.
func (s *formSearch) receiptsFor(w *formWorld, blobs ...int) (all []storage.Receipt) {
	for n := range w.receipts {
		for _, blob := range blobs {
			r := w.receipts[n][blob]
			if s.bugs.fourReceipts && blob == 2 && n == 2 && !r.held {
				r = w.receipts[0][0]
			}
			if s.bugs.oldReceipts {
				r.time = uint8(s.state(w.head).time)
			}
			for _, name := range s.names(blob) {
				if r.held {
					all = append(all, storage.Receipt{Node: searchIDs[n], Incarnation: 1, CID: name, Generation: uint64(r.gen), Time: int64(r.time) * 1000})
				}
			}
		}
	}
	for n := range w.receipts {
		for _, blob := range blobs {
			w.receipts[n][blob] = copyAt{}
		}
	}
	return all
}

type tryFunc func(what string, next formWorld, ok bool)

// stepCommits tries the commands that take receipts.
func (s *formSearch) stepCommits(w formWorld, try tryFunc) {
	name := fmt.Sprint(w.receipts)
	coded := w
	if receipts := s.receiptsFor(&coded, 0, 1, 2); len(receipts) >= storage.ShardCount {
		next, ok := s.command(coded, "code "+name, 0, func(t *tx) {
			t.setForm(Header{}, SetForm{CID: codable, Scheme: storage.Scheme42, Hashes: shardHashes(1), Receipts: receipts})
		})
		try("code", next, ok)
	}
	receipts := s.receiptsFor(&w, wholeBlob)
	if len(receipts) == 0 {
		return
	}
	next, ok := s.command(w, "decode "+name, 0, func(t *tx) { t.setForm(Header{}, SetForm{CID: codable, Receipts: receipts}) })
	try("decode", next, ok)
	next, ok = s.command(w, "upload "+name, 0, func(t *tx) {
		before, _ := readBlobRecord(t, codable)
		t.commitUpload(Header{}, CommitUpload{CID: codable, Days: 30, Receipts: receipts})
		if b, _ := readBlobRecord(t, codable); s.bugs.uploadKeeps {
			b.Shards = before.Shards
			t.putBlob(codable, b)
		}
	})
	next.damaged = false
	try("upload", next, ok)
}

// mayErase decides about a node's blob by the state that the node has applied, and asks the witnesses.
func (s *formSearch) mayErase(w formWorld, n, blob int) bool {
	held, st := w.nodes[n].blobs[blob], s.standing(w.nodes[n].at, n, blob)
	st.ShortOfSpace = true // it only ever permits more erasures
	if s.bugs.atOnce && st.Replaced {
		st.Settled, st.Grace = true, 0
	}
	switch fate := st.Fate(storage.BlobInfo{Generation: uint64(held.gen), Time: int64(held.time) * 1000}); {
	case w.nodes[n].blind && !s.bugs.noCatchUp:
		return false
	case fate != storage.FateMoved || s.bugs.noWitnesses:
		return fate != storage.FateKeep
	}
	missing := func(x storage.Witness) bool { return !w.nodes[nodeOf(x.Node)].blobs[blobOf(x.CID)].held }
	return len(st.Witnesses) > 0 && !slices.ContainsFunc(st.Witnesses, missing)
}

// isReadable reports whether the nodes have a replica, or two different pairs.
func (w formWorld) isReadable() bool {
	var has [len(blobNames)]int
	for _, n := range w.nodes {
		for blob, c := range n.blobs {
			if c.held {
				has[blob] = 1
			}
		}
	}
	return has[wholeBlob] == 1 || has[0]+has[1]+has[2] >= 2
}

// stepBlob tries what can happen to one blob on one node. Only an owner gets a blob, but it may lag.
func (s *formSearch) stepBlob(w formWorld, n, blob int, try tryFunc) {
	what, head := fmt.Sprintf("%s on %s", blobNames[blob], searchIDs[n]), s.state(w.head).cache
	next := s.store(w, n, blob)
	next.receipts[n][blob] = copyAt{held: true, gen: next.nodes[n].blobs[blob].gen, time: uint8(s.state(w.nodes[n].at).time)}
	name := s.names(blob)[0]
	owns := head.ring.Owns(searchIDs[n], name) || head.next != nil && head.next.Owns(searchIDs[n], name)
	try("put "+what, next, owns && (blob == wholeBlob || w.isReadable()))
	if !w.nodes[n].blobs[blob].held {
		return
	}
	next = w
	next.nodes[n].blobs[blob] = copyAt{}
	erased := next
	erased.fatal = s.standing(w.head, n, blob).Referenced && !next.isReadable()
	try("erase "+what, erased, s.mayErase(w, n, blob))
	next.damaged = true
	try("a disk loses "+what, next, blob != wholeBlob && !w.receipts[n][blob].held)
}

// report lets a node fetch or compute what the next ring gives it, and report that.
func (s *formSearch) report(w formWorld, n int) (formWorld, bool) {
	next := s.state(w.nodes[n].at).cache.next
	if next == nil {
		return w, false
	}
	for blob := range blobNames {
		st := s.standing(w.nodes[n].at, n, blob)
		if st.Referenced && !st.Replaced && next.Owns(searchIDs[n], s.names(blob)[0]) && !w.nodes[n].blobs[blob].held && w.isReadable() {
			w = s.store(w, n, blob)
		}
	}
	reporters := searchIDs[n : n+1]
	if s.bugs.silentOwner && n == 1 {
		reporters = searchIDs[:2]
	}
	return s.command(w, fmt.Sprint("report ", n, next.Version), 0, func(t *tx) {
		for _, id := range reporters {
			if t.cache.next != nil {
				t.recordPartitionsSynced(Header{}, PartitionsSynced{Node: id, Incarnation: 1, Version: next.Version, Partitions: allPartitions()})
			}
		}
	})
}

// newEpoch leaves only node c, with the blobs that it has. A restore also gives it the replica from the backup.
func (s *formSearch) newEpoch(w formWorld, restore bool) (formWorld, bool) {
	c := NewEpoch{Node: testNode("c", 1), Ring: withShards(testRing(200, 1, "c"), 0, 0, 0, 0, 0, 0)}
	if restore {
		c.Ring.Shards, c.Former = nil, "cluster"
	}
	w, ok := s.command(w, "epoch "+c.Former, 0, func(t *tx) {
		t.newEpoch(Header{}, c)
		if b, _ := readBlobRecord(t, codable); s.bugs.restoreKeeps && !b.Shards.IsZero() {
			b.Shards.Current = t.cache.restores + 1
			t.putBlob(codable, b)
		}
	})
	after := formWorld{head: w.head, alone: true, damaged: !restore}
	after.nodes[survivor] = formNode{at: w.head, blobs: w.nodes[survivor].blobs}
	if restore {
		after.nodes[survivor].blobs[wholeBlob] = copyAt{held: true} // as old as a blob can be
	}
	return after, ok
}

// stepRings tries ring changes, a restore and a recovery.
func (s *formSearch) stepRings(w formWorld, try tryFunc) {
	head := s.state(w.head).cache
	next, ok := s.command(w, "set ring", 0, func(t *tx) {
		t.setRing(Header{}, SetRing{From: head.ring.Version, Ring: formRing(head.ring.Version+1, head.ring.Owners[0][0] == 0)})
	})
	try("set ring", next, ok)
	next, ok = s.command(w, "drop the places", 0, func(t *tx) {
		ring := *head.ring
		ring.Version, ring.Shards = ring.Version+1, nil
		t.setRing(Header{}, SetRing{From: head.ring.Version, Ring: ring})
	})
	try("drop the places for shards", next, ok && len(head.ring.Shards) > 0)
	if head.next != nil {
		next, ok = s.command(w, "abort ring", 0, func(t *tx) { t.abortRing(Header{}, AbortRing{Version: head.next.Version}) })
		try("abort ring", next, ok)
	}
	for n := range searchNodes {
		next, ok = s.report(w, n)
		try("report on "+string(searchIDs[n]), next, ok)
	}
	next, ok = s.newEpoch(w, true)
	try("restore", next, ok)
	next, ok = s.newEpoch(w, false)
	try("recover", next, ok)
}

func (s *formSearch) stepForms(w formWorld, each func(what string, next formWorld)) {
	try := func(what string, next formWorld, ok bool) {
		if ok && next != w {
			each(what, next)
		}
	}
	s.stepCommits(w, try)
	next, ok := s.command(w, "delete", 0, func(t *tx) { t.deleteReference(Header{}, DeleteReference{CID: codable}) })
	try("delete", next, ok)
	next, ok = s.command(w, "condemn", 0, func(t *tx) {
		refuseIf(t.condemn(Header{}, Condemn{CIDs: []storage.CID{codable}}).Condemned == 0, storage.KindConflict, "too_early")
	})
	try("condemn", next, ok)
	next, ok = s.command(w, "tick", s.graceSeconds(), func(*tx) {})
	try("a grace period", next, ok)
	if s.short {
		next, ok = s.command(w, "lag", fenceLagMillis/1000+1, func(*tx) {})
		try("the lag of the fence", next, ok)
	}
	first := survivor
	if !w.alone {
		first = 0
		s.stepRings(w, try)
	}
	for n := first; n < searchNodes; n++ {
		next = w
		next.nodes[n].at, next.nodes[n].blind = w.head, false
		try("apply on "+string(searchIDs[n]), next, true)
		next.nodes[n].at, next.nodes[n].blind = s.base, true
		try("crash of "+string(searchIDs[n]), next, !w.alone && w.nodes[n].at != s.base)
		for blob := range blobNames {
			s.stepBlob(w, n, blob, try)
		}
	}
}

// brokenForm returns what is wrong if an erasure was fatal, or if the form is incomplete although no disk has failed.
func (s *formSearch) brokenForm(w formWorld) string {
	if w.fatal {
		return "an erasure leaves referenced content unreadable"
	}
	ring := s.state(w.head).cache.ring
	for blob := range blobNames {
		st, name := s.standing(w.head, survivor, blob), s.names(blob)[0]
		copies := ring.CountOwners(name, func(o storage.RingNode) bool { return w.nodes[nodeOf(o.ID)].blobs[blob].held })
		if st.Referenced && !st.Replaced && (copies < ring.WriteQuorum(name) && !w.damaged || len(ring.OwnersOf(name)) == 0) {
			return fmt.Sprintf("%s is part of the form and has %d copies on owners", blobNames[blob], copies)
		}
	}
	return ""
}

// startForms returns the world after some steps, which all nodes have applied. A crash leads back to it, or to
// the step "checkpoint".
func (s *formSearch) startForms(steps []string) formWorld {
	s.t.Helper()
	empty := &searchState{time: 10, kv: map[string]string{}, cache: &cached{nodes: map[storage.NodeID]Node{}, settings: ReleasedSettings()}}
	w := formWorld{head: s.must(empty, "found", func(t *tx) {
		for _, id := range searchIDs {
			t.putNode(Header{}, PutNode{Node: testNode(id, 1)})
		}
		t.setRing(Header{}, SetRing{Ring: formRing(1, false)})
		t.setSettings(Header{}, SetSettings{Patch: SettingsPatch{DeletionGraceSeconds: new(s.graceSeconds()), ErasureCoding: new(CodingSetting("4+2")), Copies: new(2)}})
		if s.short {
			t.newest = Level8
			t.raiseLevel(Header{}, RaiseLevel{Level: Level8, Members: searchIDs[:]})
		}
	}).id}
	if !slices.Contains(steps, "checkpoint") {
		steps = then(steps, "checkpoint")
	}
	for _, step := range then(steps, "") {
		for n := range w.nodes {
			w.nodes[n].at = w.head
		}
		if step == "checkpoint" {
			s.base = w.head
		}
		from, found := w, step == "" || step == "checkpoint"
		s.stepForms(from, func(what string, next formWorld) {
			if what == step {
				w, found = next, true
			}
		})
		if !found {
			s.t.Fatalf("%q is not possible", step)
		}
	}
	return w
}

func then(start []string, more ...string) []string { return slices.Concat(start, more) }

// The worlds that the search of forms starts from.
var (
	replicasPut   = []string{"put the replica on a", "put the replica on b"}
	shardsPut     = []string{"put pair 0 on a", "put pair 1 on b", "put pair 2 on c"}
	formUploaded  = then(replicasPut, "upload", "a grace period")
	formPrepared  = then(formUploaded, shardsPut...)                                                   // the coder has six receipts
	formBoth      = then(formPrepared, "code", "a grace period")                                       // the replicas may go
	formCoded     = then(formBoth, "erase the replica on a", "erase the replica on b")                 // only shards are left
	formDecoding  = then(formCoded, replicasPut...)                                                    // an upload or the coder has receipts
	formDecoded   = then(formDecoding, "decode", "a grace period")                                     // the shards may go
	formMoving    = then(formPrepared, "set ring")                                                     // the receipts are from ring A
	formCodedRing = then(formCoded, "set ring")                                                        // the shards must move
	formMoved     = then(formCodedRing, "report on a", "report on b", "report on c", "a grace period") // former owners may erase
	formReturning = then(formMoved, "checkpoint", "set ring", "report on a")                           // a has reported a shard that it was about to erase
	formDeleted   = then(formCoded, "delete", "a grace period")                                        // it may be condemned
	formDamaged   = then(formBoth, "a disk loses pair 0 on a", "a disk loses pair 1 on b")             // only the replicas can be read
	formRestored  = then(formBoth, "restore")
	formRecovered = then(formCoded, "recover")
)

func TestNoChangeOfFormLosesContent(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for name, start := range map[string][]string{
		"uploaded": formUploaded, "prepared": formPrepared, "both forms": formBoth, "coded": formCoded, "decoding": formDecoding,
		"decoded": formDecoded, "coding during a ring change": formMoving, "a ring change": formCodedRing, "moved": formMoved,
		"moving back": formReturning, "deleted": formDeleted, "damaged": formDamaged, "restored": formRestored, "recovered": formRecovered,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newFormSearch(t, formBug{})
			bad, worlds := explore(s.startForms(start), formSearchDepth, s.stepForms, s.brokenForm)
			t.Logf("%d worlds, %d states of the metadata", worlds, len(s.states))
			if bad != nil {
				t.Errorf("%s after\n%s", bad.what, strings.Join(then(start, bad.steps...), "\n"))
			}
		})
	}
}

// TestNoEarlyErasureOfShardsLosesContent begins where the fence lets a node erase shards that still have valid receipts.
func TestNoEarlyErasureOfShardsLosesContent(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	s := newFormSearch(t, formBug{})
	s.short = true
	start := then(formPrepared, "the lag of the fence", "set ring", "report on a", "report on b", "report on c", "erase pair 0 on a")
	bad, worlds := explore(s.startForms(start), formSearchDepth, s.stepForms, s.brokenForm)
	t.Logf("%d worlds, %d states of the metadata", worlds, len(s.states))
	if bad != nil {
		t.Errorf("%s after\n%s", bad.what, strings.Join(then(start, bad.steps...), "\n"))
	}
}

const formSearchDepth = 5

// TestSearchOfFormsCatchesMutants checks that the search finds each bug within the same depth.
func TestSearchOfFormsCatchesMutants(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for name, c := range map[string]struct {
		start []string
		bug   formBug
	}{
		"erased at the command":            {formDecoding, formBug{atOnce: true}},
		"committed with expired receipts":  {formPrepared, formBug{oldReceipts: true}},
		"committed without all receipts":   {formUploaded, formBug{fourReceipts: true}},
		"erased without witnesses":         {formDamaged, formBug{noWitnesses: true}},
		"an upload rests on shards":        {formDecoding, formBug{uploadKeeps: true}},
		"moved without a shard":            {formCodedRing, formBug{silentOwner: true}},
		"erased by a state before a crash": {formReturning, formBug{noCatchUp: true}},
		"a restore keeps the form":         {formBoth, formBug{restoreKeeps: true}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newFormSearch(t, c.bug)
			bad, worlds := explore(s.startForms(c.start), formSearchDepth, s.stepForms, s.brokenForm)
			if bad == nil {
				t.Fatalf("not found in %d worlds", worlds)
			}
			t.Logf("found in %d worlds: %s after %s", worlds, bad.what, strings.Join(bad.steps, ", "))
		})
	}
}
