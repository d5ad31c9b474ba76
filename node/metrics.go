package node

import (
	"runtime"
	"runtime/debug"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"ringbin/cluster"
	"ringbin/node/health"
	"ringbin/node/internal/disk"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/storage/replica"
)

// registerMetrics registers the metrics of all parts of the node. Their values are read only
// when they are scraped.
func (n *Node) registerMetrics() {
	if !n.cfg.NoLibraryMetrics {
		if libraries, err := cluster.LibraryMetrics(); err != nil {
			n.logger.Warn("the libraries' own metrics are missing", "err", err)
		} else {
			n.registry.MustRegister(libraries)
		}
	}
	n.registry.MustRegister(
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		healthReasons{n.monitor.now},
		buildInfo(n.cfg.Version),
		&totals{fsm: n.fsm, logger: n.logger},
	)
	gauge := func(name, help string, read func() float64) {
		n.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Namespace: "ringbin", Name: name, Help: help}, read))
	}
	gauge("fsm_applied_index", "Index of the last log entry that the metadata has applied.", func() float64 { return float64(n.fsm.AppliedIndex()) })
	gauge("cluster_level", "Level of the features that all members know and the cluster uses.", func() float64 { return float64(n.fsm.Level()) })
	gauge("known_level", "Highest cluster level that this node's program knows.", func() float64 { return float64(n.fsm.KnownLevel()) })
	n.registerRaftMetrics(gauge)
	n.registerStoreMetrics(gauge)
	n.registerDiskMetrics()
	n.registerRepairMetrics(gauge)
	n.registerRingMetrics(gauge)
	n.registerLedgerMetrics(gauge)
	n.registerEventMetrics(gauge)
	n.service.Counts.Metrics(n.registerCounter)
	n.service.Requests.Metrics(n.registerCounter)
}

// buildInfo returns the metric whose labels describe the program. The revision is empty for a
// program that was built outside a Git clone.
func buildInfo(version string) prometheus.Collector {
	labels := prometheus.Labels{"version": version, "goversion": runtime.Version(), "revision": ""}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				labels["revision"] = s.Value
			}
		}
	}
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "ringbin_build_info", Help: "Always 1. The labels have the program's version, its commit, and the version of Go.", ConstLabels: labels,
	}, func() float64 { return 1 })
}

// healthReasons is a collector with one series for each reason that a health report can have, and one for readiness.
type healthReasons struct{ health func() health.Health }

var (
	reasonDesc = prometheus.NewDesc("ringbin_health_reason", "1 while this node's health report has the reason.", []string{"code"}, nil)
	readyDesc  = prometheus.NewDesc("ringbin_ready", "1 while this node is ready for requests, as /readyz reports.", nil, nil)
)

// Describe implements prometheus.Collector.
func (healthReasons) Describe(out chan<- *prometheus.Desc) {
	out <- reasonDesc
	out <- readyDesc
}

// Collect implements prometheus.Collector.
func (r healthReasons) Collect(out chan<- prometheus.Metric) {
	report := r.health()
	out <- prometheus.MustNewConstMetric(readyDesc, prometheus.GaugeValue, float64(count(report.Ready)))
	holds := map[string]bool{}
	for _, reason := range report.Reasons {
		holds[reason.Code] = true
	}
	for _, code := range health.Codes() {
		out <- prometheus.MustNewConstMetric(reasonDesc, prometheus.GaugeValue, float64(count(holds[code])), code)
	}
}

type gaugeFunc func(name, help string, read func() float64)

func (n *Node) registerRaftMetrics(gauge gaugeFunc) {
	raft, _ := n.raft()
	gauge("raft_term", "Current Raft term.", func() float64 { return float64(raft.Term()) })
	gauge("raft_commit_index", "Commit index that this node knows.", func() float64 { return float64(raft.CommitIndex()) })
	gauge("raft_is_leader", "1 on the leader.", func() float64 { return float64(count(raft.IsLeader())) })
	gauge("raft_voters", "Members that vote.", func() float64 { return float64(len(raft.Voters())) })
	n.registerCounter("raft_rounds_total", "Log entries with commands that this node has brought into the log as leader.", func() float64 {
		entries, _ := n.proposer.Committed()
		return float64(entries)
	})
	n.registerCounter("raft_round_commands_total", "Commands in them.", func() float64 {
		_, commands := n.proposer.Committed()
		return float64(commands)
	})
	gauge("raft_last_contact_seconds", "Time since this node last heard of the leader.", func() float64 { return time.Since(raft.LastContact()).Seconds() })
}

