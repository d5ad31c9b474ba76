# Alert rules for ringbin. ../operate/monitoring.md explains how to respond to each.
# Each cluster is one job of Prometheus, whose name begins with "ringbin".
groups:
  # Wake somebody: users notice, or content is at risk.
  - name: ringbin-critical
    rules:
      - alert: RingbinNodeDown
        expr: up{job=~"ringbin.*"} == 0
        for: 5m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} is unreachable."}
      # The other members notice a dead one even if it is not among the targets.
      - alert: RingbinMemberDown
        expr: max by (job) (ringbin_health_reason{code="node_down"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations: {summary: "A member of {{ $labels.job }} does not respond to the others."}
      - alert: RingbinNodeNotReady
        expr: ringbin_ready == 0
        for: 10m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} is running but not ready, so a load balancer sends it no requests."}
      - alert: RingbinNoLeader
        expr: sum by (job) (ringbin_raft_is_leader) < 1
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.job }} has no leader, so nothing can be written."}
      - alert: RingbinStateDiverged
        expr: max by (job) (ringbin_health_reason{code="state_diverged"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "The nodes of {{ $labels.job }} disagree about the replicated state, so all writes fail."}
      - alert: RingbinSecretDiffers
        expr: max by (job) (ringbin_health_reason{code="secret_differs"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "Members of {{ $labels.job }} run with different cluster secrets."}
      - alert: RingbinSecretsUnreadable
        expr: max by (job) (ringbin_health_reason{code="secrets_unreadable"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "The cluster secret of {{ $labels.job }} does not decrypt its stored secrets, such as S3 keys."}
      - alert: RingbinSecretFileLost
        expr: max by (job) (ringbin_health_reason{code="secret_file_lost"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "Do not restart the nodes of {{ $labels.job }}: one may hold the last copy of the cluster secret."}
      - alert: RingbinContentLost
        expr: sum by (job) (ringbin_replica_lost_blobs) > 0
        for: 10m
        labels: {severity: critical}
        annotations: {summary: "Content of {{ $labels.job }} has no good copy."}
      - alert: RingbinErrors
        # 501 is the client's mistake, and 503 of a health check reaches no user.
        expr: >-
          sum by (job) (rate(ringbin_http_requests_total{status=~"50[02-9]", route!~"/(livez|readyz|healthz)"}[5m]))
          / sum by (job) (rate(ringbin_http_requests_total{route!~"/(livez|readyz|healthz)"}[5m])) > 0.01
        for: 10m
        labels: {severity: critical}
        annotations: {summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.job }} fail."}
      - alert: RingbinNoRoom
        expr: max by (job) (ringbin_health_reason{code="no_room"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations: {summary: "The disks of {{ $labels.job }} are full, so uploads are rejected."}
      - alert: RingbinLogFull
        expr: max by (job) (ringbin_health_reason{code="log_full"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "A disk of {{ $labels.job }} has no space for the Raft log."}
      - alert: RingbinDiskFullInFourDays
        # A node refuses uploads at its minimum free space, so free space never reaches 0.
        expr: predict_linear(ringbin_store_free_bytes[12h], 4 * 86400) < ringbin_store_floor_bytes
        for: 1h
        labels: {severity: critical}
        annotations: {summary: "At this pace the disk of {{ $labels.instance }} reaches its minimum free space within four days."}
      - alert: RingbinDrivesFullInFourDays
        # One full drive does no harm while the node's other drives have room.
        expr: >-
          sum by (job, instance) (predict_linear(ringbin_drive_free_bytes[12h], 4 * 86400) - ringbin_drive_floor_bytes) < 0
        for: 1h
        labels: {severity: critical}
        annotations: {summary: "At this pace the drives of {{ $labels.instance }} reach their minimum free space within four days."}
      - alert: RingbinDriveOut
        expr: ringbin_drive_out_of_service > 0
        for: 5m
        labels: {severity: critical}
        annotations: {summary: "Drive {{ $labels.path }} of {{ $labels.instance }} is out of service."}
      - alert: RingbinCodedContentAtRisk
        expr: max by (job, code) (ringbin_health_reason{code=~"coded_(no_margin|unprotected)"}) > 0
        for: 15m
        labels: {severity: critical}
        annotations: {summary: "One more failure can lose coded content of {{ $labels.job }}: {{ $labels.code }}."}

  # Look at it the same week.
  - name: ringbin-warning
    rules:
      - alert: RingbinCopiesMissing
        expr: sum by (job) (ringbin_replica_missing_copies) > 0
        for: 6h
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.job }} lacks {{ $value }} copies."}
      - alert: RingbinDiskRots
        expr: increase(ringbin_scrub_corrupt_copies_total[1d]) > 0
        labels: {severity: warning}
        annotations: {summary: "The scrub has found corrupt replicas on {{ $labels.instance }}."}
      - alert: RingbinDrives
        expr: max by (job, code) (ringbin_health_reason{code=~"drive_(removal_stuck|unlisted|recommended|unreadable|protected)"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "The drives of {{ $labels.job }} need attention: {{ $labels.code }}."}
      - alert: RingbinShardsShareDrive
        expr: max by (job) (ringbin_health_reason{code="shards_share_drive"}) > 0
        for: 6h
        labels: {severity: warning}
        annotations: {summary: "Shards of the same content share a drive in {{ $labels.job }}."}
      - alert: RingbinCodingStalled
        expr: max by (job) (ringbin_health_reason{code="coding_stalled"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "Content of {{ $labels.job }} is not being converted between replicas and shards."}
      - alert: RingbinRebalanceBlocked
        expr: max by (job, code) (ringbin_health_reason{code=~"ring_held|rebalance_stalled"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.job }} cannot rebalance: {{ $labels.code }}."}
      - alert: RingbinMemberStalled
        expr: max by (job) (ringbin_health_reason{code="member_stalled"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "A member of {{ $labels.job }} is not catching up with the Raft log."}
      - alert: RingbinSlow
        # The time to the end of a response would depend on its size and on the client's connection.
        expr: >-
          histogram_quantile(0.99, sum by (job, le)
          (rate(ringbin_http_first_byte_seconds_bucket{method="GET", route!~"/(livez|readyz|healthz)"}[10m]))) > 2
        for: 30m
        labels: {severity: warning}
        annotations: {summary: "One in 100 reads of {{ $labels.job }} waits {{ $value | humanizeDuration }} or longer for its first byte."}
      - alert: RingbinNodeBehind
        expr: max by (job) (ringbin_raft_commit_index) - on (job) group_right () ringbin_fsm_applied_index > 10000
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} is {{ $value }} log entries behind."}
      - alert: RingbinFewFileDescriptors
        expr: process_open_fds{job=~"ringbin.*"} / process_max_fds > 0.8
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors."}
      - alert: RingbinUpgradeUnfinished
        expr: ringbin_cluster_level < ringbin_known_level
        for: 1d
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} waits for other members to be upgraded."}
      - alert: RingbinCertificate
        expr: max by (job, code) (ringbin_health_reason{code=~"certificate_.*"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "A certificate of {{ $labels.job }} needs attention: {{ $labels.code }}."}
      - alert: RingbinBackup
        expr: max by (job, code) (ringbin_health_reason{code=~"backup_(old|missed|stopped)"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.job }} has no recent backup."}
      - alert: RingbinBackupBehind
        expr: min by (job) (ringbin_follower_lag_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "A continuous backup or a standby of {{ $labels.job }} is {{ $value | humanizeDuration }} behind."}
      - alert: RingbinStandby
        expr: max by (job) (ringbin_health_reason{code=~"standby_behind|standby_problem"}) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.job }} reports a standby that is behind or needs the operator."}
      - alert: RingbinBackupVanished
        expr: max by (job) (ringbin_health_reason{code="backup_vanished"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "A backup target of {{ $labels.job }} is empty, unmounted or not shared between the nodes."}
      - alert: RingbinBackupGap
        expr: max by (job) (ringbin_health_reason{code="backup_gap"}) > 0
        labels: {severity: warning}
        annotations: {summary: "A continuous backup of {{ $labels.job }} cannot restore some moments of the last day."}
      - alert: RingbinBackupNotPruned
        expr: max by (job) (ringbin_health_reason{code="backup_not_pruned"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "Old backups of {{ $labels.job }} are not pruned, so the backup target keeps growing."}
      - alert: RingbinEventsLost
        # All nodes report the cluster's total, but a node that is catching up reports an older one.
        expr: max by (job) (ringbin_events_lost) - min_over_time(max by (job) (ringbin_events_lost)[1d:]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.job }} dropped {{ $value }} S3 events in the last day."}
      - alert: RingbinEventsPaused
        expr: max by (job) (ringbin_health_reason{code="events_paused"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.job }} was restored from a backup and delivers no S3 events or expiry digests."}
      - alert: RingbinMailFailed
        expr: max by (job) (ringbin_health_reason{code="mail_failed"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.job }} cannot send email."}
      - alert: RingbinAuditLog
        expr: increase(ringbin_audit_log_write_errors_total[15m]) + increase(ringbin_audit_log_dropped_total[15m]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot write its audit log."}
      - alert: RingbinAbuseReports
        expr: max by (job) (ringbin_abuse_reports_open) > 0
        for: 1d
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} abuse reports are open in {{ $labels.job }}."}
