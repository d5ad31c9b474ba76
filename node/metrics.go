package node

import (
	"math"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"ringbin/cluster"
	"ringbin/node/health"
	"ringbin/node/internal/disk"
	"ringbin/node/internal/drivemetrics"
	"ringbin/node/internal/monitor"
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
		healthReasons{n.monitor.CurrentHealth},
		buildInfoMetric(n.cfg.Version),
		drivemetrics.New(n.Drives),
		&totals{fsm: n.fsm, logger: n.logger},
	)
	gauge := func(name, help string, read func() float64) {
		n.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Namespace: "ringbin", Name: name, Help: help}, read))
	}
	gauge("fsm_applied_index", "Index of the last log entry that the metadata has applied.", func() float64 { return float64(n.fsm.AppliedIndex()) })
	gauge("cluster_level", "Cluster level: the feature level that all members support.", func() float64 { return float64(n.fsm.Level()) })
	gauge("known_level", "Highest cluster level that this node's version supports.", func() float64 { return float64(n.fsm.KnownLevel()) })
	gauge("follower_lag_seconds", "How far the slowest continuous backup or standby is behind the cluster; 0 if there is none.", func() (lag float64) {
		for _, f := range n.view.Followers() {
			lag = max(lag, float64(f.Lag(n.clock.NowForExpiry()))/1000)
		}
		return lag
	})
	n.registerRaftMetrics(gauge)
	n.registerStoreMetrics(gauge)
	n.registerDiskMetrics()
	n.registerRepairMetrics(gauge)
	n.registerRingMetrics(gauge)
	n.registerCodingMetrics(gauge)
	n.registerLedgerMetrics(gauge)
	n.registerEventMetrics(gauge)
	n.service.Counts.Metrics(n.registerCounter)
	n.service.Requests.Metrics(n.registerCounter)
}

// buildInfoMetric returns the metric whose labels describe the program. The revision is empty for a
// program that was built outside a Git clone.
func buildInfoMetric(version string) prometheus.Collector {
	labels := prometheus.Labels{"version": version, "goversion": runtime.Version(), "revision": ""}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				labels["revision"] = s.Value
			}
		}
	}
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "ringbin_build_info", Help: "Always 1. The labels give ringbin's version and commit, and the Go version.", ConstLabels: labels,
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
	out <- prometheus.MustNewConstMetric(readyDesc, prometheus.GaugeValue, float64(boolToInt(report.Ready)))
	holds := map[string]bool{}
	for _, reason := range report.Reasons {
		holds[reason.Code] = true
	}
	for _, code := range health.ReasonCodes() {
		out <- prometheus.MustNewConstMetric(reasonDesc, prometheus.GaugeValue, float64(boolToInt(holds[code])), code)
	}
}

type gaugeFunc func(name, help string, read func() float64)

func (n *Node) registerRaftMetrics(gauge gaugeFunc) {
	raft, _ := n.view.Raft()
	gauge("raft_term", "Current Raft term.", func() float64 { return float64(raft.Term()) })
	gauge("raft_commit_index", "Commit index that this node knows.", func() float64 { return float64(raft.CommitIndex()) })
	gauge("raft_is_leader", "1 on the leader.", func() float64 { return float64(boolToInt(raft.IsLeader())) })
	gauge("raft_voters", "Number of Raft voters.", func() float64 { return float64(len(raft.Voters())) })
	n.registerCounter("raft_rounds_total", "Raft entries with commands that this node has appended as leader.", func() float64 {
		entries, _ := n.proposer.CommitCounts()
		return float64(entries)
	})
	n.registerCounter("raft_round_commands_total", "Commands in the Raft entries that this node has appended as leader.", func() float64 {
		_, commands := n.proposer.CommitCounts()
		return float64(commands)
	})
	gauge("raft_archive_bytes", "Size of the older Raft entries, which are kept until the next snapshot and for members that lag.", func() float64 { return float64(raft.ArchiveBytes()) })
	n.registerCounter("raft_snapshot_written_bytes_total", "Bytes of snapshots that this node has taken or received.", func() float64 { return float64(raft.SnapshotBytesWritten()) })
	n.registerCounter("raft_snapshots_received_total", "Transfers of a snapshot to this node, including failed ones.", func() float64 { return float64(raft.SnapshotsReceived()) })
	gauge("raft_last_contact_seconds", "Time since this node last heard from the leader.", func() float64 { return time.Since(raft.LastContact()).Seconds() })
}

