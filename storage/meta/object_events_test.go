package meta

import (
	"fmt"
	"slices"
	"testing"

	"ringbin/storage"
)

// newEvents returns a cluster in which ann has the bucket "one", and in which there are the webhooks "a" and "b".
func newEvents(t *testing.T) *world {
	t.Helper()
	w := newStore(t)
	w.must(w.raise(Level3))
	for _, name := range []string{"a", "b"} {
		w.must(SetWebhook{Name: name, URL: "https://example.org/" + name, Sealed: []byte{1}})
	}
	return w
}

func (w *world) eventRules(rules ...EventRule) {
	w.t.Helper()
	c := SetBucketText{Bucket: "one", Kind: TextEvents, Events: rules}
	if len(rules) > 0 {
		c.Text = []byte("<NotificationConfiguration/>")
	}
	w.must(c)
}

// webhook returns a webhook with all its events.
func (w *world) webhook(name string) (Webhook, []Event) {
	w.t.Helper()
	v, waiting, err := w.f.Webhook(name, 100)
	if err != nil {
		w.t.Fatal(err)
	}
	return v, waiting
}

// events returns the changes and names of the events that wait for a webhook. Their places must grow.
func (w *world) events(name string) (all []string) {
	w.t.Helper()
	_, waiting := w.webhook(name)
	for i, e := range waiting {
		all = append(all, fmt.Sprint(e.Change, " ", e.Key))
		if p := waiting[max(i-1, 0)].Position; i > 0 && (e.Position.Index < p.Index || e.Position.Index == p.Index && e.Position.N <= p.N) {
			w.t.Errorf("event %+v follows %+v", e.Position, p)
		}
	}
	return all
}

// TestEventRules checks which changes of objects each webhook gets.
func TestEventRules(t *testing.T) {
	t.Parallel()
	created := []string{"1 in/a.jpg", "1 b.jpg", "2 in/c.png", "3 in/parts.jpg"}
	removed := []string{"4 in/a.jpg", "4 b.jpg", "5 in/c.png", "5 never there"}
	for name, tt := range map[string]struct {
		rules []EventRule
		a, b  []string
	}{
		"none":                    {},
		"written":                 {rules: []EventRule{{Webhook: "a", Created: true}}, a: created},
		"deleted":                 {rules: []EventRule{{Webhook: "b", Removed: true}}, b: removed},
		"to two":                  {rules: []EventRule{{Webhook: "a", Created: true}, {Webhook: "b", Created: true, Removed: true}}, a: created, b: slices.Concat(created, removed)},
		"by name":                 {rules: []EventRule{{Webhook: "a", Created: true, Prefix: "in/", Suffix: ".jpg"}}, a: []string{created[0], created[3]}},
		"two rules of one target": {rules: []EventRule{{Webhook: "a", Created: true}, {Webhook: "a", Created: true, Prefix: "in/"}}, a: created},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newEvents(t)
			w.eventRules(tt.rules...)
			w.must(w.object("in/a.jpg", 1000))
			w.must(w.object("b.jpg", 1000))
			o, err := w.f.Object("one", "b.jpg", "", w.now)
			if err != nil {
				t.Fatal(err)
			}
			w.must(CopyObject{FromBucket: "one", FromKey: "b.jpg", FromETag: o.Object.ETag, FromModified: o.Object.Modified, Bucket: "one", Key: "in/c.png"})
			w.uploaded("in/parts.jpg", 1000)
			w.must(DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "in/a.jpg"}, {Key: "b.jpg"}, {Key: "not there"}}})
			w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
			w.must(DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "in/c.png"}, {Key: "never there"}}})
			again := w.object("in/parts.jpg", 1000)
			again.Match.Absent = true
			w.refused(Header{}, again, storage.KindPrecondition, "precondition_failed")
			equal(t, "a", w.events("a"), tt.a)
			equal(t, "b", w.events("b"), tt.b)
			w.sound(t)
		})
	}
}

