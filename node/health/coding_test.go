package health

import (
	"fmt"
	"strings"
	"testing"

	"ringbin/cluster/peer"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// codedCluster returns healthy nodes n0, n1 and so on, with two drives each and 400 GiB of content coded with 4+2.
func codedCluster(t *testing.T, size int) (Coding, []storage.RingNode) {
	t.Helper()
	c := Coding{Content: meta.CodedContent{With42: meta.CodedTally{Contents: 9, Bytes: 400 * gib}}, Statuses: map[storage.NodeID]peer.Status{}}
	var nodes []storage.RingNode
	for i := range size {
		id := storage.NodeID(fmt.Sprint("n", i))
		nodes = append(nodes, storage.RingNode{ID: id, Capacity: 100})
		c.Statuses[id] = peer.Status{TotalBytes: gib, Drives: []storage.DriveStatus{driveWith("/a", 42*gib), driveWith("/b", 42*gib)}}
	}
	var err error
	if c.Ring, err = c.PlanRing(nodes, 3); err != nil {
		t.Fatal(err)
	}
	return c, nodes
}

func TestMarginAndReasons(t *testing.T) {
	t.Parallel()
	ok, failed := driveWith("/a", 42*gib), storage.DriveStatus{State: storage.DriveFailed, Blobs: 1}
	repaired, displaced := storage.DriveStatus{State: storage.DriveFailed}, storage.DriveStatus{State: storage.DriveMissing, Displaced: true, Blobs: 1}
	clone := storage.DriveStatus{State: storage.DriveForeign, Conflict: storage.ConflictClone}
	type drives = []storage.DriveStatus
	c, _ := codedCluster(t, 3)
	for name, tc := range map[string]struct {
		first peer.Status
		want  string
	}{
		"no drives":                 {peer.Status{}, "2"},
		"a corrupt shard":           {peer.Status{ShardsLacking: 1}, "1"},
		"more than it owns":         {peer.Status{ShardsLacking: 3}, "0 coded_no_margin"},
		"has lost its blobs":        {peer.Status{Incarnation: 1}, "0 coded_no_margin"},
		"a failed drive":            {peer.Status{Drives: drives{ok, failed}}, "1"},
		"and a corrupt shard":       {peer.Status{Drives: drives{ok, failed}, ShardsLacking: 1}, "0 coded_no_margin"},
		"its only drive":            {peer.Status{Drives: drives{failed}}, "0 coded_no_margin"},
		"its only drive, replaced":  {peer.Status{Drives: drives{ok, displaced}}, "0 coded_no_margin"},
		"repairing onto one drive":  {peer.Status{Drives: drives{ok, failed}, SharedShards: 1}, "1 shards_share_drive"},
		"repaired onto one drive":   {peer.Status{Drives: drives{ok, repaired}, SharedShards: 1}, "2 shards_share_drive"},
		"shared before the failure": {peer.Status{Drives: drives{ok, ok, failed}, SharedShards: 1}, "0 coded_no_margin shards_share_drive"},
		"one drive and its clone":   {peer.Status{Drives: drives{ok, clone}, SharedShards: 1}, "2"},
		"too few drives":            {peer.Status{Drives: drives{ok, {State: storage.DriveRemoving}}, SharedShards: 1}, "2"},
	} {
		c.Statuses["n0"] = tc.first
		got := fmt.Sprint(c.Margin().Shards)
		for _, r := range c.Reasons() {
			got += " " + r.Code
		}
		if got != tc.want {
			t.Errorf("%s: %s, want %s", name, got, tc.want)
		}
	}
}

func TestMarginCountsOnlySchemesInUse(t *testing.T) {
	t.Parallel()
	c, _ := codedCluster(t, 3)
	delete(c.Statuses, "n0")
	if c.Content.With33 = c.Content.With42; c.Margin().Shards != 0 || !c.ReachesEnoughShards() {
		t.Errorf("with both schemes: %+v", c.Margin())
	}
	if c.Content.With42 = (meta.CodedTally{}); c.Margin().Shards != 1 {
		t.Errorf("with 3+3: %+v", c.Margin())
	}
	if delete(c.Statuses, "n1"); c.Margin().Shards != -1 || c.ReachesEnoughShards() {
		t.Errorf("with one node left: %+v", c.Margin())
	}
	if c.Content = (meta.CodedContent{}); c.Margin() != nil || c.Reasons() != nil || !c.ReachesEnoughShards() {
		t.Errorf("without coded content: %+v", c.Reasons())
	}
}

func TestShrinkingIsDescribedInFigures(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		size int
		want [4]string // "" if there must be no text
	}{
		{7, [4]string{3: "read up to 343 GiB, and store 86 GiB more. It is better to replace"}},
		{6, [4]string{1: "will survive the loss of one node, or any two drives (now: any two nodes)", 3: "store 100 GiB more. It is better"}},
		{3, [4]string{
			`one node would hold 3 of the 6 shards, and 400 GiB of content coded with 4+2 can lose only 2: first add a node, or run "ringbin settings set erasure_coding=3+3"`,
			"one drive, but not a node", "n1 needs 100 GiB and has 80 GiB", "decode all of it: its replicas take 800 GiB, in addition to 600 GiB of shards",
		}},
		{2, [4]string{`run "ringbin settings set erasure_coding=off"`, "no node or drive", "n1 needs 300 GiB", "too few shards to be rebuilt"}},
	} {
		c, nodes := codedCluster(t, tc.size)
		planned, err := c.PlanRing(nodes[1:], 3)
		if err != nil {
			t.Fatal(err)
		}
		for i, got := range []string{
			c.DescribeUnprotected(nodes[1:]), strings.Join(c.DescribeLowerTolerance(planned), ""), c.DescribeLackOfRoom(planned), c.DescribeRemoval("n0", nodes[1:], 3),
		} {
			if !strings.Contains(got, tc.want[i]) || (got == "") != (tc.want[i] == "") {
				t.Errorf("one of %d nodes: %q, want %q", tc.size, got, tc.want[i])
			}
		}
	}
}