func (n *Node) registerStoreMetrics(gauge gaugeFunc) {
	gauge("store_blobs", "Blobs that this node holds.", func() float64 { return float64(n.store.Stats().Blobs) })
	gauge("store_bytes", "Bytes of blobs that this node holds.", func() float64 { return float64(n.store.Stats().Bytes) })
	gauge("store_free_bytes", "Free bytes of the volume below the blobs.", func() float64 {
		free, _, err := n.store.FreeBytes()
		if err != nil {
			return -1
		}
		return float64(free)
	})
	gauge("store_floor_bytes", "Minimum free space of the volume below the blobs. With less, the node refuses uploads.", func() float64 { return float64(n.store.FloorBytes()) })
	for _, f := range []storage.Fate{storage.FateCondemned, storage.FateOrphan, storage.FateMoved} {
		counter := func(name, help string, read func(replica.Erased) int64) {
			n.registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
				Namespace: "ringbin", Name: name, Help: help, ConstLabels: prometheus.Labels{"reason": f.String()},
			}, func() float64 { return float64(read(n.replicas.Erased(f))) }))
		}
		counter("replica_erased_blobs_total", "Copies that this node has erased.", func(e replica.Erased) int64 { return e.Blobs })
		counter("replica_erased_bytes_total", "Bytes of copies that this node has erased.", func(e replica.Erased) int64 { return e.Bytes })
	}
	gauge("replica_missing_copies", "Copies that this node owns and does not hold yet.", func() float64 { return float64(n.replicas.Status().Missing) })
	gauge("replica_unsettled", "Commits that this node has applied and copies asked for that it has not looked after yet.", func() float64 { return float64(n.replicas.Status().Unsettled) })
	gauge("replica_corrupt_copies", "Copies on this node that failed their check.", func() float64 { return float64(n.replicas.Status().Corrupt) })
}

func (n *Node) registerRingMetrics(gauge gaugeFunc) {
	gauge("ring_version", "Version of the ring that holds.", func() float64 {
		if cur, _ := n.fsm.Ring(); cur != nil {
			return float64(cur.Version)
		}
		return 0
	})
	gauge("ring_partitions_owned", "Partitions that this node owns.", func() float64 {
		cur, _ := n.fsm.Ring()
		return float64(cur.CountPartitions(n.self()))
	})
	gauge("ring_change", "1 while a next ring is being filled.", func() float64 {
		_, next := n.fsm.Ring()
		return float64(count(next != nil))
	})
	gauge("ring_partitions_to_hand_over", "Partitions that the ring change under way still has to hand over.", func() float64 {
		return float64(n.fsm.RingChange().Left)
	})
	gauge("ring_move_blobs_left", "Blobs that this node still has to fetch for the ring change under way.", func() float64 { return float64(n.replicas.RebalanceLeft().Blobs) })
	gauge("ring_move_bytes_left", "Bytes of those blobs.", func() float64 { return float64(n.replicas.RebalanceLeft().Bytes) })
	n.registerCounter("replica_pulled_blobs_total", "Copies fetched from other nodes for ring changes and repair.", func() float64 { return float64(n.replicas.Pulled().Blobs) })
	n.registerCounter("replica_pulled_bytes_total", "Bytes fetched from other nodes for ring changes and repair, of failed attempts, too.", func() float64 {
		return float64(n.replicas.Pulled().Bytes)
	})
}

func (n *Node) registerCounter(name, help string, read func() float64) {
	n.registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Namespace: "ringbin", Name: name, Help: help}, read))
}

