package meta

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// The owner of a bucket can have changes to its objects posted to webhooks that
// the operator has configured:
//
//   1. Apply queues an event in tableEvents for each webhook whose rule matches the change.
//   2. The leader posts each webhook's events in order.
//   3. A PassEvents command removes the events that the webhook has accepted.
//
// So a write never waits for a webhook.

// Webhook is a webhook to which the cluster posts events about changes to S3 objects.
type Webhook struct {
	Name   string `cbor:"1,keyasint"`
	URL    string `cbor:"2,keyasint"`
	Sealed []byte `cbor:"3,keyasint,omitempty"` // the encrypted token; empty: none
	// Number identifies the webhook in the rows of its events. It is never reused, so a new
	// webhook inherits no events from a removed one of the same name.
	Number  int64         `cbor:"4,keyasint"`
	Waiting int64         `cbor:"5,keyasint,omitempty"` // events that it has not accepted yet
	Passed  EventPosition `cbor:"6,keyasint,omitzero"`  // all events of SharedQueue up to here are removed
	Lost    int64         `cbor:"7,keyasint,omitempty"` // events that were removed before the webhook accepted them, ever
	Told    int64         `cbor:"8,keyasint,omitempty"` // the value of Lost that was last reported to the webhook
	// Paused is set by a restore, until [ResumeEvents]. Events are queued for a paused webhook, but not posted.
	Paused bool `cbor:"9,keyasint,omitempty"`
	// Accounts are the ids of the accounts whose buckets may use the webhook. If it is empty, all accounts may.
	Accounts []string `cbor:"10,keyasint,omitempty"`
	// InQueues is the part of Waiting that is in the queues of buckets. The rest is in [SharedQueue].
	InQueues int64 `cbor:"11,keyasint,omitempty"`
	// Overtaking lets the events of other buckets overtake one that keeps failing. It must be chosen, from Level5 on: a
	// receiver that compares sequencers across buckets would drop the overtaken events as duplicates.
	Overtaking bool `cbor:"12,keyasint,omitempty"`
}

func (v Webhook) allowsAccount(account string) bool {
	return len(v.Accounts) == 0 || slices.Contains(v.Accounts, account)
}

// Pass returns the command that removes events, which must be the start of a result of [FSM.Events] and not empty.
func (v Webhook) Pass(events []Event) PassEvents {
	c := PassEvents{Webhook: v.Name, Number: v.Number, Through: events[len(events)-1].Position}
	for _, e := range events {
		if e.Queue != SharedQueue && !slices.Contains(c.Queues, e.Queue) {
			c.Queues = append(c.Queues, e.Queue)
		}
	}
	return c
}

// Plain marks the type as safe to cache: changing a copy never changes the cached record. See [table.Plain].
func (Webhook) Plain() {}

// EventPosition is an event's position in the Raft log: the entry's index, and the event's number in that entry, from 0.
type EventPosition struct {
	Index uint64 `cbor:"1,keyasint"`
	N     uint32 `cbor:"2,keyasint,omitempty"`
}

// EventChange is what has happened to an object.
type EventChange uint8

// Kinds of change to an object. Their numbers are stored, so they must not change.
const (
	EventPut      EventChange = iota + 1 // uploaded in one piece
	EventCopy                            // copied from another object
	EventComplete                        // uploaded in parts
	EventDelete                          // deleted for good
	EventMarker                          // hidden behind a delete marker
)

func (c EventChange) isRemoval() bool { return c == EventDelete || c == EventMarker }