func (n *Node) registerStoreMetrics(gauge gaugeFunc) {
	gauge("store_blobs", "Blobs that this node holds.", func() float64 { return float64(n.store.Stats().Blobs) })
	gauge("store_bytes", "Bytes of blobs that this node holds.", func() float64 { return float64(n.store.Stats().Bytes) })
	gauge("store_garbage_bytes", "Estimated disk space that erased small blobs occupy until they are compacted.", func() float64 { return float64(n.store.GarbageBytes()) })
	gauge("store_large_blobs", "Large blobs in the data directory. On a node with drives, they are still to be moved.", func() float64 { return float64(n.store.IndexStatus().LargeBlobs) })
	gauge("store_free_bytes", "Free bytes on the volume of the data directory's blob store. Drives have their own metrics.", func() float64 {
		free, _, err := n.store.FreeBytes()
		if err != nil {
			return -1
		}
		return float64(free)
	})
	gauge("store_floor_bytes", "Minimum free space on the volume of the data directory's blob store. Below it, the node rejects uploads.", func() float64 { return float64(n.store.FloorBytes()) })
	for _, f := range []storage.Fate{storage.FateCondemned, storage.FateOrphan, storage.FateMoved} {
		counter := func(name, help string, read func(replica.Erased) int64) {
			n.registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
				Namespace: "ringbin", Name: name, Help: help, ConstLabels: prometheus.Labels{"reason": f.String()},
			}, func() float64 { return float64(read(n.replicas.ErasedTotals(f))) }))
		}
		counter("replica_erased_blobs_total", "Replicas that this node has erased.", func(e replica.Erased) int64 { return e.Blobs })
		counter("replica_erased_bytes_total", "Bytes of the replicas that this node has erased.", func(e replica.Erased) int64 { return e.Bytes })
	}
	gauge("replica_missing_copies", "Replicas that this node owns but does not store yet.", func() float64 { return float64(n.replicas.Status().Missing) })
	gauge("replica_unsettled", "New commits and repair requests whose replicas this node has not checked yet.", func() float64 { return float64(n.replicas.Status().Unsettled) })
	gauge("replica_corrupt_copies", "Replicas on this node that failed verification.", func() float64 { return float64(n.replicas.Status().Corrupt) })
}

func (n *Node) registerRingMetrics(gauge gaugeFunc) {
	gauge("ring_version", "Version of the current ring.", func() float64 {
		if cur, _ := n.fsm.Ring(); cur != nil {
			return float64(cur.Version)
		}
		return 0
	})
	gauge("ring_partitions_owned", "Partitions that this node owns.", func() float64 {
		cur, _ := n.fsm.Ring()
		return float64(cur.CountPartitions(n.view.SelfID()))
	})
	gauge("ring_change", "1 while the cluster is rebalancing.", func() float64 {
		_, next := n.fsm.Ring()
		return float64(boolToInt(next != nil))
	})
	gauge("ring_partitions_to_hand_over", "Partitions that the current rebalance still has to hand over.", func() float64 {
		return float64(n.fsm.RingChange().Left)
	})
	gauge("ring_move_blobs_left", "Blobs that this node still has to fetch for the current rebalance.", func() float64 { return float64(n.replicas.RebalanceLeft().Blobs) })
	gauge("ring_move_bytes_left", "Bytes that this node still has to fetch for the current rebalance.", func() float64 { return float64(n.replicas.RebalanceLeft().Bytes) })
	n.registerCounter("replica_pulled_blobs_total", "Replicas fetched from other nodes for rebalancing and repair.", func() float64 { return float64(n.replicas.FetchedTotals().Blobs) })
	n.registerCounter("replica_pulled_bytes_total", "Bytes fetched from other nodes for rebalancing and repair, including failed attempts.", func() float64 {
		return float64(n.replicas.FetchedTotals().Bytes)
	})
}

func (n *Node) registerCodingMetrics(gauge gaugeFunc) {
	for _, s := range []storage.Scheme{storage.Scheme42, storage.Scheme33} {
		byScheme := func(name, help string, read func(meta.CodedTally) int64) {
			n.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
				Namespace: "ringbin", Name: name, Help: help, ConstLabels: prometheus.Labels{"scheme": s.String()},
			}, func() float64 { return float64(read(n.view.Coding(nil).Tally(s))) }))
		}
		byScheme("coded_contents", "Contents in the cluster that are stored as shards.", func(t meta.CodedTally) int64 { return t.Contents })
		byScheme("coded_bytes", "Size of the contents in the cluster that are stored as shards, without parity.", func(t meta.CodedTally) int64 { return t.Bytes })
	}
	gauge("coded_margin_shards", "How many more shards the worst coded content can lose, at least; lost content is not counted. NaN while no content is coded.", func() float64 {
		if m := n.monitor.CodedMargin(); m != nil {
			return float64(m.Shards)
		}
		return math.NaN()
	})
	gauge("coding_due_bytes", "Size of the content that this node should convert between replicas and shards now.", func() float64 { return float64(n.coder.Status().Due.Bytes) })
	gauge("coding_waiting_bytes", "Size of the content that this node will code after its grace period.", func() float64 { return float64(n.coder.Status().Recent.Bytes) })
	gauge("coding_stalled_seconds", "How long an obstacle has kept this node from converting content. ringbin cluster status names it.", func() float64 {
		return float64(monitor.ReportCoder(n.coder.Status()).StalledMillis) / 1000
	})
	n.registerCounter("coding_converted_bytes_total", "Size of the content that this node has converted.", func() float64 { return float64(n.coder.Status().Converted.Bytes) })
	gauge("store_shard_bytes", "The part of ringbin_store_bytes that is shards.", func() float64 { return float64(n.store.Stats().ShardBytes) })
	gauge("store_shards_sharing_drive", "Shards that share one of this node's drives with another shard of the same content. 0 unless the node has several drives.", func() float64 {
		return float64(n.store.SharedShards())
	})
}

