# For "promtool test rules": a node on which everything is wrong for 25 hours makes every alert fire.
# The named tests check single rules, also for false alarms.
rule_files: [../../../docs/monitoring/alerts.yml]
evaluation_interval: 5m
tests:
  - interval: 1m
    input_series:
      - {values: 0x1500, series: 'up{job="ringbin"}'}
      - {values: 0x1500, series: 'ringbin_raft_is_leader{job="ringbin"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="secret_differs"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="no_room"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="node_down"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="certificate_ends"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="backup_old"}'}
      - {values: 1x1500, series: 'ringbin_replica_lost_blobs{job="ringbin"}'}
      - {values: 0+98x1500, series: 'ringbin_http_requests_total{job="ringbin", route="/p", status="200"}'}
      - {values: 0+2x1500, series: 'ringbin_http_requests_total{job="ringbin", route="/p", status="503"}'}
      - {values: 5000-1x1500, series: 'ringbin_store_free_bytes{job="ringbin"}'}
      - {values: 1x1500, series: 'ringbin_replica_missing_copies{job="ringbin"}'}
      - {values: 0x1000 1x500, series: 'ringbin_scrub_corrupt_copies_total{job="ringbin"}'}
      - {values: 0+98x1500, series: 'ringbin_http_first_byte_seconds_bucket{job="ringbin", method="GET", le="2.048"}'}
      - {values: 0+100x1500, series: 'ringbin_http_first_byte_seconds_bucket{job="ringbin", method="GET", le="4.096"}'}
      - {values: 0+100x1500, series: 'ringbin_http_first_byte_seconds_bucket{job="ringbin", method="GET", le="+Inf"}'}
      - {values: 10002x1500, series: 'ringbin_raft_commit_index{job="ringbin"}'}
      - {values: 1x1500, series: 'ringbin_fsm_applied_index{job="ringbin"}'}
      - {values: 81x1500, series: 'process_open_fds{job="ringbin"}'}
      - {values: 100x1500, series: 'process_max_fds{job="ringbin"}'}
      - {values: 2x1500, series: 'ringbin_cluster_level{job="ringbin"}'}
      - {values: 3x1500, series: 'ringbin_known_level{job="ringbin"}'}
      - {values: 0+1x1500, series: 'ringbin_audit_log_write_errors_total{job="ringbin"}'}
      - {values: 0x1500, series: 'ringbin_audit_log_dropped_total{job="ringbin"}'}
      - {values: 1x1500, series: 'ringbin_abuse_reports_open{job="ringbin"}'}
      - {values: 0x1500, series: 'ringbin_ready{job="ringbin"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="state_diverged"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="secrets_unreadable"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="secret_file_lost"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="log_full"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="backup_not_pruned"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="events_paused"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="mail_failed"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="backup_gap"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="standby_behind"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="backup_vanished"}'}
      - {values: 0+60x1500, series: 'ringbin_follower_lag_seconds{job="ringbin"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="coded_no_margin"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="shards_share_drive"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="coding_stalled"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="ring_held"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="member_stalled"}'}
      - {values: 0x1500, series: 'ringbin_store_floor_bytes{job="ringbin"}'}
      - {values: 0x1000 7x500, series: 'ringbin_events_lost{job="ringbin"}'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25h
        exp_samples:
          - {value: 1, labels: '{alertname="RingbinNodeDown"}'}
          - {value: 1, labels: '{alertname="RingbinMemberDown"}'}
          - {value: 1, labels: '{alertname="RingbinNoLeader"}'}
          - {value: 1, labels: '{alertname="RingbinSecretDiffers"}'}
          - {value: 1, labels: '{alertname="RingbinSecretFileLost"}'}
          - {value: 1, labels: '{alertname="RingbinContentLost"}'}
          - {value: 1, labels: '{alertname="RingbinErrors"}'}
          - {value: 1, labels: '{alertname="RingbinNoRoom"}'}
          - {value: 1, labels: '{alertname="RingbinDiskFullInFourDays"}'}
          - {value: 1, labels: '{alertname="RingbinCopiesMissing"}'}
          - {value: 1, labels: '{alertname="RingbinDiskRots"}'}
          - {value: 1, labels: '{alertname="RingbinSlow"}'}
          - {value: 1, labels: '{alertname="RingbinNodeBehind"}'}
          - {value: 1, labels: '{alertname="RingbinMemberStalled"}'}
          - {value: 1, labels: '{alertname="RingbinFewFileDescriptors"}'}
          - {value: 1, labels: '{alertname="RingbinUpgradeUnfinished"}'}
          - {value: 1, labels: '{alertname="RingbinCertificate"}'}
          - {value: 1, labels: '{alertname="RingbinBackup"}'}
          - {value: 1, labels: '{alertname="RingbinAuditLog"}'}
          - {value: 1, labels: '{alertname="RingbinAbuseReports"}'}
          - {value: 1, labels: '{alertname="RingbinNodeNotReady"}'}
          - {value: 1, labels: '{alertname="RingbinStateDiverged"}'}
          - {value: 1, labels: '{alertname="RingbinSecretsUnreadable"}'}
          - {value: 1, labels: '{alertname="RingbinLogFull"}'}
          - {value: 1, labels: '{alertname="RingbinBackupNotPruned"}'}
          - {value: 1, labels: '{alertname="RingbinEventsLost"}'}
          - {value: 1, labels: '{alertname="RingbinEventsPaused"}'}
          - {value: 1, labels: '{alertname="RingbinMailFailed"}'}
          - {value: 1, labels: '{alertname="RingbinBackupGap"}'}
          - {value: 1, labels: '{alertname="RingbinBackupVanished"}'}
          - {value: 1, labels: '{alertname="RingbinStandby"}'}
          - {value: 1, labels: '{alertname="RingbinBackupBehind"}'}
          - {value: 1, labels: '{alertname="RingbinCodedContentAtRisk"}'}
          - {value: 1, labels: '{alertname="RingbinShardsShareDrive"}'}
          - {value: 1, labels: '{alertname="RingbinCodingStalled"}'}
          - {value: 1, labels: '{alertname="RingbinRebalanceBlocked"}'}

  - name: a member that Prometheus does not scrape has died
    interval: 1m
    input_series:
      - {values: 1x20, series: 'up{job="ringbin", instance="a"}'}
      - {values: 1x20, series: 'ringbin_health_reason{job="ringbin", instance="a", code="node_down"}'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {value: 1, labels: '{alertname="RingbinMemberDown"}'}

  - name: a disk that fills by 1 % a day is three days from its minimum of 5 %
    interval: 1m
    input_series:
      - {values: 13020-1x1500, series: 'ringbin_store_free_bytes{job="ringbin"}'}
      - {values: 7200x1500, series: 'ringbin_store_floor_bytes{job="ringbin"}'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25h
        exp_samples:
          - {value: 1, labels: '{alertname="RingbinDiskFullInFourDays"}'}

  - name: one drive has failed, one is unlisted, and the other is three days from its minimum
    interval: 1m
    input_series:
      - {values: 1x1500, series: 'ringbin_drive_out_of_service{job="ringbin", path="/a"}'}
      - {values: 13020-1x1500, series: 'ringbin_drive_free_bytes{job="ringbin", path="/b"}'}
      - {values: 7200x1500, series: 'ringbin_drive_floor_bytes{job="ringbin", path="/b"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="drive_unlisted"}'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25h
        exp_samples:
          - {value: 1, labels: '{alertname="RingbinDriveOut"}'}
          - {value: 1, labels: '{alertname="RingbinDrivesFullInFourDays"}'}
          - {value: 1, labels: '{alertname="RingbinDrives"}'}

  - name: one drive is full, and the other has room
    interval: 1m
    input_series:
      - {values: 7200x1500, series: 'ringbin_drive_free_bytes{job="ringbin", path="/a"}'}
      - {values: 7200x1500, series: 'ringbin_drive_floor_bytes{job="ringbin", path="/a"}'}
      - {values: 15900-1x1500, series: 'ringbin_drive_free_bytes{job="ringbin", path="/b"}'}
      - {values: 7200x1500, series: 'ringbin_drive_floor_bytes{job="ringbin", path="/b"}'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25h
        exp_samples: []

  - name: the same disk is five days from its minimum
    interval: 1m
    input_series:
      - {values: 15900-1x1500, series: 'ringbin_store_free_bytes{job="ringbin"}'}
      - {values: 7200x1500, series: 'ringbin_store_floor_bytes{job="ringbin"}'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25h
        exp_samples: []

  - name: half of the reads are large downloads
    interval: 1m
    input_series:
      - {values: 0+50x120, series: 'ringbin_http_request_seconds_bucket{job="ringbin", method="GET", le="1.024"}'}
      - {values: 0+100x120, series: 'ringbin_http_request_seconds_bucket{job="ringbin", method="GET", le="65.536"}'}
      - {values: 0+100x120, series: 'ringbin_http_request_seconds_bucket{job="ringbin", method="GET", le="+Inf"}'}
      - {values: 0+100x120, series: 'ringbin_http_first_byte_seconds_bucket{job="ringbin", method="GET", le="1.024"}'}
      - {values: 0+100x120, series: 'ringbin_http_first_byte_seconds_bucket{job="ringbin", method="GET", le="65.536"}'}
      - {values: 0+100x120, series: 'ringbin_http_first_byte_seconds_bucket{job="ringbin", method="GET", le="+Inf"}'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2h
        exp_samples: []

  - name: events were lost two days ago, and a new node has just caught up
    interval: 1m
    input_series:
      - {values: 0x60 7x2940, series: 'ringbin_events_lost{job="ringbin", instance="a"}'}
      - {values: _x2900 0x50 7x50, series: 'ringbin_events_lost{job="ringbin", instance="b"}'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50h
        exp_samples: []

  - name: a node is not ready for five minutes after a restart
    interval: 1m
    input_series:
      - {values: 1x20 0x5 1x20, series: 'ringbin_ready{job="ringbin"}'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples: []

  - name: backups succeed but pruning fails
    interval: 1m
    input_series:
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="backup_not_pruned"}'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2h
        exp_samples:
          - {value: 1, labels: '{alertname="RingbinBackupNotPruned"}'}
