//go:build !quick

package release_test

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/testcluster"
	"ringbin/testcluster/processes"
)

// matrixWorkers is the number of concurrent requests, which lets writes share their commits.
const matrixWorkers = 16

// matrixTries limits the attempts of a request that gets 503, which S3 clients repeat too, as during an election.
const matrixTries = 5

// stages are the states of the cluster in which the matrix runs. Each has its own objects, which the release stores.
var stages = []string{"released", "mixed", "upgraded"}

// matrix is a cluster with the keys, buckets and targets that a release has created. All requests go to node 0.
type matrix struct {
	t         *testing.T
	p         *processes.Cluster
	transport *http.Transport
	owner     s3Key
	keys      map[string]s3Key // by a description; the zero key is an anonymous client
	cells     []cell
	targets   map[string]*orderedReceiver
}

// cell is one operation with one key in one bucket.
type cell struct {
	operation

	number      int
	bucket, key string
}

func (c cell) String() string { return c.name + " in " + c.bucket + " by " + c.key }

// object returns the path of the cell's own object, which is within the prefix of the restricted keys.
func (c cell) object(stage string) string {
	return fmt.Sprintf("/%s/in/%s%s-%d", c.bucket, c.folder, stage, c.number)
}

// outcome is the result of a cell: one of the constants, or a description of another failure.
type outcome string

const (
	succeeded outcome = "ok"
	denied    outcome = "denied"
)

// TestUpgradeMatrix runs every S3 operation with every kind of key before, during and after an upgrade. What succeeded
// must still succeed, what was denied must stay denied, and events must keep their order.
func TestUpgradeMatrix(t *testing.T) {
	needRelease(t)
	now := processes.Build(t)
	m := startMatrix(t)
	before := m.run(stages[0])
	count := map[outcome]int{}
	for _, o := range before {
		count[o]++
	}
	t.Logf("%s: %d cells from %d operations, %d clients, %d buckets and %d targets: %d succeed, %d are denied",
		releasedName, len(before), len(matrixOperations(t)), len(m.keys), len(matrixBuckets), len(m.targets), count[succeeded], count[denied])
	m.requireEveryOperation(before)
	for i, stage := range stages[1:] {
		m.p.Replace(i, now)
		m.p.WaitReady()
		if i == m.p.Len()-1 {
			waitForLevel(m.p)
		}
		m.compare(stage, before, m.run(stage))
	}
}

func startMatrix(t *testing.T) *matrix {
	t.Helper()
	m := &matrix{t: t, transport: &http.Transport{MaxIdleConnsPerHost: matrixWorkers}, keys: map[string]s3Key{"anonymous": {}}}
	m.p = processes.Start(t, releasedBin, len(stages)-1, processes.Options{
		Args: func(int) []string { return []string{"--s3-domain", s3Domain} },
	})
	t.Cleanup(m.transport.CloseIdleConnections)
	waitForLevel(m.p)
	m.p.Clients().Configure(0, `{"rate_limit_ip_per_minute": 0, "rate_limit_key_per_minute": 0}`)
	m.createBuckets(m.createKeys())
	m.p.Clients().Configure(0, `{"s3": {"encrypted_volumes": true}}`)
	m.createTargets()
	for _, op := range matrixOperations(t) {
		for bucket := range strings.FieldsSeq(op.buckets) {
			for _, key := range slices.Sorted(maps.Keys(m.keys)) {
				m.cells = append(m.cells, cell{op, len(m.cells), bucket, key})
			}
		}
	}
	m.createObjects()
	if t.Failed() {
		t.FailNow()
	}
	return m
}

// send sends a request such as "PUT /bucket". A key without an id is a bearer token. `header` has names and values in turn.
func (m *matrix) send(k s3Key, line, body string, header ...string) testcluster.Answer {
	c := m.p.Client(0, k.Key)
	c.KeyID, c.Transport = k.ID, m.transport
	if k == (s3Key{}) {
		c.Transport = atS3Domain{m.transport}
	}
	headers := map[string]string{}
	for pair := range slices.Chunk(header, 2) {
		headers[pair[0]] = pair[1]
	}
	method, path, _ := strings.Cut(line, " ")
	a, err := c.Do(method, path, headers, strings.NewReader(body))
	for try := 1; err == nil && a.Status == http.StatusServiceUnavailable && try < matrixTries; try++ {
		time.Sleep(time.Second)
		a, err = c.Do(method, path, headers, strings.NewReader(body))
	}
	if err != nil {
		m.t.Errorf("%s: %v", line, err)
	}
	return a
}

