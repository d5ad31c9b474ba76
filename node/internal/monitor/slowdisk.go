package monitor

import (
	"context"
	"sync"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/internal/consensus"
	"ringbin/node/internal/disk"
	"ringbin/storage"
)

// Delays that limit when a leader with a slow disk hands leadership to another node.
const (
	// slowDiskLasts is how long another voter's disk must stay much faster than the leader's before leadership moves.
	// If all disks slow down together, some nodes notice it a little later. The delay avoids a transfer in that case.
	slowDiskLasts = 4 * time.Second
	// slowDiskPause is the minimum time between two transfers by one node because of its disk. It
	// keeps leadership from going round in circles if each disk is slow only while its node leads.
	slowDiskPause = 5 * time.Minute
)

// slowDisk decides when a leader hands over leadership because its disk is slow.
type slowDisk struct {
	mu    sync.Mutex // protects the fields below
	since time.Time  // since when another voter's disk has been much quicker; zero: none is
	left  time.Time  // when this node last handed leadership over because of its disk
}

// shouldTransferLeadership reports whether to hand leadership over now. The argument `quicker` is true if another
// voter's disk is much quicker.
func (s *slowDisk) shouldTransferLeadership(quicker bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	now := time.Now()
	switch {
	case !quicker:
		s.since = time.Time{}
	case s.since.IsZero():
		s.since = now
	default:
		return now.Sub(s.since) >= slowDiskLasts && now.Sub(s.left) >= slowDiskPause
	}
	return false
}

// recordLeadershipTransfer records that this node hands leadership over because of its disk.
func (s *slowDisk) recordLeadershipTransfer() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.left = time.Now()
	s.since = time.Time{}
}

// transferLeadershipIfDiskSlow hands leadership over if this leader's disk is slow and another voter's disk is much
// quicker.
func (mon *Monitor) transferLeadershipIfDiskSlow(
	ctx context.Context, raft *cluster.Raft, statuses map[storage.NodeID]peer.Status,
) {
	own := mon.logWrites.MedianDuration()
	var quick []storage.NodeID
	for _, id := range raft.Voters() {
		if disk.IsMuchFaster(time.Duration(statuses[id].LogWrite)*time.Microsecond, own) {
			quick = append(quick, id)
		}
	}

	isDue := mon.slowDisk.shouldTransferLeadership(len(quick) > 0)
	if !isDue {
		return
	}

	mon.view.Logger.Warn("transferring leadership to a node with a faster disk", "log_write", own)
	mon.slowDisk.recordLeadershipTransfer() // a failed attempt counts too: Raft accepts no entries during it
	if err := mon.acceptUnconfirmed(consensus.TransferLeadership(ctx, raft, quick...)); err != nil {
		mon.view.Logger.Warn("failed to transfer leadership away from a slow disk", "err", err)
	}
}
