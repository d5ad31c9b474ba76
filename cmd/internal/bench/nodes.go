package bench

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Names of the metrics that a benchmark reads.
const (
	metricCPU       = "process_cpu_seconds_total"
	metricResident  = "process_resident_memory_bytes"
	metricWritten   = "ringbin_process_written_bytes_total"
	metricStored    = "ringbin_store_bytes"
	metricUnflushed = "ringbin_store_unflushed_bytes"
	metricRunning   = "ringbin_store_compactions"
	metricUnsettled = "ringbin_replica_unsettled"
	metricRounds    = "ringbin_raft_rounds_total"
	metricCommands  = "ringbin_raft_round_commands_total"
	metricLeads     = "ringbin_raft_is_leader"
	metricStoreBy   = `ringbin_store_written_bytes_total{by="`
)

// Intervals and timeouts of reading metrics.
const (
	scrapeWithin   = 30 * time.Second // generous, because the machine is under load
	metricsMax     = 4 << 20          // largest /metrics response, in bytes
	watchEvery     = 200 * time.Millisecond
	idleWatched    = 3 * time.Second
	settleEvery    = 500 * time.Millisecond
	settledSamples = 4 // equal samples in a row that count as settled
	settleWithin   = 2 * time.Minute
)

// nodes identifies the measured nodes by the URLs of their admin ports.
type nodes struct {
	urls  []string
	floor bool // measures the bare HTTP server instead of nodes
}

// sample holds the metrics of each node at one time.
type sample []map[string]float64

// hasMetrics reports whether there are nodes to read metrics from.
func (n *nodes) hasMetrics() bool { return len(n.urls) > 0 }

// sampleMetrics reads the metrics of all nodes. Without admin URLs, the result is empty.
func (n *nodes) sampleMetrics(ctx context.Context) (sample, error) {
	s := make(sample, 0, len(n.urls))
	for _, u := range n.urls {
		m, err := ScrapeMetrics(ctx, strings.TrimRight(u, "/")+"/metrics")
		if err != nil {
			return nil, err
		}
		s = append(s, m)
	}
	return s, nil
}

// sumMetric returns the sum of a metric over all nodes. The result `known` is false if a node does not have the
// metric.
func (s sample) sumMetric(name string) (total float64, known bool) {
	for _, m := range s {
		v, ok := m[name]
		if !ok {
			return 0, false
		}
		total += v
	}
	return total, len(s) > 0
}

// metricIncrease returns the increase of a metric's sum between two samples. It returns -1 if the increase
// is not known.
func metricIncrease(before, after sample, name string) float64 {
	from, ok := before.sumMetric(name)
	to, known := after.sumMetric(name)
	if !ok || !known || to < from { // a smaller value means that a node restarted
		return -1
	}
	return to - from
}

// maxMetric returns the largest value of a metric on any node. It returns -1 if no node has the metric.
func (s sample) maxMetric(name string) float64 {
	maximum := -1.0
	for _, m := range s {
		if v, ok := m[name]; ok {
			maximum = max(maximum, v)
		}
	}
	return maximum
}

// waitUntilQuiet waits until the nodes have finished background replication and no compaction is running.
// It waits for two minutes at most. It returns the last metrics that it read.
func (n *nodes) waitUntilQuiet(ctx context.Context) (sample, error) {
	var last sample
	same := 0
	deadline := time.Now().Add(settleWithin)
	for {
		now, err := n.sampleMetrics(ctx)
		if err != nil || n.floor || !n.hasMetrics() {
			return now, err
		}

		if last != nil && now.isIdleSince(last) {
			same++
		} else {
			same = 0
		}
		if same >= settledSamples || time.Now().After(deadline) {
			return now, nil
		}

		last = now
		if !sleep(ctx, settleEvery) {
			return nil, ctx.Err()
		}
	}
}

// isIdleSince reports whether the metrics in s show no activity of the blob stores since the earlier sample `last`.
func (s sample) isIdleSince(last sample) bool {
	for i, m := range s {
		isBusy := m[metricRunning] != 0 || m[metricUnsettled] != 0 || m[metricStored] != last[i][metricStored]
		if isBusy {
			return false
		}
		for name, v := range m {
			if strings.HasPrefix(name, metricStoreBy) && v != last[i][name] {
				return false
			}
		}
	}
	return true
}