// atS3Domain sets the host at which a node serves anonymous clients. Requests still go to the node's address.
type atS3Domain struct{ http.RoundTripper }

func (d atS3Domain) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Host = s3Domain
	return d.RoundTripper.RoundTrip(r)
}

func (m *matrix) must(k s3Key, line, body string, header ...string) {
	if a := m.send(k, line, body, header...); outcomeOf(a) != succeeded {
		m.t.Errorf("%s: %d %s", line, a.Status, a.Body)
	}
}

func outcomeOf(a testcluster.Answer) outcome {
	switch code := element(a, "Code"); { // DeleteObjects reports errors with status 200
	case a.Status == http.StatusForbidden || code == "AccessDenied":
		return denied
	case a.Status/100 == 2 && code == "":
		return succeeded
	default:
		return outcome(fmt.Sprint(a.Status, " ", code))
	}
}

// element returns the text of the first XML element with this name, or "".
func element(a testcluster.Answer, name string) string {
	_, rest, _ := strings.Cut(string(a.Body), "<"+name+">")
	text, _, _ := strings.Cut(rest, "<")
	return text
}

func (m *matrix) forEachCell(do func(cell)) {
	var workers errgroup.Group
	workers.SetLimit(matrixWorkers)
	for _, c := range m.cells {
		workers.Go(func() error {
			do(c)
			return nil
		})
	}
	_ = workers.Wait() // failures go to m.t
}

// run returns the outcomes of all cells and targets, by name.
func (m *matrix) run(stage string) map[string]outcome {
	defer m.transport.CloseIdleConnections()
	m.causeEvents(stage) // their retries pass while the cells run
	var mu sync.Mutex
	all := map[string]outcome{}
	m.forEachCell(func(c cell) {
		o := m.runCell(c, stage)
		mu.Lock()
		defer mu.Unlock()
		all[c.String()] = o
	})
	maps.Copy(all, m.eventOutcomes())
	return all
}

// runCell sends the requests of a cell until one fails.
func (m *matrix) runCell(c cell, stage string) outcome {
	upload := ""
	for _, s := range c.steps {
		fill := strings.NewReplacer("$BUCKET", c.bucket, "$OBJECT", c.object(stage), "$KEY", c.object(stage)[len(c.bucket)+2:],
			"$UNIQUE", fmt.Sprint(stage, "-", c.number), "$UPLOAD", upload).Replace
		a := m.send(m.keys[c.key], fill(s.line), fill(s.body), s.header...)
		if o := outcomeOf(a); o != succeeded {
			return o
		}
		if upload == "" {
			upload = element(a, "UploadId")
		}
	}
	return succeeded
}

// requireEveryOperation fails if the release accepts one of the writes from no key. Those cells would test nothing.
func (m *matrix) requireEveryOperation(outcomes map[string]outcome) {
	for _, op := range matrixOperations(m.t) {
		works := slices.ContainsFunc(m.cells, func(c cell) bool { return c.name == op.name && outcomes[c.String()] == succeeded })
		if !works && !strings.HasPrefix(op.name, "GetBucket") {
			m.t.Errorf("%s succeeds with no key", op.name)
		}
	}
}

func (m *matrix) compare(stage string, before, after map[string]outcome) {
	broken := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		was, is := before[name], after[name]
		lost, gained := was == succeeded && is != succeeded, was == denied && is == succeeded
		if lost || gained {
			what, who, _ := strings.Cut(name, " by ")
			change := fmt.Sprintf("%s was %s and is %s", what, was, is)
			broken[change] = append(broken[change], who)
		}
	}
	for _, change := range slices.Sorted(maps.Keys(broken)) {
		m.t.Errorf("%s: %s, for: %s", stage, change, strings.Join(broken[change], "; "))
	}
}