func (n *Node) registerCounter(name, help string, read func() float64) {
	n.registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Namespace: "ringbin", Name: name, Help: help}, read))
}

func (n *Node) registerLedgerMetrics(gauge gaugeFunc) {
	count := func(read func(meta.Counts) int64) func() float64 {
		return func() float64 { return float64(read(n.fsm.RecordCounts())) }
	}
	gauge("ledger_entries", "Number of ledger entries.", count(func(c meta.Counts) int64 { return c.Entries }))
	gauge("ledger_accounts", "Number of accounts.", count(func(c meta.Counts) int64 { return c.Accounts }))
	gauge("catalogue_pastes", "Paste69 pastes, including expired ones that have not been removed yet.", count(func(c meta.Counts) int64 { return c.Pastes }))
	gauge("catalogue_links", "Short links, including expired ones that have not been removed yet.", count(func(c meta.Counts) int64 { return c.Links }))
	gauge("catalogue_bins", "Number of JSON bins.", count(func(c meta.Counts) int64 { return c.Bins }))
	gauge("catalogue_notes", "PasteWizard pastes, including burned and expired ones.", count(func(c meta.Counts) int64 { return c.Notes }))
	gauge("s3_buckets", "Number of S3 buckets.", count(func(c meta.Counts) int64 { return c.Buckets }))
	gauge("s3_objects", "Current objects of all buckets.", count(func(c meta.Counts) int64 { return c.Objects }))
	gauge("abuse_reports_open", "Items with abuse reports that are waiting for the operator's decision.", count(func(c meta.Counts) int64 { return c.Reports }))
	gauge("abuse_reports_hidden", "Reported items that are hidden until the operator decides.", count(func(c meta.Counts) int64 { return c.Hidden }))
	gauge("catalogue_references", "References to content, including expired ones that have not been removed yet.", count(func(c meta.Counts) int64 { return c.References }))
}

// registerDiskMetrics registers metrics of the bytes written: by the whole process, where
// the system reports that, and by the blob store for each reason.
func (n *Node) registerDiskMetrics() {
	if _, known := disk.ProcessBytesWritten(); known {
		n.registerCounter("process_written_bytes_total", "Bytes that this process has sent to disks.", func() float64 {
			written, _ := disk.ProcessBytesWritten()
			return float64(written)
		})
	}
	n.registry.MustRegister(disk.StoreWritesCollector(n.store.DiskStats))
}

func (n *Node) registerRepairMetrics(gauge gaugeFunc) {
	n.registerCounter("replica_scans_total", "Scans of all blobs in the metadata, for repair and rebalancing.", func() float64 { return float64(n.replicas.CatalogueScans()) })
	gauge("replica_routine_load_ratio", "Share of the time that the routine passes of repair and garbage collection spend listing blobs.", n.replicas.RoutineLoad)
	r := n.replicas
	gauge("replica_lost_blobs", "Blobs that this node owns and of which no node has a good replica.", func() float64 { return float64(r.Status().Lost) })
	gauge("replica_pass_lacking_copies", "Replicas that the current or last repair pass found missing or corrupt.", func() float64 { return float64(r.Status().Progress.ToRestore) })
	gauge("replica_pass_restored_copies", "Replicas that the current or last repair pass restored.", func() float64 { return float64(r.Status().Progress.Restored) })
	gauge("replica_pass_restored_bytes", "Bytes that the current or last repair pass restored.", func() float64 { return float64(r.Status().Progress.RestoredBytes) })
	gauge("store_rebuild", "1 while a corrupt blob database is being replaced.", func() float64 { return float64(boolToInt(r.IsRebuilding())) })
	checked, corrupt := func() float64 { return float64(r.ScrubStatus().Bytes) }, func() float64 { return float64(r.ScrubStatus().Found) }
	n.registerCounter("scrub_checked_bytes_total", "Total bytes that scrubbing has verified.", checked)
	n.registerCounter("scrub_corrupt_copies_total", "Total corrupt replicas that scrubbing has found.", corrupt)
	gauge("scrub_age_seconds", "Time since the last complete scrub finished, or since the first one began.", func() float64 { return r.ScrubStatus().Age(time.Now()).Seconds() })
	gauge("scrub_last_round_timestamp_seconds", "Time at which the last complete scrub finished; 0 before the first.", func() float64 {
		if at := r.ScrubStatus().Finished; !at.IsZero() {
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
	gauge("events_waiting", "S3 events that their webhooks have not accepted yet.", sum(func(t meta.Webhook) int64 { return t.Waiting }))
	gauge("events_lost", "S3 events that were dropped because their queue was full or they were too old. Events of removed targets are not counted.", sum(func(t meta.Webhook) int64 { return t.Lost }))
}

// boolToInt converts true to 1 and false to 0.
func boolToInt(holds bool) int {
	if holds {
		return 1
	}
	return 0
}
