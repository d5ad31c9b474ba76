package meta

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"ringbin/storage/table"
)

// From [Level4] on, a webhook has one queue of events per bucket, so that a bucket whose events the receiver rejects
// need not block the others. All rows of a webhook are in tableEvents, under its number, and are removed with it:
//
//	position                              -> Event, queued below Level4 in the shared queue
//	rowAccountEvents, account             -> number of events in the queues of the account's buckets
//	rowEventQueue, bucket number          -> EventQueue
//	rowEvent, bucket number, position     -> Event
//
// A position starts with a log index, whose first byte never reaches these values.
const (
	rowAccountEvents byte = 0xfd
	rowEventQueue    byte = 0xfe
	rowEvent         byte = 0xff
)

// EventQueue holds the events of one bucket for one webhook. It exists only while it is not empty.
type EventQueue struct {
	Number  int64         `cbor:"1,keyasint"` // of the bucket, which may have been deleted
	Account string        `cbor:"2,keyasint"` // that owns the bucket
	Waiting int64         `cbor:"3,keyasint"`
	First   EventPosition `cbor:"4,keyasint"` // of the oldest event; scans start here, to skip tombstones
}

func (p EventPosition) compare(other EventPosition) int {
	return cmp.Or(cmp.Compare(p.Index, other.Index), cmp.Compare(p.N, other.N))
}

func accountEventsKey(webhook int64, account string) []byte {
	return webhookEventsPrefix(webhook).byte(rowAccountEvents).str(account)
}

func queueKey(webhook, queue int64) []byte {
	return webhookEventsPrefix(webhook).byte(rowEventQueue).raw(encodeBucketNumber(queue))
}

func queueEventsPrefix(webhook, queue int64) keyBuilder {
	return webhookEventsPrefix(webhook).byte(rowEvent).raw(encodeBucketNumber(queue))
}

func queuedEventKey(webhook, queue int64, p EventPosition) []byte {
	return queueEventsPrefix(webhook, queue).raw(table.ResultPosition(p).Bytes())
}

// eventQueueLimit returns how many events one bucket of an account may queue for a webhook. All its buckets together
// may queue twice as many, so one failing bucket leaves room for the others.
func (t *tx) eventQueueLimit(account string) int64 {
	limit := int64(EventsMax)
	for _, q := range t.cache.settings.quotas(t.mustGetOwner(account), true) {
		if q.bytes != 0 {
			limit = min(limit, (q.maxReferences()+1)/2)
		}
	}
	return limit
}

// enqueueEvent appends e to its bucket's queue; the caller must store v. A full queue drops its oldest event. If only
// the account's limit is reached, e itself is dropped, so that a bucket never displaces the events of another.
func (t *tx) enqueueEvent(v *Webhook, e Event) {
	limit := t.eventQueueLimit(e.Account)
	if q, _ := table.Get[EventQueue](t, queueKey(v.Number, e.Queue)); q.Waiting >= limit {
		v.Lost += t.dequeueEvents(v, e.Queue, q.First)
	} else if used, _ := table.Get[int64](t, accountEventsKey(v.Number, e.Account)); used >= 2*limit {
		v.Lost++
		return
	}
	q, ok := table.Get[EventQueue](t, queueKey(v.Number, e.Queue))
	if !ok {
		q = EventQueue{Number: e.Queue, Account: e.Account, First: e.Position}
	}
	table.Put(t, queuedEventKey(v.Number, e.Queue, e.Position), e)
	t.adjustQueueCounts(v, q, 1)
}

// dequeueEvents removes the oldest events of a bucket's queue and returns their number; the caller must store v. It
// stops after the position `through`, or after EventsPassedMax events.
func (t *tx) dequeueEvents(v *Webhook, queue int64, through EventPosition) (n int64) {
	q, ok := table.Get[EventQueue](t, queueKey(v.Number, queue))
	if !ok || q.First.compare(through) > 0 {
		return 0
	}
	var passed [][]byte
	table.ScanRange(t, queuedEventKey(v.Number, queue, q.First), table.PrefixEnd(queueEventsPrefix(v.Number, queue)), func(k, _ []byte) bool {
		q.First = positionFromEventKey(k)
		if q.First.compare(through) > 0 || len(passed) == EventsPassedMax {
			return false
		}
		passed = append(passed, bytes.Clone(k))
		return true
	})
	for _, k := range passed {
		t.Del(k)
	}
	n = int64(len(passed))
	t.adjustQueueCounts(v, q, -n)
	return n
}

// adjustQueueCounts adds n to the counts of the queue, its account and its webhook. It stores all but v.
func (t *tx) adjustQueueCounts(v *Webhook, q EventQueue, n int64) {
	v.Waiting += n
	v.InQueues += n
	if q.Waiting += n; q.Waiting == 0 {
		t.Del(queueKey(v.Number, q.Number))
	} else {
		table.Put(t, queueKey(v.Number, q.Number), q)
	}
	account := accountEventsKey(v.Number, q.Account)
	if used, _ := table.Get[int64](t, account); used+n == 0 {
		t.Del(account)
	} else {
		table.Put(t, account, used+n)
	}
}

