// Package drivemetrics exports the metrics of drives, for a node and for a standby.
package drivemetrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"ringbin/storage"
)

// driveGauge is a metric with one series for each drive.
type driveGauge struct {
	desc *prometheus.Desc
	// needsSpace omits drives that accept no blobs, so that sums and forecasts cover only usable space.
	needsSpace bool
	read       func(storage.DriveStatus) int64
}

// driveMetrics is the collector of the metrics of a node's drives. A scrape causes no I/O on a drive.
type driveMetrics struct {
	drives func() []storage.DriveStatus
	gauges []driveGauge
}

// New returns a collector that calls `drives` for each scrape.
func New(drives func() []storage.DriveStatus) prometheus.Collector {
	m := &driveMetrics{drives: drives}
	add := func(name, help string, needsSpace bool, read func(storage.DriveStatus) int64) {
		desc := prometheus.NewDesc("ringbin_drive_"+name, help, []string{"path"}, nil)
		m.gauges = append(m.gauges, driveGauge{desc, needsSpace, read})
	}
	add("out_of_service", "1 while the drive is missing, failed or foreign.", false, func(d storage.DriveStatus) int64 {
		if d.Out() {
			return 1
		}
		return 0
	})
	add("blobs", "Blobs on the drive. For a drive that is out of service, the needed ones that repair has not replaced yet.", false,
		func(d storage.DriveStatus) int64 { return d.Blobs })
	add("bytes", "Bytes of the blobs on the drive.", false, func(d storage.DriveStatus) int64 { return d.Bytes })
	add("free_bytes", "Free bytes on the drive's volume, as of the node's last write or erasure there.", true,
		func(d storage.DriveStatus) int64 { return d.FreeBytes })
	add("size_bytes", "Size of the drive's volume.", true, func(d storage.DriveStatus) int64 { return d.TotalBytes })
	add("floor_bytes", "Minimum free space on the drive's volume.", true, func(d storage.DriveStatus) int64 { return d.FloorBytes })
	add("scrub_last_round_timestamp_seconds", "Time at which the drive's last complete scrub finished; 0 before the first.", false,
		func(d storage.DriveStatus) int64 { return max(0, d.Scrubbed.Unix()) })
	return m
}

// Describe implements prometheus.Collector.
func (m *driveMetrics) Describe(out chan<- *prometheus.Desc) {
	for _, g := range m.gauges {
		out <- g.desc
	}
}

// Collect implements prometheus.Collector.
func (m *driveMetrics) Collect(out chan<- prometheus.Metric) {
	for _, d := range m.drives() {
		if d.State == storage.DriveRemoved {
			continue
		}
		for _, g := range m.gauges {
			if !g.needsSpace || d.State == storage.DriveOK {
				out <- prometheus.MustNewConstMetric(g.desc, prometheus.GaugeValue, float64(g.read(d)), d.Name())
			}
		}
	}
}
