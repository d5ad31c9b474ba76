package standby

import (
	"bytes"
	"crypto/sha256"
	"testing"

	"ringbin/node/datadir"
	"ringbin/node/feed"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/meta"
)

func TestOnlyAPlannedSwitchIsFollowedAutomatically(t *testing.T) {
	t.Parallel()
	planned := meta.SiteHandover{Index: 7, Successor: "b"}
	for name, c := range map[string]struct {
		handover        meta.SiteHandover
		cluster         string
		record          datadir.Standby
		hasAll, follows bool
	}{
		"planned":        {handover: planned, cluster: "b", hasAll: true, follows: true},
		"no handover":    {cluster: "b"},
		"no ids":         {},
		"only begun":     {handover: meta.SiteHandover{Index: 7}, cluster: "b"},
		"forced":         {handover: meta.SiteHandover{Index: 7, Successor: "b", Forced: true}, cluster: "b"},
		"restored copy":  {handover: planned, cluster: "restored"},
		"stopped":        {handover: planned, cluster: "b", record: datadir.Standby{Stopped: "rewound"}, hasAll: true},
		"former state":   {handover: planned, cluster: "b", record: datadir.Standby{Former: datadir.StandbyState{Folder: "f"}}, hasAll: true},
		"promoted clone": {handover: meta.SiteHandover{Index: 7, Successor: "own"}, cluster: "own", hasAll: true},
	} {
		if got := hasAllWritesOf(c.handover, c.cluster); got != c.hasAll {
			t.Errorf("%s: has all writes: %t", name, got)
		}
		if got := mayFollowSuccessor(datadir.Identity{Cluster: "own", Standby: c.record}, c.handover, c.cluster); got != c.follows {
			t.Errorf("%s: follows: %t", name, got)
		}
	}
}

func TestShardsOfLostContentAreKept(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		incomplete bool
		stats      storage.StoreStats
		want       bool
	}{
		{false, storage.StoreStats{Counted: true, Shards: 1}, false},
		{true, storage.StoreStats{Counted: true}, false},
		{true, storage.StoreStats{Counted: true, Shards: 1}, true},
		{true, storage.StoreStats{}, true},
	} {
		if mayNeedShards(datadir.StandbyState{Incomplete: c.incomplete}, c.stats) != c.want {
			t.Errorf("%+v", c)
		}
	}
}

func TestRetiredPrimaryIsNotCopiedAgain(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		resync bool
		batch  feed.Batch
		want   bool
	}{
		"retired":          {true, feed.Batch{Cluster: "a", HandedTo: "b"}, true},
		"still followed":   {false, feed.Batch{Cluster: "a", HandedTo: "b"}, false},
		"back in service":  {true, feed.Batch{Cluster: "a"}, false},
		"successor's turn": {true, feed.Batch{Cluster: "b", HandedTo: "c"}, false},
	} {
		r := datadir.Standby{Resync: c.resync, State: datadir.StandbyState{Cluster: "a", Successor: "b"}}
		if got := isFromRetired(r, c.batch); got != c.want {
			t.Errorf("%s: %t", name, got)
		}

		r.State.Successor = ""
		if isFromRetired(r, c.batch) {
			t.Errorf("%s: retired without a successor", name)
		}
	}
}

func TestIncompleteSuccessorSupersedesNoShards(t *testing.T) {
	t.Parallel()
	whole, _ := randomBlob(1, storage.CodedMin)
	content := make([]byte, whole.Shard(storage.Scheme42, 0, make([]byte, sha256.Size)).Size())
	sum := sha256.Sum256(content)
	shard := whole.Shard(storage.Scheme42, 0, sum[:])

	withRig(t, func(r *rig) {
		r.primary.handOverToOther(false)
		r.follow(func() {
			_, err := r.f.store.Put(r.t.Context(), shard, bytes.NewReader(content), blob.Mark{})
			must(r.t, err)

			r.primary.becomeSuccessor()
			r.rounds(phaseResync, phaseCopying, phaseReplaying)
			r.f.next.Incomplete = true
			r.rounds(phaseSparing, phaseKeeping)
		})
	})
}
