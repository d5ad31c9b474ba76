package disk

import (
	"github.com/prometheus/client_golang/prometheus"

	"ringbin/storage/blob"
)

// storeWrites is the collector that StoreWritesCollector returns. It reads all its numbers in
// one call, so that they are from the same moment.
type storeWrites struct {
	read      func() blob.DiskStats
	written   *prometheus.Desc
	unflushed *prometheus.Desc
	running   *prometheus.Desc
}

// StoreWritesCollector returns a collector of the bytes that a blob store has written.
func StoreWritesCollector(read func() blob.DiskStats) prometheus.Collector {
	name := func(s string) string { return prometheus.BuildFQName("ringbin", "store", s) }
	return &storeWrites{
		read:      read,
		written:   prometheus.NewDesc(name("written_bytes_total"), "Bytes that the blob store has written.", []string{"by"}, nil),
		unflushed: prometheus.NewDesc(name("unflushed_bytes"), "Bytes of blobs that are only in the write-ahead log.", nil, nil),
		running:   prometheus.NewDesc(name("compactions"), "Flushes and compactions in progress in the blob store.", nil, nil),
	}
}

// Describe implements prometheus.Collector.
func (s *storeWrites) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{s.written, s.unflushed, s.running} {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (s *storeWrites) Collect(to chan<- prometheus.Metric) {
	d := s.read()
	for _, w := range []struct {
		by    string
		bytes uint64
	}{{"log", d.Logged}, {"flush", d.Flushed}, {"ingest", d.Ingested}, {"compaction", d.Compacted}} {
		to <- prometheus.MustNewConstMetric(s.written, prometheus.CounterValue, float64(w.bytes), w.by)
	}
	to <- prometheus.MustNewConstMetric(s.unflushed, prometheus.GaugeValue, float64(d.Unflushed))
	to <- prometheus.MustNewConstMetric(s.running, prometheus.GaugeValue, float64(d.Running))
}
