package replica

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/erasure"
)

// codedCluster has one coded content. Shard i belongs to node i+1, so this node owns the first. n1 to n3 own the replicas.
type codedCluster struct {
	*testCluster

	content []byte
	form    storage.Form
	shards  [storage.ShardCount][]byte
}

// inCodedCluster runs a test in virtual time, with the given shards on their owners.
func inCodedCluster(t *testing.T, stored []int, test func(t *testing.T, c *codedCluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &codedCluster{testCluster: newCluster(t, 7), content: content(1, storage.CodedMin+1001)}
		c.cur = ringOf(1, c.ids()...)
		c.cur.Owners = slices.Repeat([][]uint16{{0, 1, 2}}, storage.Partitions)
		c.cur.Shards = slices.Repeat([][]uint16{{0, 1, 2, 3, 4, 5}}, storage.Partitions)
		c.encode(storage.Scheme42)
		c.r.o.Form = func(storage.CID) (storage.Form, error) { return c.form, nil }
		c.alive = c.form.Shards
		for _, i := range stored {
			c.putOn(c.ids()[i], c.form.Shards[i], c.shards[i])
		}
		test(t, c)
	})
}

func (c *codedCluster) encode(scheme storage.Scheme) {
	c.form = storage.Form{Content: storage.SumCID(c.content), Scheme: scheme}
	e, err := erasure.NewEncoder(c.form.Scheme, int64(len(c.content)), func(offset, length int64) (storage.PieceReader, error) {
		return closingPieces{Closer: io.NopCloser(nil), Pieces: storage.NewPieces(func() ([]byte, error) { return c.content[offset:][:length], nil })}, nil
	})
	for err == nil {
		var stripe [][]byte
		stripe, err = e.NextStripe()
		for i := range stripe {
			c.shards[i] = append(c.shards[i], stripe[i]...)
		}
	}
	for i, b := range c.shards {
		hash := sha256.Sum256(b)
		c.form.Shards = append(c.form.Shards, c.form.Content.Shard(c.form.Scheme, i, hash[:]))
	}
}

func (c *codedCluster) putOn(id storage.NodeID, name storage.CID, b []byte) {
	c.t.Helper()
	if _, err := c.nodes[id].store.Put(c.t.Context(), name, bytes.NewReader(b), blob.Mark{}); err != nil {
		c.t.Fatal(err)
	}
}

func (c *codedCluster) eraseOn(id storage.NodeID, name storage.CID) {
	c.t.Helper()
	if erased, err := c.nodes[id].store.Erase(name, 100); err != nil || !erased {
		c.t.Fatalf("not erased on %s: %v", id, err)
	}
}

func (c *codedCluster) has(name storage.CID) bool {
	good, _ := c.self.store.Verify(c.t.Context(), name)
	return good
}

// mustRead reads the content, and calls `midway` after the first bytes.
func (c *codedCluster) mustRead(midway func()) {
	c.t.Helper()
	r, err := c.r.Open(c.t.Context(), c.form.Content, 0, -1)
	if err != nil {
		c.t.Fatal(err)
	}
	midway()
	got, err := io.ReadAll(r)
	if err = errors.Join(err, r.Close()); err != nil || !bytes.Equal(got, c.content) {
		c.t.Fatalf("read %d bytes: %v", len(got), err)
	}
}

func (c *codedCluster) reconcile() Status {
	c.t.Helper()
	st, err := c.r.Reconcile(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	return st
}

var allShards = []int{0, 1, 2, 3, 4, 5}

func TestReadSurvivesAnyFaultOfTwoShards(t *testing.T) {
	t.Parallel()
	for name, f := range map[string]fault{
		"down": {down: true}, "hung": {stallOpen: true}, "corrupt": {corrupt: true}, "stalls": {stallAt: 300_000},
		"breaks": {breakAt: 300_000}, "ends early": {shortAt: 300_000}, "flips a bit": {flipAt: 300_000},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inCodedCluster(t, allShards, func(t *testing.T, c *codedCluster) {
				t.Helper()
				c.set("n2", f)
				c.set("n5", f)
				c.mustRead(func() {})
				c.set("n4", fault{down: true})
				if _, err := c.r.Open(t.Context(), c.form.Content, c.form.Shards[0].Size()*3+290_000, -1); storage.CodeOf(err) != "content_unavailable" {
					t.Errorf("with three faults: %v", err)
				}
			})
		})
	}
}