// measureIdle measures the idle nodes for three seconds. It returns the largest memory
// use of a node in bytes, and the number of CPUs that all nodes together keep
// busy.
func (n *nodes) measureIdle(ctx context.Context) (resident, cpus float64, err error) {
	before, err := n.waitUntilQuiet(ctx)
	if err != nil {
		return 0, 0, err
	}
	if !sleep(ctx, idleWatched) {
		return 0, 0, ctx.Err()
	}

	after, err := n.sampleMetrics(ctx)
	resident = after.maxMetric(metricResident)
	cpus = metricIncrease(before, after, metricCPU) / idleWatched.Seconds()
	return resident, cpus, err
}

// watchMemory samples the nodes' memory until the returned function is called.
// That function returns the largest memory use of a node in bytes.
func (n *nodes) watchMemory(ctx context.Context) func() (float64, error) {
	ctx, cancel := context.WithCancel(ctx)
	maximum := -1.0
	var failed error
	done := make(chan struct{})
	go func() {
		defer close(done)
		for sleep(ctx, watchEvery) {
			s, err := n.sampleMetrics(ctx)
			if err != nil {
				failed = err
				return
			}
			maximum = max(maximum, s.maxMetric(metricResident))
		}
	}()

	return func() (float64, error) {
		cancel()
		<-done
		if errors.Is(failed, context.Canceled) { // during a sample
			failed = nil
		}
		return maximum, failed
	}
}

// nonLeaderIndex returns the index of a node that is not the leader. It returns 0 if
// there is none or the leader is not known.
func (n *nodes) nonLeaderIndex(ctx context.Context) (int, error) {
	s, err := n.sampleMetrics(ctx)
	if err != nil {
		return 0, err
	}

	follower := slices.IndexFunc(s, func(m map[string]float64) bool {
		leads, known := m[metricLeads]
		return known && leads == 0
	})
	return max(0, follower), nil
}

// LeaderIndex returns the index of the admin URL whose node leads the cluster.
func LeaderIndex(ctx context.Context, adminURLs []string) (int, error) {
	s, err := (&nodes{urls: adminURLs}).sampleMetrics(ctx)
	if err != nil {
		return 0, err
	}

	leader := slices.IndexFunc(s, func(m map[string]float64) bool { return m[metricLeads] == 1 })
	if leader < 0 {
		return 0, errors.New("the cluster has no leader")
	}
	return leader, nil
}

// httpGet sends a GET request and returns the response body, which the caller must close.
func httpGet(ctx context.Context, url string) (io.ReadCloser, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}

	resp, err := (&http.Client{}).Do(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		return nil, errors.Join(fmt.Errorf("%s: %s", url, resp.Status), resp.Body.Close())
	}
	return resp.Body, nil
}

// ScrapeMetrics reads a page of metrics in Prometheus's text format. The keys of the result include the labels.
func ScrapeMetrics(ctx context.Context, url string) (map[string]float64, error) {
	ctx, cancel := context.WithTimeout(ctx, scrapeWithin)
	defer cancel()

	page, err := httpGet(ctx, url)
	if err != nil {
		return nil, err
	}
	defer func() { _ = page.Close() }() // it was only read

	m, err := parseMetrics(io.LimitReader(page, metricsMax))
	if err == nil && m[metricCPU] == 0 {
		err = errors.New("no " + metricCPU)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", url, err)
	}
	return m, nil
}

func parseMetrics(r io.Reader) (map[string]float64, error) {
	m := map[string]float64{}
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		line := lines.Text()
		i := strings.LastIndexByte(line, ' ')
		if i < 0 || line[0] == '#' {
			continue
		}

		v, err := strconv.ParseFloat(line[i+1:], 64)
		if err != nil {
			return nil, err
		}
		m[line[:i]] = v
	}
	return m, lines.Err()
}

// bytesWrittenByReason returns the bytes that the blob stores wrote between two samples,
// by reason.
func bytesWrittenByReason(before, after sample) map[string]float64 {
	reasons := map[string]bool{}
	for _, m := range after {
		for name := range maps.Keys(m) {
			if by, ok := strings.CutPrefix(name, metricStoreBy); ok {
				reasons[strings.TrimSuffix(by, `"}`)] = true
			}
		}
	}

	writes := map[string]float64{}
	for by := range reasons {
		writes[by] = metricIncrease(before, after, metricStoreBy+by+`"}`)
	}
	return writes
}
