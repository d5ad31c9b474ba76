package storage

import (
	"bytes"
	"testing"
)

func TestRingProtects(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		zones          string // of the nodes; '.' for none
		places         []uint16
		with42, with33 bool
	}{
		{"...", []uint16{0, 1, 2, 0, 1, 2}, true, true},
		{"...", []uint16{0, 0, 0, 1, 1, 2}, false, true},
		{"..", []uint16{0, 0, 0, 0, 1, 1}, false, false},
		{"aabbcc", []uint16{0, 1, 2, 3, 4, 5}, true, true},
		{"aaabbb", []uint16{0, 1, 2, 3, 4, 5}, false, true},
		{"...", nil, false, false},
	} {
		ring := Ring{Shards: [][]uint16{c.places}}
		for i, zone := range c.zones {
			ring.Nodes = append(ring.Nodes, RingNode{ID: NodeID(rune('0' + i)), Zone: string(bytes.Trim([]byte{byte(zone)}, "."))})
		}
		if ring.Protects(0, Scheme42) != c.with42 || ring.Protects(0, Scheme33) != c.with33 {
			t.Errorf("%+v: got %t and %t", c, ring.Protects(0, Scheme42), ring.Protects(0, Scheme33))
		}
	}
}