func TestReadDoesNotWaitForAShardOnADeadNode(t *testing.T) {
	t.Parallel()
	inCodedCluster(t, allShards, func(t *testing.T, c *codedCluster) {
		t.Helper()
		c.set("n2", fault{stallOpen: true})
		c.set("n3", fault{stallOpen: true})
		c.dead = []storage.NodeID{"n3"}
		for _, want := range []time.Duration{firstByteTimeout * 2, 0} { // n3 is the last resort only while n2 is unknown
			began := time.Now()
			if c.mustRead(func() {}); time.Since(began) > want {
				t.Errorf("the read took %v, want at most %v", time.Since(began), want)
			}
		}
	})
}

func TestReadFollowsAChangeOfForm(t *testing.T) {
	t.Parallel()
	inCodedCluster(t, allShards, func(_ *testing.T, c *codedCluster) {
		c.mustRead(func() {
			c.putOn("n3", c.form.Content, c.content)
			c.form.Scheme = storage.Replicated
			for i := 1; i < 4; i++ {
				c.eraseOn(c.ids()[i], c.form.Shards[i])
			}
		})
		coded := c.form
		coded.Scheme, c.form.Shards = storage.Scheme42, nil
		c.set("n3", fault{breakAt: 1 << 20})
		c.mustRead(func() {
			c.form = coded
			c.putOn("n2", c.form.Shards[1], c.shards[1])
		})
	})
}

func TestRepairReconstructsBlobs(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		stored  []int
		prepare func(c *codedCluster)
		read    int64 // in shards
	}{
		"a shard from a former owner": {prepare: func(c *codedCluster) { c.putOn("n7", c.form.Shards[0], c.shards[0]) }, read: 1},
		"a shard from four others":    {stored: []int{1, 3, 4, 5}, prepare: func(*codedCluster) {}, read: 4},
		"a shard from strays": {stored: []int{1, 2}, read: 4, prepare: func(c *codedCluster) {
			c.putOn("n7", c.form.Shards[3], c.shards[3])
			c.putOn("n1", c.form.Shards[5], c.shards[5])
		}},
		"a shard from a replica":    {stored: []int{1, 2, 3}, prepare: func(c *codedCluster) { c.putOn("n7", c.form.Content, c.content) }, read: 4},
		"a replica from old shards": {stored: allShards, read: 4, prepare: func(c *codedCluster) { c.form.Scheme, c.alive = storage.Replicated, []storage.CID{c.form.Content} }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inCodedCluster(t, tc.stored, func(t *testing.T, c *codedCluster) {
				t.Helper()
				tc.prepare(c)
				c.r.pulls = newPulls(RateMin)
				began := time.Now()
				if st := c.reconcile(); !st.Settled() || st.ShardsLacking != 0 || !c.has(c.alive[0]) {
					t.Fatalf("not restored: %+v", st)
				}
				read, want := c.r.FetchedTotals().Bytes, tc.read*c.form.Shards[0].Size()
				if took := time.Since(began); read > want || read < want-4 || took < time.Duration(read-storage.PieceBytes)*time.Second/RateMin {
					t.Errorf("read %d bytes in %v, want %d", read, took, want)
				}
			})
		})
	}
}

// TestRebuiltShardMustMatchItsName plants a shard that matches its own name, but not the content.
func TestRebuiltShardMustMatchItsName(t *testing.T) {
	t.Parallel()
	inCodedCluster(t, []int{1, 2, 3}, func(t *testing.T, c *codedCluster) {
		t.Helper()
		c.shards[4][7]++
		hash := sha256.Sum256(c.shards[4])
		c.form.Shards[4] = c.form.Content.Shard(c.form.Scheme, 4, hash[:])
		c.putOn("n5", c.form.Shards[4], c.shards[4])
		if st := c.reconcile(); st.Missing != 1 || st.ShardsLacking != 1 || c.self.store.Stats().Blobs != 0 {
			t.Errorf("the store has %+v after %+v", c.self.store.Stats(), st)
		}
	})
}

