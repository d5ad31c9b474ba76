package replica

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/storage"
)

// TestWitnessReadsItsBlobAgain: other nodes erase their copies on a witness's word, so a check that has passed
// must not hide later damage for longer than checkedFor.
func TestWitnessReadsItsBlobAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		b := content(1, 5000)
		cid := c.keep(b, "n1")
		c.flush("n1")
		if err := c.r.CheckBlob(t.Context(), cid); err != nil {
			t.Fatal(err)
		}
		read := c.r.checks.bytes.Load()
		time.Sleep(checkedFor - time.Second)
		if err := c.r.CheckBlob(t.Context(), cid); err != nil || read == 0 || c.r.checks.bytes.Load() != read {
			t.Errorf("the first check read %d bytes, and both %d: %v", read, c.r.checks.bytes.Load(), err)
		}

		c.rotBlob("n1", b)
		time.Sleep(time.Second)
		if c.r.CheckBlob(t.Context(), cid) == nil {
			t.Error("a damaged blob passes on the strength of an old check")
		}
	})
}

// readingPeers read their real copies when they are asked to check them.
type readingPeers struct{ *testCluster }

func (p readingPeers) CheckBlob(ctx context.Context, id storage.NodeID, cid storage.CID) error {
	_, err := p.nodes[id].store.ReadSmall(ctx, cid)
	return err
}

// TestLastGoodCopyOutlivesUnnoticedDamage: if the operator lowers the number of copies, no owner fetches anything, so
// nothing has verified the copies that remain.
func TestLastGoodCopyOutlivesUnnoticedDamage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.r.o.Peers = readingPeers{c}
		b := content(1, 3*largeBytes/4)
		cid := c.keep(b, "n1", "n2", "n3")
		for _, id := range []storage.NodeID{"n2", "n3"} {
			c.flush(id)
			c.rotBlob(id, b)
		}
		s := movedTo(cid, "n2", "n3")
		s.Now = 365 * dayMillis
		c.stand(s)

		c.mustCollect()
		if _, err := c.self.store.ReadSmall(t.Context(), cid); err != nil {
			t.Fatalf("the last good copy: %v", err)
		}

		c.keep(b, "n2", "n3") // as repair does
		c.mustCollect()
		if _, held, err := c.self.store.Stat(cid); held || err != nil {
			t.Errorf("the leftover stays although an owner has read its copy: %v", err)
		}
	})
}

func TestSelectReaders(t *testing.T) {
	t.Parallel()
	cid, sibling := storage.SumCID(content(1, 100)), storage.SumCID(content(2, 100))
	replicas := []storage.Witness{{Node: "n2", CID: cid}, {Node: "n3", CID: cid}}
	shards := []storage.Witness{{Node: "n2", CID: cid}, {Node: "n3", CID: sibling}}
	old, fresh := storage.BlobInfo{}, storage.BlobInfo{Time: 1}

	for name, tt := range map[string]struct {
		witnesses, want []storage.Witness
		copies          []storage.BlobInfo
		replaced        bool
	}{
		"a fresh replica":         {witnesses: replicas, copies: []storage.BlobInfo{old, fresh}},
		"only old replicas":       {witnesses: replicas, copies: []storage.BlobInfo{old, old}, want: replicas[1:]},
		"a sole witness":          {witnesses: replicas[:1], copies: []storage.BlobInfo{fresh}, want: replicas[:1]},
		"the same shard is fresh": {witnesses: shards, copies: []storage.BlobInfo{fresh, old}},
		"another shard is fresh":  {witnesses: shards, copies: []storage.BlobInfo{old, fresh}, want: shards[:1]},
		"a new form":              {witnesses: shards, copies: []storage.BlobInfo{fresh, fresh}, replaced: true, want: shards},
	} {
		s := storage.Standing{Now: freshFor.Milliseconds(), Witnesses: tt.witnesses, Replaced: tt.replaced}
		if got := selectReaders(cid, s, tt.copies); !slices.Equal(got, tt.want) {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}