// TestLeavingNeedsRoomForReplicasToo has 80 GiB of room on each node, of which the shards of a fourth node take 50.
func TestLeavingNeedsRoomForReplicasToo(t *testing.T) {
	t.Parallel()
	c, nodes := codedCluster(t, 4)
	planned, err := c.PlanRing(nodes[1:], 3)
	if err != nil {
		t.Fatal(err)
	}
	for replicaBytes, want := range map[int64]string{60 * gib: "", 120 * gib: "n1 needs 90 GiB and has 80 GiB"} {
		for id, st := range c.Statuses {
			st.BlobBytes, st.ShardBytes = 150*gib+replicaBytes, 150*gib
			c.Statuses[id] = st
		}
		if got := c.DescribeLackOfRoom(planned); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("with %d bytes of replicas on each node: %q, want %q", replicaBytes, got, want)
		}
	}
}

// TestRebalanceLeavesRoomForUploads raises the number of replicas, so that each node gets 76 or 70 GiB into its 80 GiB of room.
func TestRebalanceLeavesRoomForUploads(t *testing.T) {
	t.Parallel()
	c, nodes := codedCluster(t, 4)
	planned, err := c.PlanRing(nodes, 4)
	if err != nil {
		t.Fatal(err)
	}
	for replicaBytes, want := range map[int64]string{3 * 70 * gib: "", 3 * 76 * gib: "n1 needs 76 GiB and has 72 GiB"} {
		for id, st := range c.Statuses {
			st.BlobBytes, st.ShardBytes = 150*gib+replicaBytes, 150*gib
			c.Statuses[id] = st
		}
		if got := c.DescribeLackOfRoom(planned); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("with %d bytes of replicas on each node: %q, want %q", replicaBytes, got, want)
		}
	}
}

// TestHeldZoneChangeShowsTheRealTolerance puts two of three nodes into one zone, while the ring has no zones yet.
func TestHeldZoneChangeShowsTheRealTolerance(t *testing.T) {
	t.Parallel()
	c, nodes := codedCluster(t, 3)
	for i := range 2 {
		nodes[i].Zone = "a"
		c.Members = append(c.Members, meta.Node{ID: nodes[i].ID, Zone: "a", Capacity: 100})
	}
	if got := c.Tolerance(c.Ring, storage.Scheme42); !got.Zoned || got.Zones != 0 || got.Nodes != 1 {
		t.Errorf("with four shards in one zone, content survives the loss of %v", got)
	}
	change := CodingChange{Coding: c, From: storage.Scheme42, To: storage.Scheme33, Nodes: nodes, Content: &Inventory{}}
	var err error
	if change.Planned, err = change.PlanFinalRing(3); err != nil {
		t.Fatal(err)
	}
	if p := change.Plan(); p.Before.Tolerance.Zones != 0 || p.After.Tolerance.Zones != 1 {
		t.Errorf("the plan for 3+3: %q", p.Summary)
	}
}

func TestHeldRingSendsNoDrivesAway(t *testing.T) {
	t.Parallel()
	c, nodes := codedCluster(t, 1)
	c.Statuses["back"] = peer.Status{TotalBytes: gib, Drives: []storage.DriveStatus{{State: storage.DriveForeign, Conflict: storage.ConflictDataDirCopy}}}
	planned, err := c.PlanRing(append(nodes, storage.RingNode{ID: "back", Capacity: 100}), 2)
	if err != nil {
		t.Fatal(err)
	}
	text := c.DescribeHeldRing(planned, c.JudgeRing(planned, storage.Scheme42))
	if !strings.Contains(text, "return their drives to service") || strings.Contains(text, "cluster leave") || strings.Contains(text, "delete") {
		t.Error(text)
	}
}