// TestWebhooks checks how webhooks come and go, and who can be named in rules.
func TestWebhooks(t *testing.T) {
	t.Parallel()
	w := newEvents(t)
	unknown := SetBucketText{Bucket: "one", Kind: TextEvents, Text: []byte("x"), Events: []EventRule{{Webhook: "c", Created: true}}}
	w.refused(Header{}, unknown, storage.KindInvalid, "unknown_target")
	w.refused(Header{}, SetBucketText{Bucket: "one", Kind: TextEvents, Text: []byte("x")}, storage.KindInvalid, "invalid_parameter")
	w.refused(Header{}, SetWebhook{Name: "a:b", URL: "https://example.org"}, storage.KindInvalid, "invalid_parameter")
	w.refused(Header{}, SetWebhook{Name: "a", URL: "x", Sealed: []byte{3}, Was: []byte{2}}, storage.KindConflict, "target_changed")
	w.refused(Header{}, RemoveWebhook{Name: "c"}, storage.KindNotFound, "not_found")

	w.eventRules(EventRule{Webhook: "a", Created: true})
	for n := range 5 {
		w.must(w.object(fmt.Sprint(n), 1000))
	}
	first, waiting := w.webhook("a")
	w.must(SetWebhook{Name: "a", URL: "https://example.org/other", Sealed: []byte{2}, Was: []byte{1}})
	changed, _ := w.webhook("a")
	equal(t, "events of a changed target", changed.Waiting, int64(5))
	w.must(RemoveWebhook{Name: "a"})
	w.sound(t)
	w.must(w.object("without a target", 1000))
	w.must(SetWebhook{Name: "a", URL: "https://example.org"})
	w.must(PassEvents{Webhook: "a", Number: first.Number, Through: waiting[1].Position, Lost: true}) // of the old webhook
	w.must(w.object("new", 1000))
	equal(t, "events of a new target", w.events("a"), []string{"1 new"})
	w.sweep(2)
	equal(t, "rows", w.rows(tableEvents), 1)
	w.eventRules()
	w.must(w.object("without rules", 1000))
	equal(t, "events without rules", w.events("a"), []string{"1 new"})
	w.sound(t)
}

// TestPassEvents checks that events go from the oldest on, and that those are counted which the webhook has not got.
func TestPassEvents(t *testing.T) {
	t.Parallel()
	w := newEvents(t)
	w.eventRules(EventRule{Webhook: "a", Created: true}, EventRule{Webhook: "b", Created: true})
	for n := range 6 {
		w.must(w.object(fmt.Sprint(n), 1000))
	}
	v, all := w.webhook("a")
	for _, through := range []EventPosition{all[1].Position, all[1].Position, all[0].Position} { // a former leader may repeat it
		w.must(PassEvents{Webhook: "a", Number: v.Number, Through: through})
	}
	equal(t, "after two", w.events("a"), []string{"1 2", "1 3", "1 4", "1 5"})
	w.must(PassEvents{Webhook: "a", Number: v.Number, Through: all[2].Position, Lost: true})
	v, _ = w.webhook("a")
	equal(t, "lost, told, waiting", []int64{v.Lost, v.Told, v.Waiting}, []int64{1, 0, 3})
	w.must(PassEvents{Webhook: "a", Number: v.Number, Through: all[3].Position, Told: 1})
	v, _ = w.webhook("a")
	equal(t, "lost, told, waiting", []int64{v.Lost, v.Told, v.Waiting}, []int64{1, 1, 2})
	equal(t, "events of the other", len(w.events("b")), 6)
	w.sound(t)

	// As if as many events waited as may.
	count := func(by int64) {
		w.poke(func(t *tx) {
			v, _ := webhooks.Get(t, "b")
			v.Waiting += by
			webhooks.put(t, v)
		})
	}
	count(EventsMax - 6)
	w.must(w.object("one more", 1000))
	count(6 - EventsMax)
	equal(t, "events", w.events("b"), []string{"1 one more"})
	v, _ = w.webhook("b")
	equal(t, "lost and waiting", []int64{v.Lost, v.Waiting}, []int64{6, 1})
	w.sound(t)
}