// Event is a notification about a change to an S3 object, queued for delivery to a webhook ([Webhook]).
type Event struct {
	Position    EventPosition `cbor:"-"` // part of the key of the stored record
	Queue       int64         `cbor:"-"` // number of its queue; also part of that key
	Change      EventChange   `cbor:"1,keyasint"`
	Bucket      string        `cbor:"2,keyasint"`
	Account     string        `cbor:"3,keyasint"` // that owns the bucket
	Key         string        `cbor:"4,keyasint"`
	Size        int64         `cbor:"5,keyasint,omitempty"`
	ETag        string        `cbor:"6,keyasint,omitempty"`
	Version     string        `cbor:"7,keyasint,omitempty"` // its id; empty if the bucket never had versions
	ContentType string        `cbor:"8,keyasint,omitempty"` // empty if it is longer than eventTypeMax
	Date        int64         `cbor:"9,keyasint"`
	Running     int64         `cbor:"10,keyasint"` // the cluster's running time, from which the event's age is measured
	// Offset is [Epoch].EventOffset at the time of the change. It is stored so that an event that was queued before a
	// restore keeps its sequencer, by which the receiver recognizes a duplicate.
	Offset uint64 `cbor:"11,keyasint,omitempty"`
	// Guest is the account that made the change, if that is not the bucket's owner. Like Meta, it is stored from Level4 on.
	Guest string            `cbor:"12,keyasint,omitempty"`
	Meta  map[string]string `cbor:"13,keyasint,omitempty"` // the user metadata of a written object
}

// Sequencer returns 24 hexadecimal digits that increase with each event, also across restores and recoveries.
func (e Event) Sequencer() string {
	return fmt.Sprintf("%016X%08X", e.Offset+e.Position.Index, e.Position.N)
}

// EventRule selects which changes to a bucket's objects are posted to a webhook ([Webhook]).
type EventRule struct {
	Webhook string `cbor:"1,keyasint"`
	Created bool   `cbor:"2,keyasint,omitempty"` // objects that were written
	Removed bool   `cbor:"3,keyasint,omitempty"` // objects that were deleted
	Prefix  string `cbor:"4,keyasint,omitempty"` // of the names
	Suffix  string `cbor:"5,keyasint,omitempty"`
}

func (r EventRule) matches(c EventChange, name string) bool {
	is := r.Created
	if c.isRemoval() {
		is = r.Removed
	}
	return is && strings.HasPrefix(name, r.Prefix) && strings.HasSuffix(name, r.Suffix)
}

// Limits of events and webhooks.
const (
	WebhooksMax        = 100       // of the cluster
	WebhookURLMax      = 1024      // bytes
	EventsMax          = 1_000_000 // events in one queue; beyond that, the oldest are dropped
	EventsPassedMax    = 1000      // events that one command removes from a queue
	WebhookAccountsMax = 100       // accounts that one webhook names
	webhookMax         = 64        // bytes of a name
	eventTypeMax       = 100       // bytes of [Event].ContentType; small, because every node stores each event
)

// SetWebhook creates or updates the webhook of this name, and keeps its queued events. Applying it returns nothing.
type SetWebhook struct {
	Name   string `cbor:"1,keyasint"`
	URL    string `cbor:"2,keyasint"`
	Sealed []byte `cbor:"3,keyasint,omitempty"`
	// Was is set only when the webhook's token is being re-encrypted, and holds the previous value of Sealed. The
	// command is refused if the stored value differs, because the token has changed in the meantime.
	Was []byte `cbor:"4,keyasint,omitempty"`
	// Accounts replaces [Webhook].Accounts, unless it is empty. AllAccounts clears that list.
	Accounts    []string `cbor:"5,keyasint,omitempty"`
	AllAccounts bool     `cbor:"6,keyasint,omitempty"`
	// Overtaking replaces [Webhook].Overtaking, unless it is nil.
	Overtaking *bool `cbor:"7,keyasint,omitempty"`
}

func (c SetWebhook) requiredLevel() Level {
	if c.Overtaking != nil {
		return Level5
	}
	if len(c.Accounts) > 0 || c.AllAccounts {
		return Level4
	}
	return LevelReleased
}

// RemoveWebhook removes a webhook with its events. Rules of buckets that name it stay, and have no effect until there
// is a webhook of this name again. Applying it returns nothing.
type RemoveWebhook struct {
	Name string `cbor:"1,keyasint"`
}

