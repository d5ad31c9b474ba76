package viewtest

import (
	"testing"

	"ringbin/cluster/layout"
	"ringbin/node/internal/statetest"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// AddShardOwners gives a cluster its first ring, of three new members "a", "b" and "c" without addresses. If `coded` is
// true, the metadata also records one content of which each has two shards.
func AddShardOwners(t *testing.T, st *state.State, coded bool) {
	t.Helper()
	var owners []storage.RingNode
	for _, id := range []storage.NodeID{"a", "b", "c"} {
		PutMember(t, st, meta.Node{ID: id, Capacity: 1})
		owners = append(owners, storage.RingNode{ID: id, Incarnation: 1, Capacity: 1})
	}
	ring, err := layout.ComputeRing(nil, owners, len(owners))
	Must(t, err)
	layout.PlaceShards(nil, &ring, storage.Scheme42.Parity())
	statetest.MustRun(t, st, meta.SetRing{Ring: ring})
	if !coded {
		return
	}

	receiptsFor := func(cid storage.CID) (all []storage.Receipt) {
		for _, o := range ring.OwnersOf(cid) {
			all = append(all, storage.Receipt{Node: o.ID, Incarnation: 1, CID: cid, Generation: 1, Time: st.Applied.Times().Running})
		}
		return all
	}
	cid := storage.SumCID(make([]byte, storage.CodedMin))
	statetest.MustRun(t, st, meta.CreateAccount{ID: "ann", Email: "ann@example.com"})
	statetest.MustRun(t, st, meta.CreateBucket{Name: "one", Account: "ann"})
	statetest.MustRun(t, st, meta.PutObject{Bucket: "one", Key: "k", CID: cid, ETag: "e", Receipts: receiptsFor(cid)})

	form := meta.SetForm{CID: cid, Scheme: storage.Scheme42}
	hash := make([]byte, storage.ShardHashBytes)
	for i := range storage.ShardCount {
		form.Hashes = append(form.Hashes, hash...)
		form.Receipts = append(form.Receipts, receiptsFor(cid.Shard(form.Scheme, i, hash))...)
	}
	statetest.MustRun(t, st, form)
}
