package monitor

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/storage"
)

func (mon *Monitor) collectHealthReasons(
	statuses map[storage.NodeID]peer.Status, untested map[storage.NodeID]bool, size int,
) []health.Reason {
	var reasons []health.Reason
	add := func(code string, count int64, text string) {
		if count > 0 {
			reasons = append(reasons, health.Reason{Code: code, Text: text, Count: count})
		}
	}

	if r, unready := mon.addresses.WrongClusterReasons(); r.Code != "" && !unready {
		reasons = append(reasons, r)
	}

	add(health.CodeLogFull, oneIf(mon.view.IsLogFailing()),
		"this node's disk has no space for Raft log entries: all writes through it fail, including deletes")

	cur, next := mon.view.FSM.Ring()
	intended := size == 1 && mon.view.FSM.Settings().SingleNodeOK
	if cur != nil && cur.R == 1 && !intended {
		add(health.CodeSingleCopy, 1, "degraded: single copy")
	}

	down := mon.DownMembers(statuses)
	reasons = append(reasons, mon.secretMismatchReasons(down)...)
	reasons = append(reasons, mon.keys.HealthReasons()...)
	reasons = append(reasons, health.SecretFileReasons(statuses)...)
	if len(down) > 0 {
		reasons = append(reasons, health.Reason{
			Code:    health.CodeNodeDown,
			Count:   int64(len(down)),
			Text:    health.DescribeDownMembers(down, size),
			Members: down,
		})
	}

	if mon.floor.DescribeOlderNodes() != "" { // their statuses lack what the other checks need, and they have their own
		return reasons
	}

	add(health.CodeNoTolerance, mon.countNoFaultTolerance(statuses), "writes will stop if one more voter fails")

	coding := mon.view.Coding(statuses)
	coding.Untested = untested
	if mon.countVoters(statuses).HasQuorum() { // otherwise all writes fail, which no_leader reports
		reasons = append(reasons, coding.WriteQuorumReasons(next)...)
	}
	reasons = append(reasons, health.DriveReasons(statuses)...)
	reasons = append(reasons, coding.Reasons()...)
	grace := time.Duration(mon.view.FSM.Settings().DeletionGraceSeconds) * time.Second
	reasons = append(reasons, coding.StalledReasons(grace)...)

	reasons = append(reasons, mon.selfReportedReasons(statuses, size)...)
	reasons = append(reasons, mon.lags.Reasons(statuses, time.Now())...)
	reasons = append(reasons, health.SlowMemberReasons(statuses)...)
	reasons = append(reasons, health.RebuildReasons(statuses)...)
	reasons = append(reasons, health.ZoneReasons(mon.view.RaftMembersWithZones())...)
	clockProof := time.Duration(mon.view.FSM.Settings().ClockProofMillis()) * time.Millisecond
	reasons = append(reasons, health.ClockJumpReasons(mon.clock.EstimateTimes(), clockProof)...)

	reasons = append(reasons, health.CertificateReasons(statuses, time.UnixMilli(mon.clock.NowForExpiry()))...)
	reasons = append(reasons, health.ExposedSecretReasons(health.WorldReadableSecrets(mon.cfg.SecretFiles...))...)
	reasons = append(reasons, health.UntrustedProxyReasons(mon.untrustedProxy.Load(), mon.cfg.TrustedProxies,
		time.Now())...)
	reasons = append(reasons, health.WrongLinkReasons(mon.wrongLinks.Load(), time.Now())...)
	reasons = append(reasons, mon.downloadedPageReasons()...)

	if seen, last, err := mon.view.FSM.LastObservation(); err == nil { // after an error the node halts
		reasons = append(reasons, health.BackupReasons(seen.Since, last, mon.clock.NowForExpiry())...)
	}

	reasons = append(reasons, mon.backups.HealthReasons(time.Now())...)
	reasons = append(reasons, mon.followerCensus(statuses).healthReasons()...)

	refused, _ := mon.view.FSM.ScopeRefusals(mon.clock.NowForExpiry()) // after an error the node halts
	reasons = append(reasons, health.RefusedKeyReasons(refused)...)

	reasons = append(reasons, mon.deliveryReasons(statuses)...)

	if mon.isUpgradeOverdue() {
		behind := mon.HoldingBack(statuses, mon.view.FSM.KnownLevel())
		add(health.CodeUpgrade, int64(len(behind)),
			"new features are disabled until these are upgraded: "+strings.Join(behind, ", "))
	}

	add(health.CodeNoRoom, oneIf(mon.noFreeSpace.Load()),
		"too few nodes have enough free space for content: uploads are rejected while a volume that they need is below its minimum")
	if mon.floor.IsOpen() { // until then, the settings may be missing, and no request can change them
		missing, text := health.CountMissingLimits(mon.view.FSM.Settings(), statuses)
		add(health.CodeUnlimited, missing, text)
		if !mon.view.FSM.Settings().MediumBlobsOnDrives {
			reasons = append(reasons, health.MediumBlobReasons(statuses)...)
		}
	}

	idle := time.Duration(mon.clock.NowForExpiry()-mon.view.FSM.RingChange().Since) * time.Millisecond
	reasons = append(reasons, coding.RingReasons(next, idle)...)
	if next != nil {
		left := int64(mon.view.FSM.RingChange().Left)
		add(health.CodeRingChange, max(left, 1),
			fmt.Sprintf("rebalancing to ring %d: %d of %d partitions remain", next.Version, left, storage.Partitions))
	}

	health.NameVolumes(reasons, statuses)
	return reasons
}

