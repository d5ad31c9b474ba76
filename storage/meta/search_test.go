package meta

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/pebbledb"
	"ringbin/storage/table"
)

// This is a search through every interleaving, up to a depth, of upload, deletion, Condemn,
// erasing, ring changes and crashes (invariants I1, I12, I13). The metadata is real: the functions
// that Apply runs, on a real database. So is the rule that decides about copies. Only the nodes are
// a model: each has its copies, and a state of the metadata that may be behind. Ring A is {a, b},
// ring B is {b, c}, and R = W = 2. Time is counted in seconds, and the grace is two.

const (
	searchNodes = 3
	searchCIDs  = 2
	searchGrace = 2
)

var searchIDs = [searchNodes]storage.NodeID{"a", "b", "c"}

// copyAt is a copy on a node, or a receipt for one. Times are seconds since the
// start.
type copyAt struct {
	held      bool
	gen, time uint8
}

// searchWorld is everything at one moment. It is comparable, so that the search
// visits each world once.
type searchWorld struct {
	head     int32 // state at the end of the log
	nodes    [searchNodes]searchNode
	receipts [searchCIDs][searchNodes]copyAt
}

type searchNode struct {
	at     int32 // the state that the node has applied
	blind  bool  // it has crashed, and does not know yet what was committed by then
	copies [searchCIDs]copyAt
	doomed [searchCIDs]bool // to be erased after the lock was released; only with the bug noLock
}

// searchState is one state of the metadata.
type searchState struct {
	id    int32
	index uint64
	time  int64 // seconds
	kv    map[string]string
	cache *cached

	stands [searchNodes][searchCIDs]storage.Standing
	next   map[string]*searchState // by command; nil: it was refused
}

// mutant selects a deliberate bug.
type mutant struct {
	noLock     bool // a copy is judged without the lock, and erased some time later
	genIgnored bool // a copy is erased when its CID is condemned, however new it is
	noCondemn  bool // a commit ignores the generation of receipts
	noAge      bool // a commit ignores the age of receipts
	noOrphans  bool // not a bug: copies have no age, so generations alone must be enough
	noFloor    bool // records are dropped and the floor does not rise
	noCatchUp  bool // a node erases by its state from before a crash
	noChange   bool // receipts from before a change of the grace still count
	noFence    bool // receipts from before a node gave up its copy count when it is an owner again
}

type search struct {
	t      *testing.T
	db     *pebble.DB
	bug    mutant
	states []*searchState
	known  map[string]*searchState
	base   int32 // state that a node falls back to when it crashes
	cids   [searchCIDs]storage.CID
	rings  [2][]storage.NodeID
	grace  bool // also try to raise the grace
	early  bool // also try CondemnEarly, at Level5
	short  bool // all nodes are short of space, at Level8, and no receipt expires with age
}