func TestContentWithTooFewShards(t *testing.T) {
	t.Parallel()
	inCodedCluster(t, []int{3, 4, 5}, func(t *testing.T, c *codedCluster) {
		t.Helper()
		c.cur.Shards = slices.Repeat([][]uint16{{0, 0, 2, 3, 4, 5}}, storage.Partitions)
		check := func(what string, missing, lost int64, silent ...storage.NodeID) {
			t.Helper()
			st := c.reconcile()
			found, err := c.r.FindLost(t.Context(), []storage.CID{c.form.Content})
			ids, listed := found[c.form.Content]
			if st.Missing != missing || st.ShardsLacking != missing || st.Lost != lost || st.LostFirst != lost || err != nil || listed != (missing+lost > 0) || !slices.Equal(ids, silent) {
				t.Errorf("%s: %+v; FindLost returns %v, %v", what, st, found, err)
			}
		}
		check("three shards", 0, 1)
		if lost := c.r.LostBlobs(); !slices.Equal(lost, []storage.CID{c.form.Content}) {
			t.Errorf("listed as lost: %v", lost)
		}
		c.set("n3", fault{down: true})
		check("the owner of a fourth is down", 2, 0, "n3")
		c.removed = []storage.NodeID{"n3"}
		check("it was removed", 0, 1, "n3")
		c.set("n3", fault{})
		if err := c.r.Refill(t.Context(), c.form.Content, bytes.NewReader(c.content)); err != nil {
			t.Fatal(err)
		}
		check("after a refill", 0, 0)
		if !c.has(c.form.Shards[0]) || !c.has(c.form.Shards[1]) {
			t.Error("the shards were not restored from the replica")
		}
	})
}

func TestReadOfLostContentFailsBeforeItsFirstByte(t *testing.T) {
	t.Parallel()
	inCodedCluster(t, []int{1, 2, 5}, func(t *testing.T, c *codedCluster) {
		t.Helper()
		if st := c.reconcile(); st.Lost != 1 {
			t.Fatalf("%+v", st)
		}
		size := c.form.Shards[0].Size()
		if _, err := c.r.Open(t.Context(), c.form.Content, size, -1); storage.CodeOf(err) != "content_unavailable" {
			t.Errorf("a range whose last shard is lost: %v", err)
		}
		r, err := c.r.Open(t.Context(), c.form.Content, size+1, 2*size-1)
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(r)
		if err = errors.Join(err, r.Close()); err != nil || !bytes.Equal(got, c.content[size+1:3*size]) {
			t.Errorf("a range in the shards that are left: %d bytes, %v", len(got), err)
		}
		c.putOn(c.ids()[4], c.form.Shards[4], c.shards[4])
		c.mustRead(func() {}) // before a repair pass has noticed the shard
	})
}

// TestRebuildSavesTheOtherForm (invariant I13): the replaced database has the only readable form of the content.
func TestRebuildSavesTheOtherForm(t *testing.T) {
	t.Parallel()
	inCodedCluster(t, []int{0, 1, 2}, func(t *testing.T, c *codedCluster) {
		t.Helper()
		c.putOn("n1", c.form.Content, c.content)
		c.beginRebuild("n1")
		c.reconcile()
		c.self.vouch.Time += rebuildKeep.Milliseconds()
		if c.reconcile(); c.r.IsRebuilding() {
			t.Error("the rebuild has not finished")
		}
		c.mustRead(func() {})
	})
}

// TestRebuildWithoutRoomForShards is like TestRebuildWithoutRoom.
func TestRebuildWithoutRoomForShards(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		stored  []int
		prepare func(c *codedCluster)
		removed bool
	}{
		"all siblings are elsewhere": {allShards, func(*codedCluster) {}, true},
		"one is missing":             {[]int{0, 1, 2, 3, 4}, func(*codedCluster) {}, false},
		"an owner is rebuilding":     {allShards, func(c *codedCluster) { c.beginRebuild("n3") }, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inCodedCluster(t, tc.stored, func(_ *testing.T, c *codedCluster) {
				c.setDatabaseAside()
				c.r.o.Form = func(storage.CID) (storage.Form, error) { return c.form, nil }
				c.self.store.SetFull(true)
				tc.prepare(c)
				c.reconcileAndExpect(false, "while receipts for its copies are valid")
				c.self.vouch.Time += rebuildKeep.Milliseconds()
				c.reconcileAndExpect(tc.removed, "after that time")
			})
		})
	}
}
