package stores

import (
	"crypto/rand"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/layout"
	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/meta"
	"ringbin/storage/table"
)

// PromotionReason begins the stored reason of the epoch that a promotion starts. It never changes.
const PromotionReason = "promoted from a standby"

// NewEpochEntry builds the Raft log entry that restarts the cluster's history (a new epoch) with one
// node as the only member. It applies the entry to fsm, with the given index and term.
func NewEpochEntry(fsm *meta.FSM, begin meta.NewEpoch, index, term uint64) (entry []byte, e meta.Epoch, err error) {
	const op = "stores.NewEpochEntry"
	if begin.Ring, err = singleNodeRing(fsm, begin.Node); err != nil {
		return nil, e, err
	}
	if cur, _ := fsm.Ring(); begin.Former == "" && cur != nil && len(cur.Shards) > 0 { // a recovery keeps the shards
		layout.PlaceShards(nil, &begin.Ring, storage.ShardCount) // one node holds them all
	}
	if fsm.Level() < meta.Level7 { // a standby of 1.3.0; the operator then adopts the backup and resumes the events
		begin.Planned = false
	}
	var id meta.RequestID
	_, _ = rand.Read(id[:])
	commands, err := meta.EpochCommands(id, begin, time.Now())
	if err != nil {
		return nil, e, err
	}
	// Reuse the cluster's last monotonic timestamp for the entry, because only a leader may advance that clock.
	entry = table.EncodeEntry(clock.Stamp{Running: fsm.Times().Running}, commands)
	pending := fsm.ExpectResult(id)
	if err := cluster.ApplyOffline(fsm, index, term, entry); err != nil {
		return nil, e, storage.E(op, storage.KindInternal, err)
	}
	res := <-pending.Done()
	if res.Err != nil {
		return nil, e, res.Err
	}
	e, _ = res.Value.(meta.Epoch)
	return entry, e, nil
}

// PausedWebhooks returns the names of the event targets that wait for the operator, as they may after a new epoch.
func PausedWebhooks(fsm *meta.FSM) ([]string, error) {
	webhooks, err := fsm.Webhooks()
	if err != nil {
		return nil, err
	}

	names := []string{}
	for _, w := range webhooks {
		if w.Paused {
			names = append(names, w.Name)
		}
	}
	return names, nil
}

// singleNodeRing returns a ring that assigns every partition to one node.
func singleNodeRing(fsm *meta.FSM, self meta.Node) (storage.Ring, error) {
	member := storage.RingNode{ID: self.ID, Incarnation: self.Incarnation, Zone: self.Zone, Capacity: max(self.Capacity, 1)}
	ring, err := layout.ComputeRing(nil, []storage.RingNode{member}, 1)
	if err != nil {
		return ring, err
	}
	cur, next := fsm.Ring()
	for _, r := range []*storage.Ring{cur, next} {
		if r != nil {
			ring.Version = max(ring.Version, r.Version+1)
		}
	}
	return ring, nil
}