// PassEvents removes the oldest events from queues of a webhook ([Webhook]). In each queue it stops after the
// position Through, or after EventsPassedMax events. Applying it returns nothing.
type PassEvents struct {
	Webhook string        `cbor:"1,keyasint"`
	Number  int64         `cbor:"2,keyasint"` // of the webhook; the command has no effect on another one of the same name
	Through EventPosition `cbor:"3,keyasint"`
	Lost    bool          `cbor:"4,keyasint,omitempty"` // count the removed events as lost: the webhook never accepted them
	Told    int64         `cbor:"5,keyasint,omitempty"` // total number of lost events that has been reported to the webhook
	Queues  []int64       `cbor:"6,keyasint,omitempty"` // numbers of the queues; empty: SharedQueue
}

func (c PassEvents) requiredLevel() Level {
	if len(c.Queues) > 0 {
		return Level4
	}
	return LevelReleased
}

// ResumeEvents resumes the webhooks and the expiry digest that a restore has paused. Applying it returns the webhooks' names.
type ResumeEvents struct{}

// IsWebhookName reports whether name is a valid name for an [Webhook]: 1 to 64 characters from a-z, A-Z,
// 0-9, hyphen and underscore.
func IsWebhookName(name string) bool {
	return name != "" && len(name) <= webhookMax && strings.Trim(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_") == ""
}

var webhooks = declareTable(records[Webhook]{
	Table: table.Table[Webhook]{
		Name: "target of events", Letter: tableWebhooks, ID: func(v Webhook) string { return v.Name },
		Key:  func(name string) []byte { return key(tableWebhooks).str(name) },
		Rows: func(Webhook) []table.Row { return nil },
	},
})

func webhookEventsPrefix(webhook int64) keyBuilder { return key(tableEvents).u64(uint64(webhook)) }

func eventKey(webhook int64, p EventPosition) []byte {
	return webhookEventsPrefix(webhook).raw(table.ResultPosition(p).Bytes())
}

// positionFromEventKey extracts an event's position in the Raft log from a key of tableEvents.
func positionFromEventKey(k []byte) EventPosition {
	return EventPosition(table.ParseResultPosition(k[len(k)-8-4:]))
}

func (t *tx) setWebhook(_ Header, c SetWebhook) none {
	refuseInvalidIf(!IsWebhookName(c.Name), "name", "1 to 64 letters, digits, hyphens and underscores")
	refuseInvalidIf(c.URL == "" || len(c.URL) > WebhookURLMax, "url", "1 to 1024 bytes")
	refuseInvalidIf(len(c.Sealed) > sealedMax, "sealed", "at most 1024 bytes")
	v, ok := webhooks.Get(t, c.Name)
	refuseIf(len(c.Was) > 0 && !bytes.Equal(v.Sealed, c.Was), storage.KindConflict, errcode.TargetChanged)
	if !ok {
		all := []byte{tableWebhooks}
		refuseInvalidIf(len(table.Keys(t, all, table.PrefixEnd(all), WebhooksMax)) == WebhooksMax, "name", "there are 100 targets: remove one first")
		v.Name, v.Number = c.Name, t.incrementCounter(singleWebhookNumber)
	}
	refuseInvalidIf(len(c.Accounts) > WebhookAccountsMax, "accounts", "at most 100 account ids")
	for _, id := range c.Accounts {
		_, known := t.getAccount(id)
		refuseInvalidIf(!known, "accounts", "ids of existing accounts")
	}
	if len(c.Accounts) > 0 || c.AllAccounts {
		v.Accounts = c.Accounts
	}
	if c.Overtaking != nil {
		v.Overtaking = *c.Overtaking
	}
	v.URL, v.Sealed = c.URL, c.Sealed
	webhooks.put(t, v)
	return none{}
}

func (t *tx) removeWebhook(_ Header, c RemoveWebhook) none {
	v, ok := webhooks.Get(t, c.Name)
	refuseMissingIf(!ok)
	if v.Waiting > 0 {
		t.scheduleRemoval(t.now.Settled, dueEvents, encodeBucketNumber(v.Number))
	}
	webhooks.remove(t, c.Name)
	return none{}
}

func (t *tx) resumeEvents(Header, ResumeEvents) []string {
	t.resumeDigest()
	return t.setWebhooksPaused(false)
}

// setWebhooksPaused pauses or resumes all webhooks, and returns the names of those that it has changed.
func (t *tx) setWebhooksPaused(paused bool) (changed []string) {
	for _, v := range readWebhooks(t) {
		if v.Paused != paused {
			v.Paused = paused
			webhooks.put(t, v)
			changed = append(changed, v.Name)
		}
	}
	return changed
}

func (t *tx) passEvents(_ Header, c PassEvents) none {
	v, ok := webhooks.Get(t, c.Webhook)
	if !ok || v.Number != c.Number { // removed by now
		return none{}
	}
	var n int64
	if len(c.Queues) == 0 {
		n = t.dequeueSharedEvents(&v, c.Through)
	}
	for _, queue := range c.Queues {
		n += t.dequeueEvents(&v, queue, c.Through)
	}
	if c.Lost {
		v.Lost += n
	}
	v.Told = max(v.Told, c.Told)
	webhooks.put(t, v)
	return none{}
}

// queueObjectEvents queues an event about the change c to the object o, once for each webhook with a matching rule in
// b.
func (t *tx) queueObjectEvents(b Bucket, o Object, c EventChange) {
	for i, r := range b.Events {
		again := func(before EventRule) bool { return before.Webhook == r.Webhook && before.matches(c, o.Key) }
		if !r.matches(c, o.Key) || slices.ContainsFunc(b.Events[:i], again) {
			continue
		}
		v, ok := webhooks.Get(t, r.Webhook)
		if !ok || !v.allowsAccount(b.Account) {
			continue
		}
		e := t.newEvent(b, o, c)
		if t.level() >= Level4 {
			t.enqueueEvent(&v, e)
		} else {
			t.enqueueInSharedQueue(&v, e)
		}
		t.events++
		webhooks.put(t, v)
	}
}

func (t *tx) newEvent(b Bucket, o Object, c EventChange) Event {
	e := Event{
		Position: EventPosition{Index: t.index, N: t.events}, Queue: b.Number,
		Change: c, Bucket: b.Name, Account: b.Account, Key: o.Key, Version: b.VersionID(o),
		Date: t.now.Date, Running: t.now.Running, Offset: t.cache.epoch.EventOffset,
	}
	if !c.isRemoval() {
		e.Size, e.ETag, e.Meta = o.Size, o.ETag, o.Header.Meta
		if len(o.Header.ContentType) <= eventTypeMax {
			e.ContentType = o.Header.ContentType
		}
	}
	if t.actor.Account != b.Account {
		e.Guest = t.actor.Account
	}
	return e
}

// checkEventRules refuses the command if a bucket's notification rules are invalid or exceed the limits.
func (t *tx) checkEventRules(rules []EventRule) {
	text := 0
	for _, r := range rules {
		text += len(r.Webhook) + len(r.Prefix) + len(r.Suffix)
		refuseInvalidIf(!r.Created && !r.Removed, "events", "objects that are written, deleted or both")
		v, ok := webhooks.Get(t, r.Webhook)
		refuseIf(!ok, storage.KindInvalid, errcode.UnknownTarget)
		refuseIf(!v.allowsAccount(t.actor.Account), storage.KindForbidden, errcode.TargetDenied) // only a bucket's owner sets its rules
	}
	refuseInvalidIf(len(rules) > RulesMax || text > RulesTextMax, "events", "at most 100 rules, with 4096 bytes of targets, prefixes and suffixes")
}

// Webhooks returns all webhooks for S3 events, sorted by name.
func (f *FSM) Webhooks() (all []Webhook, err error) {
	err = f.view("Webhooks", func(r table.Reader) { all = readWebhooks(r) })
	return all, err
}

func readWebhooks(r table.Reader) (all []Webhook) {
	table.Scan(r, []byte{tableWebhooks}, func(k, v []byte) bool {
		all = append(all, table.Decode[Webhook](k, v))
		return true
	})
	return all
}

// Webhook returns the webhook with this name, and up to limit of its undelivered events, oldest first.
func (f *FSM) Webhook(name string, limit int) (v Webhook, waiting []Event, err error) {
	return f.Events(name, limit, func(int64) bool { return true })
}
