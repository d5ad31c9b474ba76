package meta

import (
	"fmt"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// subscribe creates a bucket of ann whose new objects are posted to the webhook "a".
func (w *world) subscribe(bucket string) {
	w.t.Helper()
	w.must(CreateBucket{Name: bucket, Account: "ann"})
	w.must(subscription(bucket))
}

func subscription(bucket string) SetBucketText {
	return SetBucketText{Bucket: bucket, Kind: TextEvents, Text: []byte("<a/>"), Events: []EventRule{{Webhook: "a", Created: true}}}
}

// putEmpty writes empty objects.
func (w *world) putEmpty(bucket string, names ...string) {
	w.t.Helper()
	for _, name := range names {
		w.must(PutObject{Bucket: bucket, Key: name, CID: sized(0, 0), ETag: "e"})
	}
}

// TestEventQueues checks that events keep their order across queues and across the upgrade, and that each queue can be
// read and emptied separately.
func TestEventQueues(t *testing.T) {
	t.Parallel()
	w := newEvents(t)
	w.subscribe("left")
	w.subscribe("right")
	w.putEmpty("left", "old")
	w.refused(Header{}, PassEvents{Webhook: "a", Queues: []int64{1}}, storage.KindUnavailable, errcode.UpgradeUnfinished)
	w.must(w.raise(Level4))
	for n := range 3 {
		w.putEmpty("left", fmt.Sprint("l", n))
		w.putEmpty("right", fmt.Sprint("r", n))
	}
	w.sound(t)
	equal(t, "the shared queue comes first", w.events("a"), []string{"1 old"})
	v, all := w.webhook("a")
	w.must(v.Pass(all))
	equal(t, "merged queues", w.events("a"), []string{"1 l0", "1 r0", "1 l1", "1 r1", "1 l2", "1 r2"})

	_, all, err := w.f.Webhook("a", 3)
	equal(t, "a batch", fmt.Sprintf("%d %s %v", len(all), all[2].Key, err), "3 l1 <nil>")
	w.must(v.Pass(all))
	w.must(v.Pass(all)) // a former leader may repeat it
	equal(t, "after the batch", w.events("a"), []string{"1 r1", "1 l2", "1 r2"})

	_, right, err := w.f.Events("a", 10, func(queue int64) bool { return queue == all[1].Queue })
	equal(t, "error", err, nil)
	w.must(v.Pass(right))
	equal(t, "after one queue", w.events("a"), []string{"1 l2"})
	w.sound(t)

	w.must(RemoveWebhook{Name: "a"})
	w.sound(t)
	w.sweep(2)
	equal(t, "rows", w.rows(tableEvents), 0)
}

// TestEventLimits checks that the quota limits the events of a bucket and of an account.
func TestEventLimits(t *testing.T) {
	t.Parallel()
	w := newEvents(t)
	w.must(w.raise(Level4))
	w.must(UpdateAccount{ID: "ann", QuotaBytes: new(int64(20 * referenceBytes))})
	for _, bucket := range []string{"first", "second", "third"} {
		w.subscribe(bucket)
	}
	for _, step := range []struct {
		bucket              string
		puts, waiting, lost int64
	}{{"first", 15, 10, 5}, {"second", 10, 20, 5}, {"third", 2, 20, 7}, {"first", 1, 20, 8}} {
		for range step.puts {
			w.putEmpty(step.bucket, step.bucket)
		}
		v, _ := w.webhook("a")
		equal(t, "waiting and lost after "+step.bucket, []int64{v.Waiting, v.Lost}, []int64{step.waiting, step.lost})
	}
	equal(t, "the newest event", w.events("a")[19], "1 first")
	w.sound(t)
}

// TestWebhookAccounts checks that only the named accounts can use a webhook.
func TestWebhookAccounts(t *testing.T) {
	t.Parallel()
	w := newEvents(t)
	w.must(CreateAccount{ID: "kim", Email: "kim@example.com", Name: "Kim"})
	w.subscribe("two")
	only := func(id string) SetWebhook { return SetWebhook{Name: "a", URL: "u", Accounts: []string{id}} }
	w.refused(Header{}, only("kim"), storage.KindUnavailable, errcode.UpgradeUnfinished)
	w.must(w.raise(Level4))
	w.refused(Header{}, only("unknown"), storage.KindInvalid, "invalid_parameter")
	w.putEmpty("two", "open")

	ann := Header{Actor: Actor{Account: "ann"}}
	w.must(only("kim"))
	w.must(SetWebhook{Name: "a", URL: "changed"})
	w.refused(ann, subscription("two"), storage.KindForbidden, "target_denied")
	w.putEmpty("two", "denied")

	w.must(only("ann"))
	w.mustAs(ann, subscription("two"))
	w.putEmpty("two", "named")
	w.must(only("kim"))
	w.must(SetWebhook{Name: "a", URL: "u", AllAccounts: true})
	w.putEmpty("two", "reopened")
	equal(t, "events", w.events("a"), []string{"1 open", "1 named", "1 reopened"})
}

// TestEventsNameTheWriter checks that an event has the guest who wrote the object and its metadata, from Level4 on.
func TestEventsNameTheWriter(t *testing.T) {
	t.Parallel()
	for level, want := range map[Level]string{Level3: " map[]", Level4: "kim map[order:7]"} {
		w := newEvents(t)
		if level == Level4 {
			w.must(w.raise(level))
		}
		w.must(CreateAccount{ID: "kim", Email: "kim@example.com", Name: "Kim"})
		w.must(subscription("one"))
		w.must(SetBucketText{Bucket: "one", Kind: TextPolicy, Text: []byte("{}"), Grants: []Grant{{Account: "kim", Actions: ActionAdd}}})
		put := w.object("scan", 1000)
		put.Header.Meta = map[string]string{"order": "7"}
		w.mustAs(Header{Actor: Actor{Account: "kim"}}, put)
		_, all := w.webhook("a")
		equal(t, "guest and metadata", fmt.Sprint(all[0].Guest, " ", all[0].Meta), want)
	}
}
