package propose

import (
	"context"
	"time"

	"ringbin/storage"
)

// These times decide how long a node collects commands before it sends them to the
// leader as a batch, called a pack. A log entry costs two disk syncs on each node, and
// some RPCs. An entry with a hundred commands costs hardly more than an entry with one.
// Under load, fewer and fuller entries therefore leave more of the machine for other
// work. A single command does not wait.
const (
	packPause       = 2 * time.Millisecond  // shortest time between the starts of a node's packs
	gatherThreshold = 2                     // after a pack with this many commands a node collects for longer
	gatherMax       = 50 * time.Millisecond // upper limit of that longer collection
	joinMax         = 2 * time.Millisecond  // longest wait of the leader for packs of other nodes
)

// gatherPause returns how long a node collects commands after it has sent a pack, a batch of
// commands, to the leader. After a large pack, the pause equals the time that the pack took to
// commit, up to gatherMax. The next pack is then larger, and its commands wait no longer than if
// they had just missed a pack. The duration of a failed pack is ignored, since it says nothing
// about the next one.
func gatherPause(commands int, took time.Duration, err error) time.Duration {
	if commands < gatherThreshold || err != nil {
		return packPause - took
	}
	return max(packPause-took, min(took, gatherMax))
}

// expectedPacks predicts how many packs (batches of commands, each from one node) the
// leader can merge into the next log entry. All packs of an entry are answered at the
// same time, so their nodes send the next ones at nearly the same time too. If the
// leader did not wait for all of them, the nodes would take turns and need twice as
// many entries.
type expectedPacks struct {
	before, last map[storage.NodeID]bool // nodes whose commands were in the last two entries
}

// expected returns the number of nodes whose commands were in the last two entries.
func (j *expectedPacks) expected() int {
	n := len(j.last)
	for id := range j.before {
		if !j.last[id] {
			n++
		}
	}
	return n
}

// merged records which nodes' packs an entry contains.
func (j *expectedPacks) merged(packs []*queuedPack) {
	j.before, j.last = j.last, make(map[storage.NodeID]bool, len(packs))
	for _, r := range packs {
		j.last[r.origin] = true
	}
}

// rest waits for d. It returns false if ctx ends first.
func rest(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
