//go:build !quick

package release_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
)

// eventsPerStage is the number of events for each target, which alternate between eventBuckets.
const eventsPerStage = 6

var eventBuckets = []string{"first", "second"}

// orderedReceiver records the order of one stage's events.
type orderedReceiver struct {
	outage int // how often it rejects the first event, at least

	mu       sync.Mutex // protects the fields below
	stage    string
	failures int // that are left; the last one lasts until all events are queued, so that they could overtake
	queued   bool
	got      []string // BUCKET/STAGE/NUMBER, without repetitions
}

func (r *orderedReceiver) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	var event struct{ Key string }
	_ = json.NewDecoder(q.Body).Decode(&event) // the test then waits in vain
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case !strings.Contains(event.Key, r.stage) || slices.Contains(r.got, event.Key):
	case r.failures > 0 && strings.HasPrefix(event.Key, eventBuckets[0]):
		if r.failures > 1 || r.queued {
			r.failures--
		}
		w.WriteHeader(http.StatusServiceUnavailable)
	default:
		r.got = append(r.got, event.Key)
	}
}

func (m *matrix) createTargets() {
	m.targets = map[string]*orderedReceiver{"steady": {}, "brief-outage": {outage: 1}, "outage": {outage: 3}}
	var rules strings.Builder
	for name, r := range m.targets {
		server := httptest.NewServer(r)
		m.t.Cleanup(server.Close)
		m.must(s3Key{Key: m.p.OperatorToken()}, "PUT /api/admin/s3/targets/"+name, fmt.Sprintf(`{"url": %q, "accounts": []}`, server.URL))
		fmt.Fprintf(&rules, "<QueueConfiguration><Queue>arn:minio:sqs::%s:webhook</Queue><Event>s3:ObjectCreated:*</Event></QueueConfiguration>", name)
	}
	for _, bucket := range eventBuckets {
		m.must(m.owner, "PUT /"+bucket, "")
		m.must(m.owner, "PUT /"+bucket+"?notification", "<NotificationConfiguration>"+rules.String()+"</NotificationConfiguration>")
	}
}

func eventKeys(stage string) (all []string) {
	for i := range eventsPerStage {
		all = append(all, fmt.Sprintf("%s/%s/%d", eventBuckets[i%len(eventBuckets)], stage, i))
	}
	return all
}

func (m *matrix) causeEvents(stage string) {
	for _, r := range m.targets {
		r.mu.Lock()
		r.stage, r.failures, r.queued, r.got = stage, r.outage, false, nil
		r.mu.Unlock()
	}
	for _, key := range eventKeys(stage) {
		m.must(m.owner, "PUT /"+key, "new")
	}
	for _, r := range m.targets {
		r.mu.Lock()
		r.queued = true
		r.mu.Unlock()
	}
}

// eventOutcomes waits for the events of the stage, and returns whether they came in order, in all and in each bucket.
func (m *matrix) eventOutcomes() map[string]outcome {
	all := map[string]outcome{}
	for name, r := range m.targets {
		var got, want []string
		m.p.WaitFor("the events of the target "+name, func() bool {
			r.mu.Lock()
			defer r.mu.Unlock()
			got, want = slices.Clone(r.got), eventKeys(r.stage)
			return len(got) == len(want)
		})
		for where, prefix := range map[string]string{"all buckets": "", "one bucket": eventBuckets[0]} {
			elsewhere := func(key string) bool { return !strings.HasPrefix(key, prefix) }
			result := succeeded
			if !slices.Equal(slices.DeleteFunc(slices.Clone(got), elsewhere), slices.DeleteFunc(slices.Clone(want), elsewhere)) {
				result = "reordered"
			}
			all["the order of events in "+where+" by the target "+name] = result
		}
	}
	return all
}
