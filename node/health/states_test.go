package health

import (
	"testing"
	"time"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

func TestCompareStates(t *testing.T) {
	t.Parallel()
	right, wrong := [32]byte{1}, [32]byte{2}
	at := func(index uint64, hash [32]byte) peer.Status { return peer.Status{StateIndex: index, StateHash: hash} }
	checked := func(index uint64, hash [32]byte) peer.Status {
		return peer.Status{CheckIndex: index, CheckHash: hash, StateIndex: index + 7, StateHash: hash}
	}
	tests := map[string]struct {
		own           peer.Status
		others        []peer.Status
		agree, differ int
	}{
		"all equal":                {at(9, right), []peer.Status{at(9, right), at(9, right)}, 3, 0},
		"others are elsewhere":     {at(9, right), []peer.Status{at(8, wrong), at(10, wrong)}, 1, 0},
		"one other differs":        {at(9, right), []peer.Status{at(9, right), at(9, wrong)}, 2, 1},
		"this one differs":         {at(9, wrong), []peer.Status{at(9, right), at(9, right)}, 1, 2},
		"two nodes, nobody knows":  {at(9, wrong), []peer.Status{at(9, right)}, 1, 1},
		"at the common checkpoint": {checked(4096, wrong), []peer.Status{checked(4096, right), checked(4096, right)}, 1, 2},
		"before any entry":         {at(0, right), []peer.Status{at(0, wrong)}, 0, 0},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			all := map[storage.NodeID]peer.Status{"self": tt.own}
			for i, s := range tt.others {
				all[storage.NodeID(rune('a'+i))] = s
			}
			if _, agree, differ := FindDivergedNodes(tt.own, all); agree != tt.agree || differ != tt.differ {
				t.Errorf("agree %d differ %d, want %d and %d", agree, differ, tt.agree, tt.differ)
			}
		})
	}
}

func TestMedianSkew(t *testing.T) {
	t.Parallel()
	const minute = 60_000
	tests := map[string]struct {
		others []int64 // milliseconds by which the other clocks are ahead
		want   time.Duration
	}{
		"two that differ":               {[]int64{minute}, 0},
		"one of three is ahead":         {[]int64{10, minute}, 10 * time.Millisecond},
		"this one of three is ahead":    {[]int64{-minute, -minute}, -time.Minute},
		"one of four is ahead":          {[]int64{0, 10, minute}, 0},
		"this one of four is ahead":     {[]int64{-minute, -minute, -minute}, -time.Minute},
		"this one of four is behind":    {[]int64{minute, minute, minute}, time.Minute},
		"two others of four are ahead":  {[]int64{-10, minute, minute}, 0},
		"two others of four are behind": {[]int64{10, -minute, -minute}, 0},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			all := map[storage.NodeID]peer.Status{"self": {}}
			for i, ahead := range tt.others {
				all[storage.NodeID(rune('a'+i))] = peer.Status{Clock: ahead}
			}
			if got := MedianSkew(all); got != tt.want {
				t.Errorf("got %v, want %v", got, tt.want)
			}
		})
	}
}

func TestWhere(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		names []string
		want  string
	}{
		{nil, "disks are full"},
		{[]string{"a"}, "disks are full: a"},
		{[]string{"a", "b", "c", "d", "e"}, "disks are full: a, b, c, d, e"},
		{[]string{"a", "b", "c", "d", "e", "f", "g"}, "disks are full: a, b, c, d, e, and 2 more"},
	} {
		if got := AppendMemberNames("disks are full", c.names); got != c.want {
			t.Errorf("%q: got %q, want %q", c.names, got, c.want)
		}
	}
}
