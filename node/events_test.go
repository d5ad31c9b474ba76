package node_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"ringbin/node"
	"ringbin/node/health"
	"ringbin/node/service/objects"
	"ringbin/node/service/operations"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

// hook is a target of events. It drops those that it had before, as receivers should.
type hook struct {
	*httptest.Server

	mu      sync.Mutex // protects the fields below
	fails   bool
	refused int
	last    string   // sequencer of the last event
	got     []string // names of events with their keys
	lost    []string // values of X-Ringbin-Lost
	faults  []string
}

func newHook(t *testing.T) *hook {
	t.Helper()
	h := &hook{fails: true}
	h.Server = httptest.NewServer(h)
	t.Cleanup(h.Close)
	return h
}

func (h *hook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.fails {
		h.refused++
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	var in struct {
		EventName, Key string
		Records        []struct {
			EventName string
			S3        struct {
				Bucket struct{ Name string }
				Object struct{ Key, Sequencer string }
			}
		}
	}
	err := json.NewDecoder(r.Body).Decode(&in)
	if err != nil || len(in.Records) != 1 || r.Header.Get("Authorization") != "Bearer secret" || in.Records[0].EventName != in.EventName || in.Records[0].S3.Bucket.Name != "one" {
		h.faults = append(h.faults, fmt.Sprintf("%v: %+v with %v", err, in, r.Header))
		return
	}
	// After a change of the leader an event may arrive again, with the same notice of lost events.
	if o := in.Records[0].S3.Object; o.Sequencer > h.last {
		h.last = o.Sequencer
		h.got = append(h.got, in.EventName+" "+in.Key+" "+o.Key)
		if lost := r.Header.Get("X-Ringbin-Lost"); lost != "" {
			h.lost = append(h.lost, lost)
		}
	}
}

func (h *hook) has(test func() bool) func() bool {
	return func() bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		return test()
	}
}

// TestEventsArrive checks that a target gets all events in their order, although it fails at first and the leader changes.
func TestEventsArrive(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r, h := newBinRig(t, 3), newHook(t)
	waitUntil(t, "newest cluster level", func() bool {
		level, knows := r.nodes[0].Levels()
		return level == knows
	})
	if err := r.s(0).Operations.SetWebhook(t.Context(), r.op, "thumbs", h.URL, "secret", operations.WebhookOptions{Accounts: &[]string{}}); err != nil {
		t.Fatal(err)
	}
	k := newObjectKey(t, r)
	c := k.caller(t, r.s(0))
	must(r.s(0).Objects.CreateBucket(t.Context(), c, objects.NewBucket{Name: "one"}))(t)
	if err := r.s(0).Objects.SetEvents(t.Context(), c, "one", []byte("<a/>"), []meta.EventRule{{Webhook: "thumbs", Created: true, Removed: true}}); err != nil {
		t.Fatal(err)
	}
	var want []string
	put := func(i int) {
		t.Helper()
		if err := k.put(t, r.s(i), objects.Write{Bucket: "one", Key: fmt.Sprint("a ", i)}, "x"); err != nil {
			t.Fatal(err)
		}
		want = append(want, fmt.Sprintf("s3:ObjectCreated:Put one/a %d a+%d", i, i))
	}
	for i := range 5 {
		put(i)
	}
	waitUntil(t, "two deliveries that fail", h.has(func() bool { return h.refused >= 2 }))
	target, waiting, err := node.WaitingEvents(r.nodes[0], "thumbs")
	if err != nil || len(waiting) != 5 {
		t.Fatalf("%d events wait: %v", len(waiting), err)
	}
	drop := target.Pass(waiting[:1])
	drop.Lost = true
	if err := r.nodes[0].Propose(t.Context(), drop); err != nil {
		t.Fatal(err)
	}
	want = want[1:]
	h.has(func() bool { h.fails = false; return true })()
	waitUntil(t, "four events", h.has(func() bool { return len(h.got) == 4 }))

	for _, n := range r.nodes {
		// A leader that was just elected has heard from no voter yet.
		waitUntil(t, "a change of the leader", func() bool { return n.HandOver(t.Context()) == nil })
	}
	for i := 5; i < 10; i++ {
		put(i)
	}
	if _, err := r.s(1).Objects.Delete(t.Context(), k.caller(t, r.s(1)), objects.Name{Bucket: "one", Key: "a 7"}, objects.Condition{}); err != nil {
		t.Fatal(err)
	}
	want = append(want, "s3:ObjectRemoved:Delete one/a 7 a+7")
	waitUntil(t, "all events", h.has(func() bool { return len(h.got) >= len(want) }))
	waitUntil(t, "no event waits", func() bool {
		all, err := r.s(2).Operations.Webhooks(t.Context(), r.op)
		return err == nil && all[0].Waiting == 0
	})
	h.mu.Lock()
	defer h.mu.Unlock()
	if !slices.Equal(h.got, want) || !slices.Equal(h.lost, []string{"1"}) || len(h.faults) > 0 {
		t.Errorf("got %q, lost %q, faults %q; want %q", h.got, h.lost, h.faults, want)
	}
}