func (n *Node) registerLedgerMetrics(gauge gaugeFunc) {
	count := func(read func(meta.Counts) int64) func() float64 {
		return func() float64 { return float64(read(n.fsm.Counts())) }
	}
	gauge("ledger_entries", "Ledger entries.", count(func(c meta.Counts) int64 { return c.Entries }))
	gauge("ledger_accounts", "Accounts.", count(func(c meta.Counts) int64 { return c.Accounts }))
	gauge("catalogue_pastes", "Pastes, those that expired and are not swept yet included.", count(func(c meta.Counts) int64 { return c.Pastes }))
	gauge("catalogue_links", "Short links, those that expired and are not swept yet included.", count(func(c meta.Counts) int64 { return c.Links }))
	gauge("catalogue_bins", "JSON bins.", count(func(c meta.Counts) int64 { return c.Bins }))
	gauge("catalogue_notes", "Pastes of PasteWizard, burned and expired ones included.", count(func(c meta.Counts) int64 { return c.Notes }))
	gauge("s3_buckets", "Buckets.", count(func(c meta.Counts) int64 { return c.Buckets }))
	gauge("s3_objects", "Current objects of all buckets.", count(func(c meta.Counts) int64 { return c.Objects }))
	gauge("abuse_reports_open", "Things that were reported as abuse and wait for the operator.", count(func(c meta.Counts) int64 { return c.Reports }))
	gauge("abuse_reports_hidden", "Of those, things that are hidden until the operator has decided.", count(func(c meta.Counts) int64 { return c.Hidden }))
	gauge("catalogue_references", "References, those that expired and are not swept yet included.", count(func(c meta.Counts) int64 { return c.References }))
}

// registerDiskMetrics registers metrics of the bytes written: by the whole process, where
// the system reports that, and by the blob store for each reason.
func (n *Node) registerDiskMetrics() {
	if _, known := disk.ProcessWritten(); known {
		n.registerCounter("process_written_bytes_total", "Bytes that this process has sent to disks.", func() float64 {
			written, _ := disk.ProcessWritten()
			return float64(written)
		})
	}
	n.registry.MustRegister(disk.StoreWrites(n.store.DiskStats))
}

func (n *Node) registerRepairMetrics(gauge gaugeFunc) {
	r := n.replicas
	gauge("replica_lost_blobs", "Blobs that this node owns and nobody has a good copy of.", func() float64 { return float64(r.Status().Lost) })
	gauge("replica_pass_lacking_copies", "Copies that the running or last pass found missing or corrupt.", func() float64 { return float64(r.Status().Progress.ToRestore) })
	gauge("replica_pass_restored_copies", "Copies that the running or last pass restored.", func() float64 { return float64(r.Status().Progress.Restored) })
	gauge("replica_pass_restored_bytes", "Bytes of the copies that the running or last pass restored.", func() float64 { return float64(r.Status().Progress.RestoredBytes) })
	gauge("store_rebuild", "1 while a corrupt database of blobs is being replaced.", func() float64 { return float64(count(r.Rebuilding())) })
	checked, corrupt := func() float64 { return float64(r.Scrub().Bytes) }, func() float64 { return float64(r.Scrub().Found) }
	n.registerCounter("scrub_checked_bytes_total", "Bytes that the scrub has read and found right, ever.", checked)
	n.registerCounter("scrub_corrupt_copies_total", "Copies that the scrub found wrong, ever.", corrupt)
	gauge("scrub_bytes", "Deprecated: ringbin_scrub_checked_bytes_total is the same as a counter.", checked)
	gauge("scrub_found_copies", "Deprecated: ringbin_scrub_corrupt_copies_total is the same as a counter.", corrupt)
	gauge("scrub_age_seconds", "Since the last whole round of the scrub ended, or since the first one began.", func() float64 { return r.Scrub().Age(time.Now()).Seconds() })
	gauge("scrub_last_round_timestamp_seconds", "When the last whole round of the scrub ended; 0 before the first.", func() float64 {
		if at := r.Scrub().Finished; !at.IsZero() {
			return float64(at.Unix())
		}
		return 0
	})
}

// registerEventMetrics registers metrics of the events of all targets.
func (n *Node) registerEventMetrics(gauge gaugeFunc) {
	sum := func(of func(meta.Webhook) int64) func() float64 {
		return func() float64 {
			var total int64
			all, _ := n.fsm.Webhooks() // after an error the node halts
			for _, t := range all {
				total += of(t)
			}
			return float64(total)
		}
	}
	gauge("events_waiting", "Events of buckets that their targets have not accepted yet.", sum(func(t meta.Webhook) int64 { return t.Waiting }))
	gauge("events_lost", "Events of buckets that were dropped, because too many waited for their target or for too long. Removed targets do not count.", sum(func(t meta.Webhook) int64 { return t.Lost }))
}
