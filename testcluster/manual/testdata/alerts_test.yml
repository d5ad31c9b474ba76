# For "promtool test rules": a node on which everything is wrong for 25 hours makes every alert fire.
rule_files: [../../../docs/monitoring/alerts.yml]
evaluation_interval: 5m
tests:
  - interval: 1m
    input_series:
      - {values: 0x1500, series: 'up{job="ringbin"}'}
      - {values: 0x1500, series: 'ringbin_raft_is_leader{job="ringbin"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="secret_differs"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="no_room"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="certificate_ends"}'}
      - {values: 1x1500, series: 'ringbin_health_reason{job="ringbin", code="backup_old"}'}
      - {values: 1x1500, series: 'ringbin_replica_lost_blobs{job="ringbin"}'}
      - {values: 0+98x1500, series: 'ringbin_http_requests_total{job="ringbin", route="/p", status="200"}'}
      - {values: 0+2x1500, series: 'ringbin_http_requests_total{job="ringbin", route="/p", status="503"}'}
      - {values: 5000-1x1500, series: 'ringbin_store_free_bytes{job="ringbin"}'}
      - {values: 1x1500, series: 'ringbin_replica_missing_copies{job="ringbin"}'}
      - {values: 0x1000 1x500, series: 'ringbin_scrub_corrupt_copies_total{job="ringbin"}'}
      - {values: 0+98x1500, series: 'ringbin_http_request_seconds_bucket{job="ringbin", method="GET", le="2.048"}'}
      - {values: 0+100x1500, series: 'ringbin_http_request_seconds_bucket{job="ringbin", method="GET", le="4.096"}'}
      - {values: 0+100x1500, series: 'ringbin_http_request_seconds_bucket{job="ringbin", method="GET", le="+Inf"}'}
      - {values: 10002x1500, series: 'ringbin_raft_commit_index{job="ringbin"}'}
      - {values: 1x1500, series: 'ringbin_fsm_applied_index{job="ringbin"}'}
      - {values: 81x1500, series: 'process_open_fds{job="ringbin"}'}
      - {values: 100x1500, series: 'process_max_fds{job="ringbin"}'}
      - {values: 2x1500, series: 'ringbin_cluster_level{job="ringbin"}'}
      - {values: 3x1500, series: 'ringbin_known_level{job="ringbin"}'}
      - {values: 1x1500, series: 'ringbin_abuse_reports_open{job="ringbin"}'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25h
        exp_samples:
          - {value: 1, labels: '{alertname="RingbinNodeDown"}'}
          - {value: 1, labels: '{alertname="RingbinNoLeader"}'}
          - {value: 1, labels: '{alertname="RingbinSecretDiffers"}'}
          - {value: 1, labels: '{alertname="RingbinContentLost"}'}
          - {value: 1, labels: '{alertname="RingbinErrors"}'}
          - {value: 1, labels: '{alertname="RingbinNoRoom"}'}
          - {value: 1, labels: '{alertname="RingbinDiskFullInFourDays"}'}
          - {value: 1, labels: '{alertname="RingbinCopiesMissing"}'}
          - {value: 1, labels: '{alertname="RingbinDiskRots"}'}
          - {value: 1, labels: '{alertname="RingbinSlow"}'}
          - {value: 1, labels: '{alertname="RingbinNodeBehind"}'}
          - {value: 1, labels: '{alertname="RingbinFewFileDescriptors"}'}
          - {value: 1, labels: '{alertname="RingbinUpgradeUnfinished"}'}
          - {value: 1, labels: '{alertname="RingbinCertificate"}'}
          - {value: 1, labels: '{alertname="RingbinBackup"}'}
          - {value: 1, labels: '{alertname="RingbinAbuseReports"}'}