// TestPausedWebhookGetsNoEvents checks that a target which a restore has paused gets its events only after the operator
// has resumed it, while a target that was added later gets them immediately.
func TestPausedWebhookGetsNoEvents(t *testing.T) {
	t.Parallel()
	r, paused, later := newBinRig(t, 1), newHook(t), newHook(t)
	waitUntil(t, "newest cluster level", func() bool {
		level, knows := r.nodes[0].Levels()
		return level == knows
	})
	add := func(name string, h *hook) meta.EventRule {
		t.Helper()
		h.has(func() bool { h.fails = false; return true })()
		if err := r.s(0).Operations.SetWebhook(t.Context(), r.op, name, h.URL, "secret", operations.WebhookOptions{Accounts: &[]string{}}); err != nil {
			t.Fatal(err)
		}
		return meta.EventRule{Webhook: name, Created: true}
	}
	rules := []meta.EventRule{add("paused", paused)}
	if err := r.nodes[0].Propose(t.Context(), meta.FenceEpoch{PauseEvents: true}); err != nil {
		t.Fatal(err)
	}
	rules = append(rules, add("later", later))
	k := newObjectKey(t, r)
	c := k.caller(t, r.s(0))
	must(r.s(0).Objects.CreateBucket(t.Context(), c, objects.NewBucket{Name: "one"}))(t)
	if err := r.s(0).Objects.SetEvents(t.Context(), c, "one", []byte("<a/>"), rules); err != nil {
		t.Fatal(err)
	}
	for n := 1; n <= 2; n++ {
		if err := k.put(t, r.s(0), objects.Write{Bucket: "one", Key: fmt.Sprint(n)}, "x"); err != nil {
			t.Fatal(err)
		}
		waitUntil(t, "the event at the later target", later.has(func() bool { return len(later.got) == n }))
	}
	if paused.has(func() bool { return len(paused.got) > 0 })() {
		t.Error("the paused target got an event")
	}
	reported := func() bool {
		return slices.ContainsFunc(r.s(0).Health().Reasons, func(r health.Reason) bool { return r.Code == health.CodeEventsPaused })
	}
	waitUntil(t, "the paused target in the health report", reported)
	if names := must(r.s(0).Operations.ResumeEvents(t.Context(), r.op))(t); !slices.Equal(names, []string{"paused"}) {
		t.Errorf("resumed %q", names)
	}
	waitUntil(t, "both events at the resumed target", paused.has(func() bool { return len(paused.got) == 2 }))
	waitUntil(t, "a health report without the paused target", func() bool { return !reported() })
}

// pickyHook is a target that rejects the events whose keys start with a prefix.
type pickyHook struct {
	hook

	rejects string // protected by mu; "/" matches no event
}