// selfReportedReasons returns the health problems that members report about themselves. It adds one if
// the cluster has too few voters.
func (mon *Monitor) selfReportedReasons(statuses map[storage.NodeID]peer.Status, size int) []health.Reason {
	var reasons []health.Reason
	names := make(map[storage.NodeID]string, len(statuses))
	for id := range statuses {
		m, _ := mon.view.FSM.Node(id)
		names[id] = cmp.Or(m.Name, string(id)) // this node has no record before it is a member
	}

	ids := slices.SortedFunc(maps.Keys(statuses), func(a, b storage.NodeID) int {
		return strings.Compare(names[a], names[b])
	})
	longLog := cmp.Or(mon.cfg.LongLogEntries, health.LogEntriesMax)

	problems := []struct {
		code  string
		count func(peer.Status) int64 // 0: the reason is not about this member
		text  string
	}{
		{
			health.CodeCopies,
			func(st peer.Status) int64 { return st.Missing },
			"replicas that their owners do not store yet",
		},
		{
			health.CodeCorrupt,
			func(st peer.Status) int64 { return st.Corrupt },
			"replicas that failed verification and are being replaced",
		},
		{
			health.CodeLost,
			func(st peer.Status) int64 { return st.Lost },
			"blobs of which no owner has a good replica; damaged replicas are kept",
		},
		{
			health.CodeRebuild,
			func(st peer.Status) int64 { return oneIf(st.Rebuilding) },
			"nodes that are replacing a corrupt blob database",
		},
		{
			health.CodeScrub,
			func(st peer.Status) int64 { return oneIf(st.ScrubLate) },
			"nodes that have not finished scrubbing in time",
		},
		{
			health.CodeDisk,
			func(st peer.Status) int64 { return oneIf(health.IsDiskLow(st)) },
			"nodes below their minimum free space reject uploads",
		},
		{
			health.CodeDiskSoon,
			func(st peer.Status) int64 { return oneIf(health.IsDiskFilling(st)) },
			"nodes with less than twice their minimum free space",
		},
		{
			health.CodeBallast,
			func(st peer.Status) int64 { return oneIf(st.BallastOut) },
			"nodes whose disk was full reject content until space is freed",
		},
		{
			health.CodeDiskSlow,
			func(st peer.Status) int64 { return st.DiskSlow },
			"very slow disk operations in the last minute",
		},
		{
			health.CodeLogLong,
			func(st peer.Status) int64 { return oneIf(st.LogEntries > longLog) },
			"nodes whose Raft log is not being truncated by snapshots",
		},
		{
			health.CodeRequestLog,
			func(st peer.Status) int64 { return oneIf(st.LogFailing) },
			"nodes whose API request log is incomplete",
		},
	}

	for _, r := range problems {
		total := int64(0)
		where := []string{}
		for _, id := range ids {
			if count := r.count(statuses[id]); count > 0 {
				total += count
				where = append(where, names[id])
			}
		}

		if total > 0 {
			reasons = append(reasons, health.Reason{
				Code:  r.code,
				Count: total,
				Text:  health.AppendMemberNames(r.text, where),
			})
		}
	}

	raft, _ := mon.view.Raft()
	if wanting := int64(mon.view.DesiredVoterCount(size) - len(raft.Voters())); wanting > 0 {
		reasons = append(reasons, health.Reason{
			Code:  health.CodeVoters,
			Count: wanting,
			Text:  "members that have not been promoted to voters yet",
		})
	}
	return reasons
}

// countNoFaultTolerance returns 1 if at most a bare majority of the voters answers, so that the cluster can't afford to
// lose another one. Otherwise, and in a cluster with a single voter, it returns 0.
func (mon *Monitor) countNoFaultTolerance(statuses map[storage.NodeID]peer.Status) int64 {
	voters := mon.countVoters(statuses)
	hasNoneToSpare := voters.All >= 2 && voters.Responding <= voters.All/2+1
	return oneIf(hasNoneToSpare && (voters.All == 2 || voters.Responding < voters.All))
}

// deliveryReasons reports what a restore has paused, and why mail is not sent.
func (mon *Monitor) deliveryReasons(statuses map[storage.NodeID]peer.Status) []health.Reason {
	digestPaused, _ := mon.view.FSM.IsDigestPaused() // after an error the node halts
	sendsDigests := mon.view.FSM.Settings().ExpiryDigest && !digestPaused

	reasons := health.PausedReasons(mon.pausedWebhooks(), digestPaused)
	return append(reasons, health.MailReasons(statuses, sendsDigests)...)
}

// pausedWebhooks returns the names of the targets that a restore has paused.
func (mon *Monitor) pausedWebhooks() (names []string) {
	all, _ := mon.view.FSM.Webhooks() // after an error the node halts
	for _, t := range all {
		if t.Paused {
			names = append(names, t.Name)
		}
	}
	return names
}

// ReportForwarder records that a proxy which is not trusted has sent the address of a client.
func (mon *Monitor) ReportForwarder(addr netip.Addr) {
	mon.untrustedProxy.Store(&health.Forwarder{Addr: addr, At: time.Now()})
}

// ReportWrongLinks records why the links in this node's responses would not work for a client.
func (mon *Monitor) ReportWrongLinks(why string) {
	mon.wrongLinks.Store(&health.WrongLinks{Why: why, At: time.Now()})
}

// oneIf returns the count of a reason that either holds or does not.
func oneIf(holds bool) int64 {
	if holds {
		return 1
	}
	return 0
}
