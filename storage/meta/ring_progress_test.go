package meta

import (
	"testing"

	"ringbin/storage"
)

func TestMovedPartitionsOmitsThoseThatStay(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(PutNode{Node: testNode("n4", 1)})
	w.must(SetRing{From: 1, Ring: testRing(2, 3, "n1", "n2", "n3", "n4")})
	expect := func(want int) {
		t.Helper()
		if moved, err := w.f.MovedPartitions(); err != nil || moved != want {
			t.Errorf("%d partitions have moved, want %d: %v", moved, want, err)
		}
	}
	expect(0)

	total := w.f.RingChange().Left
	for _, id := range []storage.NodeID{"n1", "n2", "n3", "n4"} {
		version, partitions, err := w.f.UnsyncedPartitions(id, 1)
		if err != nil {
			t.Fatal(err)
		}
		copied := NewPartitionSet()
		for _, p := range partitions {
			if p < storage.Partitions/4 {
				copied.Add(p)
			}
		}
		w.must(PartitionsSynced{Node: id, Incarnation: 1, Version: version, Partitions: copied})
	}

	left := w.f.RingChange().Left
	if left == total || left == 0 {
		t.Fatalf("%d of %d partitions are left", left, total)
	}
	expect(total - left)
}
