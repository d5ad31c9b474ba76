package layout

import (
	"fmt"
	"strings"
	"testing"

	"ringbin/storage"
)

// toleranceOf computes a ring with a node for each letter in `zones`, where "-" is no zone.
func toleranceOf(t *testing.T, zones string, drivesPerNode int) map[storage.Scheme]Tolerance {
	t.Helper()
	var nodes []storage.RingNode
	drives := map[storage.NodeID]int{}
	for i, zone := range zones {
		id := storage.NodeID(fmt.Sprint("n", i))
		nodes, drives[id] = append(nodes, storage.RingNode{ID: id, Zone: strings.Trim(string(zone), "-"), Capacity: 100}), drivesPerNode
	}
	ring, err := ComputeRing(nil, nodes, min(3, len(nodes)))
	if err != nil {
		t.Fatal(err)
	}
	if got := ComputeTolerance(&ring, storage.Scheme42, drives); got != (Tolerance{}) {
		t.Errorf("without places for shards: %+v", got)
	}
	PlaceShards(nil, &ring, storage.Scheme33.Parity())
	all := map[storage.Scheme]Tolerance{storage.Replicated: ComputeTolerance(&ring, storage.Replicated, drives)}
	for _, s := range []storage.Scheme{storage.Scheme42, storage.Scheme33} {
		all[s] = ComputeTolerance(&ring, s, drives)
		if protects := ShardsPerZone(nodes) <= s.Parity(); protects != (all[s].Zones > 0) || protects != ring.Protects(0, s) {
			t.Errorf("%s with %v: %d shards in a zone, and %+v", zones, s, ShardsPerZone(nodes), all[s])
		}
	}
	return all
}

func TestTolerance(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		zones                    string
		drives                   int
		replicas, with42, with33 string
	}{
		{"-", 0, "no node or drive", "no node or drive", "no node or drive"},
		{"--", 3, "one node", "any two drives, but not a node", "one node, or any three drives"},
		{"--", 2, "one node", "one drive, but not a node", "one node"},
		{"---", 0, "any two nodes", "one node", "one node"},
		{"---", 2, "any two nodes", "one node, or any two drives", "one node and a drive, or any three drives"},
		{"----", 3, "any two nodes", "one node, or any two drives", "one node and a drive, or any three drives"},
		{"-----", 2, "any two nodes", "one node, or any two drives", "any two nodes, or any three drives"},
		{"------", 1, "any two nodes", "any two nodes", "any three nodes"},
		{"abc", 2, "any two zones", "one zone, or any two drives", "one zone and a drive, or any three drives"},
		{"aabbcc", 1, "any two zones", "one zone, or any two nodes", "one zone and a drive, or any three nodes"},
		{"aaabbb", 1, "one zone, or any two nodes", "any two nodes, but not a zone", "one zone, or any three nodes"},
	} {
		got := toleranceOf(t, c.zones, c.drives)
		for scheme, want := range map[storage.Scheme]string{storage.Replicated: c.replicas, storage.Scheme42: c.with42, storage.Scheme33: c.with33} {
			if got[scheme].String() != want {
				t.Errorf("%s with %d drives and %v: %q, want %q", c.zones, c.drives, scheme, got[scheme], want)
			}
		}
	}
}

func TestToleranceIsBelow(t *testing.T) {
	t.Parallel()
	three, six := toleranceOf(t, "---", 2), toleranceOf(t, "------", 2)
	for _, s := range []storage.Scheme{storage.Scheme42, storage.Scheme33} {
		if !three[s].IsBelow(three[storage.Replicated]) || six[s].IsBelow(six[storage.Replicated]) || six[s].IsBelow(three[s]) {
			t.Errorf("%v survives %v on three nodes, and %v on six", s, three[s], six[s])
		}
	}
}
