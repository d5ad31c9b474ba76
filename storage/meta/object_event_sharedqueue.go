package meta

import (
	"bytes"

	"ringbin/storage/table"
)

// At Level3, a webhook has one queue for all buckets. Logs of that level need the rule that fills it, and a cluster that
// 1.0.0 has written may still have undelivered events in it.

// SharedQueue is the number of the queue that holds a webhook's events from before [Level4], for all buckets.
const SharedQueue = 0

// enqueueInSharedQueue queues an event by the rule of Level3; the caller must store v.
func (t *tx) enqueueInSharedQueue(v *Webhook, e Event) {
	if v.Waiting >= EventsMax {
		v.Lost += t.dequeueSharedEvents(v, EventPosition{Index: t.index})
	}
	e.Guest, e.Meta = "", nil
	table.Put(t, eventKey(v.Number, e.Position), e)
	v.Waiting++
}

// dequeueSharedEvents removes the oldest events of the shared queue of v and returns their number; the caller must
// store v. It stops after the position `through`, or after EventsPassedMax events. The scan starts after v.Passed, the
// last event removed before, to skip the tombstones that would slow it down until the next compaction.
func (t *tx) dequeueSharedEvents(v *Webhook, through EventPosition) int64 {
	from, to := table.PrefixEnd(eventKey(v.Number, v.Passed)), table.PrefixEnd(eventKey(v.Number, through))
	if bytes.Compare(from, to) >= 0 {
		return 0
	}
	keys := table.Keys(t, from, to, EventsPassedMax)
	for _, k := range keys {
		t.Del(k)
		v.Passed = positionFromEventKey(k)
	}
	v.Waiting -= int64(len(keys))
	return int64(len(keys))
}