// readEventQueues returns the non-empty queues of a webhook, the one with the oldest event first. While the shared
// queue has events, it returns only that one, because its events precede those of every bucket.
func readEventQueues(r table.Reader, v Webhook) (all []EventQueue) {
	if shared := v.Waiting - v.InQueues; shared > 0 {
		return []EventQueue{{Number: SharedQueue, Waiting: shared}}
	}
	table.Scan(r, webhookEventsPrefix(v.Number).byte(rowEventQueue), func(k, stored []byte) bool {
		all = append(all, table.Decode[EventQueue](k, stored))
		return true
	})
	slices.SortFunc(all, func(a, b EventQueue) int { return a.First.compare(b.First) })
	return all
}

// EventQueues returns the queues of a webhook from which events can be delivered, the one with the oldest event first.
func (f *FSM) EventQueues(v Webhook) (all []EventQueue, err error) {
	err = f.viewSnapshot("EventQueues", func(r table.Reader) {
		if now, _ := webhooks.Get(r, v.Name); now.Number == v.Number {
			all = readEventQueues(r, now)
		}
	})
	return all, err
}

// Events returns the webhook with this name, and up to limit of its undelivered events, oldest first. It reads only
// the queues for whose numbers `wanted` returns true.
func (f *FSM) Events(name string, limit int, wanted func(queue int64) bool) (v Webhook, waiting []Event, err error) {
	err = f.viewSnapshot("Events", func(r table.Reader) {
		if v, _ = webhooks.Get(r, name); v.Waiting == 0 || limit == 0 {
			return
		}
		for _, q := range readEventQueues(r, v) {
			if len(waiting) == limit && q.First.compare(waiting[limit-1].Position) > 0 {
				return
			}
			if wanted(q.Number) {
				waiting = mergeOldestEvents(r, v, q, waiting, limit)
			}
		}
	})
	return v, waiting, err
}

// mergeOldestEvents merges the events of q into the sorted list `oldest`, and keeps the first limit events.
func mergeOldestEvents(r table.Reader, v Webhook, q EventQueue, oldest []Event, limit int) []Event {
	from, to := queuedEventKey(v.Number, q.Number, q.First), table.PrefixEnd(queueEventsPrefix(v.Number, q.Number))
	if q.Number == SharedQueue {
		from, to = table.PrefixEnd(eventKey(v.Number, v.Passed)), webhookEventsPrefix(v.Number).byte(rowAccountEvents)
	}
	table.ScanRange(r, from, to, func(k, stored []byte) bool {
		at, _ := slices.BinarySearchFunc(oldest, positionFromEventKey(k), func(e Event, p EventPosition) int { return e.Position.compare(p) })
		if at == limit {
			return false
		}
		e := table.Decode[Event](k, stored)
		e.Position, e.Queue = positionFromEventKey(k), q.Number
		oldest = slices.Insert(oldest[:min(len(oldest), limit-1)], at, e)
		return true
	})
	return oldest
}

// checkEvents checks all counts of queued events, and that events of removed webhooks are scheduled for removal.
func (c *check) checkEvents() {
	present := map[int64]bool{}
	forEachRecord(c, tableWebhooks, func(_ []byte, v Webhook) {
		present[v.Number] = true
		c.checkQueues(v)
	})
	orphans := map[int64]int{} // by the number of the webhook
	c.scanTable(tableEvents, func(k, _ []byte) {
		if number := int64(binary.BigEndian.Uint64(k[1:])); !present[number] {
			orphans[number]++
		}
	})
	for number, n := range orphans {
		if !c.isRemovalScheduled(dueEvents, encodeBucketNumber(number)) {
			c.reportProblem("the removal of %d events of target number %d, which is gone, is not scheduled", n, number)
		}
	}
}

// checkQueues compares the counts of a webhook, its queues and their accounts with the stored events.
func (c *check) checkQueues(v Webhook) {
	var shared, queued int64
	excess := map[string]int64{} // stored count minus events, by the key of the count
	prefix := webhookEventsPrefix(v.Number)
	table.Scan(c.r, prefix, func(k, stored []byte) bool {
		switch rest := k[len(prefix):]; rest[0] {
		case rowAccountEvents:
			excess[string(k)] += table.Decode[int64](k, stored)
		case rowEventQueue:
			q := table.Decode[EventQueue](k, stored)
			excess[string(k)] += q.Waiting
			if !table.Has(c.r, queuedEventKey(v.Number, q.Number, q.First)) {
				c.reportProblem("target %s lacks the first event of queue %d", v.Name, q.Number)
			}
		case rowEvent:
			queued++
			excess[string(queueKey(v.Number, int64(binary.BigEndian.Uint64(rest[1:]))))]--
			excess[string(accountEventsKey(v.Number, table.Decode[Event](k, stored).Account))]--
		default:
			table.Decode[Event](k, stored)
			shared++
		}
		return true
	})
	if shared+queued != v.Waiting || queued != v.InQueues {
		c.reportProblem("target %s counts %d events and has %d", v.Name, v.Waiting, shared+queued)
	}
	for k, n := range excess {
		if n != 0 {
			c.reportProblem("target %s: the count of events in row %x is off by %d", v.Name, k, n)
		}
	}
}
