package membermanager

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// says has what each member says about any blob. The others fail.
type says map[storage.NodeID]storage.CopyStatus

func (s says) stat(_ context.Context, id storage.NodeID, cids []storage.CID) ([]storage.CopyStatus, error) {
	status, responds := s[id]
	if !responds {
		return nil, io.EOF
	}
	return slices.Repeat([]storage.CopyStatus{status}, len(cids)), nil
}

// newSearch returns a search in a cluster in which a and b own everything, and c owns nothing.
func newSearch(removed storage.NodeID, statuses map[storage.NodeID]peer.Status) *replicaSearch {
	ring := &storage.Ring{
		Nodes:  []storage.RingNode{{ID: "a"}, {ID: "b"}, {ID: "c"}},
		Owners: slices.Repeat([][]uint16{{0, 1}}, storage.Partitions),
	}
	members := []meta.Node{{ID: "a"}, {ID: "b"}, {ID: "c"}}
	return &replicaSearch{cluster: health.Coding{Ring: ring, Members: members, Statuses: statuses}, removed: removed}
}

func TestWhenARemovalLosesTheLastReplica(t *testing.T) {
	t.Parallel()
	const good, absent, corrupt = storage.CopyGood, storage.CopyMissing, storage.CopyCorrupt
	listOneBlob := func(after *storage.CID) ([]storage.CID, error) {
		if after != nil {
			return nil, nil
		}
		return []storage.CID{storage.SumCID(make([]byte, 100))}, nil
	}
	for name, c := range map[string]struct {
		removed storage.NodeID
		says    says
		advice  string
	}{
		"another owner has it":        {"a", says{"b": good}, ""},
		"another member has it":       {"a", says{"b": absent, "c": good}, ""},
		"the other owner lacks it":    {"a", says{"b": absent, "c": absent}, "Bring back"},
		"the other replica is rotten": {"a", says{"b": corrupt}, "Bring back"},
		"the other owner is down":     {"a", says{"c": absent}, "Bring back"},
		"it runs, and has it":         {"a", says{"a": good, "b": absent}, "cluster leave a"},
		"it runs, and lacks it too":   {"a", says{"a": absent, "b": absent}, ""},
		"it is down, and no owner":    {"c", says{"a": absent, "b": absent}, ""},
		"it has a stray replica":      {"c", says{"a": absent, "c": good}, "cluster leave c"},
	} {
		statuses := map[storage.NodeID]peer.Status{}
		for id := range c.says {
			statuses[id] = peer.Status{}
		}
		s := newSearch(c.removed, statuses)
		s.stat = c.says.stat

		err := s.run(t.Context(), time.Hour, listOneBlob)
		loss := s.describeLoss()
		if err != nil || strings.Contains(loss, "1 blob (100 B)") != (c.advice != "") || !strings.Contains(loss, c.advice) {
			t.Errorf("%s: %q, %v", name, loss, err)
		}
	}
}

func TestUnfinishedSearchNeedsAnOwnerWithAllReplicas(t *testing.T) {
	t.Parallel()
	lostDrive := []storage.DriveStatus{{State: storage.DriveMissing, Blobs: 1}}
	for name, c := range map[string]struct {
		id   storage.NodeID
		st   peer.Status
		safe bool
	}{
		"it has all":              {"b", peer.Status{SyncedRing: 1}, true},
		"it has not checked":      {"b", peer.Status{}, false},
		"it lacks one":            {"b", peer.Status{SyncedRing: 1, Missing: 1}, false},
		"one is corrupt":          {"b", peer.Status{SyncedRing: 1, Corrupt: 1}, false},
		"it rebuilds":             {"b", peer.Status{SyncedRing: 1, Rebuilding: true}, false},
		"it has lost its blobs":   {"b", peer.Status{SyncedRing: 1, Incarnation: 1}, false},
		"it has lost a drive":     {"b", peer.Status{SyncedRing: 1, Drives: lostDrive}, false},
		"only the removed one":    {"a", peer.Status{SyncedRing: 1}, false},
		"only one that owns none": {"c", peer.Status{SyncedRing: 1}, false},
	} {
		if loss := newSearch("a", map[storage.NodeID]peer.Status{c.id: c.st}).describeLoss(); (loss == "") != c.safe {
			t.Errorf("%s: %q", name, loss)
		}
	}
}