func (h *pickyHook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var in struct{ Key string }
	err := json.NewDecoder(r.Body).Decode(&in)
	h.mu.Lock()
	defer h.mu.Unlock()
	if err != nil || strings.HasPrefix(in.Key, h.rejects) {
		h.refused++
		w.WriteHeader(http.StatusInternalServerError)
	} else if !slices.Contains(h.got, in.Key) {
		h.got = append(h.got, in.Key)
	}
}

// TestFailingBucketDelaysNoOther checks that a brief failure keeps the order of all events, and that a bucket whose
// events keep failing is overtaken if the target allows that, and catches up later.
func TestFailingBucketDelaysNoOther(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	h := &pickyHook{rejects: "/"}
	var first sync.Once
	setOvertaking, put := startTwoBuckets(t, func(w http.ResponseWriter, r *http.Request) {
		serve := h.ServeHTTP
		first.Do(func() { serve = http.NotFound })
		serve(w, r)
	})
	setOvertaking(new(true))
	for _, step := range []struct{ rejects, puts, want string }{
		{"/", "one/a two/b one/c", "one/a two/b one/c"},
		{"one/", "one/d two/e one/f two/g", "two/e two/g"},
		{"one/", "two/h", "two/h"},
		{"/", "one/i", "one/d one/f one/i"},
	} {
		h.has(func() bool { h.rejects, h.got = step.rejects, nil; return true })()
		put(step.puts)
		waitUntil(t, "the events "+step.want, h.has(func() bool { return strings.Join(h.got, " ") == step.want }))
	}
}

// TestEventsKeepStrictOrder checks that no event overtakes a failing one, by default and once overtaking is switched off.
func TestEventsKeepStrictOrder(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	h := &pickyHook{rejects: "one/"}
	setOvertaking, put := startTwoBuckets(t, h.ServeHTTP)
	got := func(want string) func() bool { return h.has(func() bool { return strings.Join(h.got, " ") == want }) }
	put("one/a two/b")
	waitUntil(t, "four failed deliveries", h.has(func() bool { return h.refused >= 4 }))
	if !got("")() {
		t.Fatal("an event has overtaken the failing one")
	}
	setOvertaking(new(true))
	waitUntil(t, "the event of the other bucket", got("two/b"))
	setOvertaking(new(false))
	put("two/c one/d")
	h.has(func() bool { h.rejects = "/"; return true })()
	waitUntil(t, "the remaining events in order", got("two/b one/a two/c one/d"))
}

// startTwoBuckets starts a node whose buckets "one" and "two" send their events to a receiver. The result `put` stores
// objects, given as a list such as "one/a two/b".
func startTwoBuckets(t *testing.T, receiver http.HandlerFunc) (setOvertaking func(*bool), put func(names string)) {
	t.Helper()
	r, server := newBinRig(t, 1), httptest.NewServer(receiver)
	t.Cleanup(server.Close)
	waitUntil(t, "newest cluster level", func() bool {
		level, knows := r.nodes[0].Levels()
		return level == knows
	})
	setOvertaking = func(on *bool) {
		if err := r.s(0).Operations.SetWebhook(t.Context(), r.op, "thumbs", server.URL, "", operations.WebhookOptions{Accounts: &[]string{}, Overtaking: on}); err != nil {
			t.Fatal(err)
		}
	}
	setOvertaking(nil)
	k := newObjectKey(t, r)
	c := k.caller(t, r.s(0))
	for _, bucket := range []string{"one", "two"} {
		must(r.s(0).Objects.CreateBucket(t.Context(), c, objects.NewBucket{Name: bucket}))(t)
		if err := r.s(0).Objects.SetEvents(t.Context(), c, bucket, []byte("<a/>"), []meta.EventRule{{Webhook: "thumbs", Created: true}}); err != nil {
			t.Fatal(err)
		}
	}
	return setOvertaking, func(names string) {
		for name := range strings.FieldsSeq(names) {
			bucket, key, _ := strings.Cut(name, "/")
			if err := k.put(t, r.s(0), objects.Write{Bucket: bucket, Key: key}, "x"); err != nil {
				t.Fatal(err)
			}
		}
	}
}
