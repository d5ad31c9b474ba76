package cluster

import (
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-metrics"
	metricsprom "github.com/hashicorp/go-metrics/prometheus"
	"github.com/prometheus/client_golang/prometheus"
)

// libraryMetricsKept is how long a metric of the libraries is exported after its last update.
const libraryMetricsKept = 10 * time.Minute

// LibraryMetrics collects the metrics of raft and memberlist. They belong to
// the process, so nodes in one process share them.
var LibraryMetrics = sync.OnceValues(func() (prometheus.Collector, error) {
	sink, err := metricsprom.NewPrometheusSinkFrom(metricsprom.PrometheusOpts{
		Expiration: libraryMetricsKept, Registerer: prometheus.NewRegistry(), // each node adds the sink to its own registry
	})
	if err != nil {
		return nil, fmt.Errorf("metrics of the libraries: %w", err)
	}
	cfg := metrics.DefaultConfig("")
	cfg.EnableHostname, cfg.EnableRuntimeMetrics = false, false
	if _, err := metrics.NewGlobal(cfg, presentSink{sink, time.Now().Round(0)}); err != nil {
		return nil, fmt.Errorf("metrics of the libraries: %w", err)
	}
	return sink, nil
})

// presentSink drops samples whose time is before the start of the process. Such samples come from tests that run in
// the same process with a simulated clock, years in the past. After such a sample, a Prometheus summary would have
// to catch up with the present in steps of 2 s. It would do so at each later sample, and use all the CPU time.
type presentSink struct {
	*metricsprom.PrometheusSink
	start time.Time // wall clock time: a simulation has its own monotonic clock
}

// AddSample implements metrics.MetricSink.
func (s presentSink) AddSample(key []string, value float32) {
	s.AddSampleWithLabels(key, value, nil)
}

// AddSampleWithLabels implements metrics.MetricSink.
func (s presentSink) AddSampleWithLabels(key []string, value float32, labels []metrics.Label) {
	if !time.Now().Round(0).Before(s.start) {
		s.PrometheusSink.AddSampleWithLabels(key, value, labels)
	}
}