func newSearch(t *testing.T, bug mutant) *search {
	t.Helper()
	db, err := pebble.Open("search", &pebble.Options{FS: vfs.NewMem(), Logger: quiet{}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	s := &search{t: t, db: db, bug: bug, known: map[string]*searchState{}}
	s.rings = [2][]storage.NodeID{{"a", "b"}, {"b", "c"}}
	for i := range s.cids {
		s.cids[i] = sized(1000, byte(i+1))
	}
	return s
}

type quiet struct{}

func (quiet) Infof(string, ...any)  {}
func (quiet) Errorf(string, ...any) {}
func (quiet) Fatalf(f string, a ...any) {
	panic(fmt.Sprintf(f, a...))
}

// blank returns the state with three nodes, a ring, and no content.
func (s *search) blank() *searchState {
	empty := &searchState{time: 10, kv: map[string]string{}, cache: &cached{nodes: map[storage.NodeID]Node{}, settings: ReleasedSettings()}}
	st := empty
	for _, id := range searchIDs {
		st = s.must(st, "node "+string(id), func(t *tx) {
			t.putNode(Header{}, PutNode{Node: testNode(id, 1)})
		})
	}
	st = s.must(st, "ring", func(t *tx) {
		t.setRing(Header{}, SetRing{Ring: testRing(1, 2, s.rings[0]...)})
	})
	if s.early {
		st = s.must(st, "level", func(t *tx) {
			t.newest = Level5
			t.raiseLevel(Header{}, RaiseLevel{Level: Level5, Members: searchIDs[:]})
		})
	}
	if s.short {
		st = s.must(st, "level", func(t *tx) {
			t.newest = Level8
			t.raiseLevel(Header{}, RaiseLevel{Level: Level8, Members: searchIDs[:]})
			t.setSettings(Header{}, SetSettings{Patch: SettingsPatch{Copies: new(2)}})
		})
		return s.must(st, "grace", s.setGrace(3600))
	}
	return s.must(st, "grace", s.setGrace(searchGrace))
}

// tickSeconds returns how much time passes in one step.
func (s *search) tickSeconds() int64 {
	if s.short {
		return fenceLagMillis / 1000
	}
	return 1
}

func (s *search) setGrace(seconds int64) func(*tx) {
	return func(t *tx) {
		t.setSettings(Header{}, SetSettings{Patch: SettingsPatch{DeletionGraceSeconds: new(seconds)}})
	}
}

func (s *search) must(st *searchState, name string, run func(*tx)) *searchState {
	s.t.Helper()
	next := s.apply(st, name, 0, run)
	if next == nil {
		s.t.Fatalf("%s is refused", name)
	}
	return next
}

// apply runs one command on a state and caches the outcome. A refused command
// changes nothing and leaves no entry.
func (s *search) apply(st *searchState, name string, later int64, run func(*tx)) *searchState {
	if next, ok := st.next[name]; ok {
		return next
	}
	x := &tx{Tx: table.NewScratchTx(pebbledb.Wrap(s.db), st.kv), index: st.index + 1, now: clock.Times{}.After((st.time + later) * 1000), outcome: outcome{cache: st.cache}}
	defer func() { _ = x.Close() }()
	if st.next == nil {
		st.next = map[string]*searchState{}
	}
	if err := x.runWithRollback(func() { run(x) }); err != nil {
		if _, refused := errors.AsType[*storage.Error](err); !refused {
			s.t.Fatalf("%s halts: %v", name, err)
		}
		st.next[name] = nil
		return nil
	}
	if x.cacheChanged && (s.bug.noChange || s.bug.noFence) {
		c := *x.cache
		c.receiptsSince = 0
		x.cache = &c
	}
	next := s.intern(x)
	st.next[name] = next
	return next
}

// intern returns the one searchState with these contents.
func (s *search) intern(x *tx) *searchState {
	st := &searchState{index: x.index, time: x.now.Running / 1000, kv: map[string]string{}, cache: x.cache}
	table.ScanRange(x, nil, nil, func(k, v []byte) bool {
		if s.bug.noFloor && string(k) == string(singletonKey(singleFloor)) {
			return true
		}
		st.kv[string(k)] = string(v)
		return true
	})
	var name strings.Builder
	fmt.Fprintf(&name, "%d %d ", st.index, st.time)
	for _, k := range slices.Sorted(maps.Keys(st.kv)) {
		name.WriteString(k + "=" + st.kv[k] + ";")
	}
	if known := s.known[name.String()]; known != nil {
		return known
	}
	s.known[name.String()] = st
	st.id = int32(len(s.states))
	s.states = append(s.states, st)
	at := &state{cached: *st.cache, now: clock.Times{}.After(st.time * 1000)}
	for n, id := range searchIDs {
		for c, cid := range s.cids {
			st.stands[n][c] = at.erasureStanding(id, cid, cid, s.recordIn(st, cid))
		}
	}
	return st
}

// recordIn returns the record of some content in a state, or a zero one.
func (s *search) recordIn(st *searchState, cid storage.CID) (b blobRecord) {
	if v, ok := st.kv[string(key(tableBlobs).cid(cid))]; ok {
		if err := table.Unmarshal([]byte(v), &b); err != nil {
			s.t.Fatal(err)
		}
	}
	return b
}

func (s *search) state(id int32) *searchState { return s.states[id] }

// put stores bytes on a node. The receipt belongs to the upload that is under
// way.
func (s *search) put(w searchWorld, n, c int) searchWorld {
	at := s.state(w.nodes[n].at)
	held := w.nodes[n].copies[c]
	w.nodes[n].copies[c] = copyAt{held: true, gen: max(held.gen, uint8(at.index)), time: max(held.time, uint8(at.time))}
	w.receipts[c][n] = copyAt{held: true, gen: w.nodes[n].copies[c].gen, time: uint8(at.time)}
	return w
}

// commit proposes the upload with the receipts that it has so far.
func (s *search) commit(w searchWorld, c int) (searchWorld, bool) {
	var receipts []storage.Receipt
	for n, r := range w.receipts[c] {
		if !r.held {
			continue
		}
		gen, at := uint64(r.gen), int64(r.time)*1000
		if s.bug.noCondemn {
			gen = 1 << 60
		}
		if s.bug.noAge {
			at = s.state(w.head).time * 1000
		}
		receipts = append(receipts, storage.Receipt{Node: searchIDs[n], Incarnation: 1, CID: s.cids[c], Generation: gen, Time: at})
	}
	if len(receipts) < 2 {
		return w, false
	}
	w, ok := s.propose(w, fmt.Sprintf("commit %d %v", c, w.receipts[c]), 0, func(t *tx) {
		t.commitUpload(Header{}, CommitUpload{CID: s.cids[c], Days: 30, Receipts: receipts})
	})
	if ok {
		w.receipts[c] = [searchNodes]copyAt{}
	}
	return w, ok
}

func (s *search) propose(w searchWorld, name string, later int64, run func(*tx)) (searchWorld, bool) {
	next := s.apply(s.state(w.head), name, later, run)
	if next == nil {
		return w, false
	}
	w.head = next.id
	return w, true
}

// fate decides about a node's copy by the state that the node has applied.
func (s *search) fate(w searchWorld, n, c int) storage.Fate {
	held := w.nodes[n].copies[c]
	if w.nodes[n].blind && !s.bug.noCatchUp {
		return storage.FateKeep
	}
	info := storage.BlobInfo{CID: s.cids[c], Generation: uint64(held.gen), Time: int64(held.time) * 1000}
	if s.bug.genIgnored {
		info.Generation = 0
	}
	if s.bug.noOrphans {
		info.Time = 1 << 40
	}
	st := s.state(w.nodes[n].at).stands[n][c]
	st.ShortOfSpace = s.short
	fate := st.Fate(info)
	if fate == storage.FateMoved {
		for _, witness := range st.Witnesses {
			if !w.nodes[slices.Index(searchIDs[:], witness.Node)].copies[c].held {
				return storage.FateKeep
			}
		}
	}
	return fate
}

// synced lets a node fetch everything that the next ring gives it, and report
// that.
func (s *search) synced(w searchWorld, n int) (searchWorld, bool) {
	at := s.state(w.nodes[n].at)
	next := at.cache.next
	if next == nil {
		return w, false
	}
	for c, cid := range s.cids {
		if !at.stands[n][c].Referenced || !next.Owns(searchIDs[n], cid) || w.nodes[n].copies[c].held {
			continue
		}
		from := slices.IndexFunc(w.nodes[:], func(o searchNode) bool { return o.copies[c].held })
		if from < 0 {
			return w, false
		}
		w.nodes[n].copies[c] = copyAt{held: true, gen: uint8(at.index), time: uint8(at.time)}
	}
	return s.propose(w, fmt.Sprintf("synced %d of %d", n, next.Version), 0, func(t *tx) {
		t.recordRingSynced(Header{}, RingSynced{Node: searchIDs[n], Incarnation: 1, Version: next.Version})
	})
}

// setRing proposes the ring that is not current.
func (s *search) setRing(w searchWorld) (searchWorld, bool) {
	cur := s.state(w.head).cache.ring
	owners := s.rings[0]
	if cur.Nodes[0].ID == "a" {
		owners = s.rings[1]
	}
	return s.propose(w, "set ring", 0, func(t *tx) {
		t.setRing(Header{}, SetRing{From: cur.Version, Ring: testRing(cur.Version+1, 2, owners...)})
	})
}

// step calls each with every world that is one step away.
func (s *search) step(w searchWorld, each func(what string, next searchWorld)) {
	try := func(what string, next searchWorld, ok bool) {
		if ok && next != w {
			each(what, next)
		}
	}
	for c := range s.cids {
		next, ok := s.commit(w, c)
		try(fmt.Sprintf("commit %d", c), next, ok)
		next, ok = s.propose(w, fmt.Sprintf("delete %d", c), 0, func(t *tx) {
			t.deleteReference(Header{}, DeleteReference{CID: s.cids[c]})
		})
		try(fmt.Sprintf("delete %d", c), next, ok)
		if s.state(w.head).stands[0][c].Waiting {
			next, ok = s.propose(w, fmt.Sprintf("condemn %d", c), 0, func(t *tx) {
				res := t.condemn(Header{}, Condemn{CIDs: s.cids[c : c+1]})
				if res.Condemned == 0 {
					refuse(storage.KindConflict, "too_early", nil)
				}
			})
			try(fmt.Sprintf("condemn %d", c), next, ok)
		}
		if s.early { // in any state, because the proposer's selection may be outdated
			next, ok = s.propose(w, fmt.Sprintf("condemn %d early", c), 0, s.condemnEarly(c))
			try(fmt.Sprintf("condemn %d early", c), next, ok)
		}
		for n := range searchNodes {
			try(fmt.Sprintf("put %d on %s", c, searchIDs[n]), s.put(w, n, c), true)
			if !w.nodes[n].copies[c].held {
				continue
			}
			erased := w
			erased.nodes[n].copies[c], erased.nodes[n].doomed[c] = copyAt{}, false
			if s.bug.noLock {
				doomed := w
				doomed.nodes[n].doomed[c] = true
				try(fmt.Sprintf("judge %d on %s", c, searchIDs[n]), doomed, s.fate(w, n, c) != storage.FateKeep)
				try(fmt.Sprintf("erase %d on %s", c, searchIDs[n]), erased, w.nodes[n].doomed[c])
				continue
			}
			try(fmt.Sprintf("erase %d on %s", c, searchIDs[n]), erased, s.fate(w, n, c) != storage.FateKeep)
		}
	}
	s.stepCluster(w, try)
}

// condemnEarly applies the command under a quota that any deleted content exceeds, but that refuses no upload.
func (s *search) condemnEarly(c int) func(*tx) {
	return func(t *tx) {
		usual, tight := t.cache, *t.cache
		tight.settings.AnonymousQuotaBytes = 1
		t.cache = &tight
		res := t.condemnEarly(Header{}, CondemnEarly{CIDs: s.cids[c : c+1]})
		t.cache = usual
		refuseIf(res.Condemned == 0, storage.KindConflict, "none")
	}
}

// stepCluster tries the steps that are not about one CID.
func (s *search) stepCluster(w searchWorld, try func(what string, next searchWorld, ok bool)) {
	next, ok := s.propose(w, "tick", s.tickSeconds(), func(*tx) {})
	try("tick", next, ok)
	next, ok = s.propose(w, "drop condemned", 0, func(t *tx) {
		res := t.dropCondemned(Header{}, DropCondemned{Limit: 10})
		if res.Dropped == 0 {
			refuse(storage.KindConflict, "none", nil)
		}
	})
	try("drop condemned", next, ok)
	next, ok = s.setRing(w)
	try("set ring", next, ok)
	if ring := s.state(w.head).cache.next; ring != nil {
		next, ok = s.propose(w, "abort ring", 0, func(t *tx) {
			t.abortRing(Header{}, AbortRing{Version: ring.Version})
		})
		try("abort ring", next, ok)
	}
	if s.grace {
		next, ok = s.propose(w, "raise the grace", 0, s.setGrace(3*searchGrace))
		try("raise the grace", next, ok)
	}
	for n := range searchNodes {
		applied := w
		applied.nodes[n].at, applied.nodes[n].blind = w.head, false
		try("apply on "+string(searchIDs[n]), applied, true)
		crashed := w
		crashed.nodes[n].at, crashed.nodes[n].blind = s.base, true
		try("crash of "+string(searchIDs[n]), crashed, s.state(w.nodes[n].at).index > s.state(s.base).index)
		next, ok := s.synced(w, n)
		try("synced on "+string(searchIDs[n]), next, ok)
	}
}

// broken returns what is wrong if a reference has fewer than W copies on owners.
func (s *search) broken(w searchWorld) string {
	head := s.state(w.head)
	for c, cid := range s.cids {
		if !head.stands[0][c].Referenced {
			continue
		}
		copies := 0
		for _, o := range head.cache.ring.OwnersOf(cid) {
			if w.nodes[slices.Index(searchIDs[:], o.ID)].copies[c].held {
				copies++
			}
		}
		if copies < head.cache.ring.W {
			return fmt.Sprintf("content %d is referenced and has %d copies on owners", c, copies)
		}
	}
	return ""
}

// found is a way to a broken world.
type found struct {
	what  string
	steps []string
}

// explore visits every world that is up to depth steps away, until one is broken.
func explore[W comparable](from W, depth int, step func(W, func(string, W)), broken func(W) string) (bad *found, worlds int) {
	type origin struct {
		from W
		what string
	}
	seen := map[W]origin{from: {}}
	edge := []W{from}
	path := func(w W) (steps []string) {
		for w != from {
			o := seen[w]
			steps = append(steps, o.what)
			w = o.from
		}
		slices.Reverse(steps)
		return steps
	}
	for range depth {
		var beyond []W
		for _, w := range edge {
			step(w, func(what string, next W) {
				if _, known := seen[next]; known || bad != nil {
					return
				}
				seen[next] = origin{w, what}
				if why := broken(next); why != "" {
					bad = &found{what: why, steps: path(next)}
					return
				}
				beyond = append(beyond, next)
			})
			if bad != nil {
				return bad, len(seen)
			}
		}
		edge = beyond
	}
	return nil, len(seen)
}

// start returns a world in which content 1 is live on a and b, and content 0 went
// through the given steps. All nodes have applied everything.
func (s *search) start(prepare ...string) searchWorld {
	s.t.Helper()
	var w searchWorld
	w.head = s.blank().id
	settle := func() {
		for n := range w.nodes {
			w.nodes[n].at = w.head
		}
	}
	do := func(next searchWorld, ok bool) {
		if !ok {
			s.t.Fatal("a step of the beginning is refused")
		}
		w = next
		settle()
	}
	upload := func(c int) {
		do(s.put(s.put(w, 0, c), 1, c), true)
		do(s.commit(w, c))
	}
	settle()
	upload(1)
	for _, step := range prepare {
		if step == "upload" {
			upload(0)
			continue
		}
		var next searchWorld
		ok := false
		s.step(w, func(what string, to searchWorld) {
			if what == step {
				next, ok = to, true
			}
		})
		do(next, ok)
	}
	s.base = w.head
	return w
}
