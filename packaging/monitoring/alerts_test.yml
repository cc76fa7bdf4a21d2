# Tests of the alerts: promtool test rules alerts_test.yml
# Each case has the metrics of a node in one state, and names all alerts that fire after 10 minutes.
rule_files: [alerts.yml]
evaluation_interval: 30s

tests:
  - name: healthy
    interval: 30s
    input_series:
      - &up {series: 'up{job="kevy"}', values: 1x100}
      - {series: 'kevy_group_takes_writes', values: 1x20}
      - {series: 'kevy_group_serving', values: 1x20}
      - {series: 'kevy_group_problems', values: 0x20}
      - {series: 'kevy_group_etcd_up', values: 1x20}
      - {series: 'kevy_cluster_takes_writes', values: 1x20}
      - {series: 'kevy_cluster_problems', values: 0x20}
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[10m])
        eval_time: 10m
        exp_samples: []

  - name: a certificate that nobody renews
    interval: 30s
    input_series:
      - *up
      - {series: 'kevy_tls_certificate_warning_time_seconds', values: 200x20}
      - {series: 'kevy_tls_certificate_expiry_time_seconds', values: 400x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="KevyCertificateExpiring"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="KevyCertificateExpired"}', value: 1}

  - name: a disk that stalls for 15 seconds, and a slow node
    interval: 30s
    input_series:
      - *up
      - {series: 'kevy_log_delayed_fsyncs_total', values: 0x10 1x10 8x10}
      - {series: 'kevy_group_problem{code="node-slow"}', values: 0x21 1x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="KevyDiskSlow"}', value: 1}
          - {labels: '{alertname="KevyGroupNodeSlow"}', value: 1}

  - name: a snapshot that differs from the log
    interval: 30s
    input_series:
      - *up
      - {series: 'kevy_audit_differs', values: 0x4 1x6}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="KevySnapshotDiffers"}', value: 1}

  - name: an incident fires at the next scrape, and ends
    interval: 30s
    input_series:
      - *up
      - {series: 'kevy_incidents_total{kind="flush"}', values: 0x3 1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="KevyIncident"}', value: 1}
      - expr: ALERTS
        eval_time: 13m

  - name: an ambiguous archive
    interval: 30s
    input_series:
      - *up
      - {series: 'kevy_archive_ok', values: 0x20}
      - {series: 'kevy_archive_ambiguous', values: 1x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KevyArchiveAmbiguous"}', value: 1}

  - name: a failover of a few seconds
    interval: 30s
    input_series:
      - *up
      - {series: 'kevy_group_takes_writes', values: 1x8 0 1x12}
      - {series: 'kevy_group_problems', values: 0x8 2 0x12}
      - {series: 'kevy_cluster_takes_writes', values: 1x8 0 1x12}
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[10m])
        eval_time: 10m
        exp_samples: []

  - name: a primary with a lease takes no writes
    interval: 30s
    input_series:
      - *up
      - {series: 'kevy_group_takes_writes', values: 0x20}
      - {series: 'kevy_group_serving', values: 1x20}
      - {series: 'kevy_group_problems', values: 1x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KevyGroupDown"}', value: 1}
          - {labels: '{alertname="KevyGroupProblem"}', value: 1}

  - name: a node of an older version has no primary
    interval: 30s
    input_series:
      - *up
      - {series: 'kevy_group_serving', values: 0x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KevyGroupDown"}', value: 1}

  - name: the group takes writes, and has any problem
    interval: 30s
    input_series:
      - *up
      - {series: 'kevy_group_takes_writes', values: 1x20}
      - {series: 'kevy_group_problems', values: 1x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KevyGroupProblem"}', value: 1}

  - name: etcd is down
    interval: 30s
    input_series:
      - *up
      - {series: 'kevy_group_takes_writes', values: 1x20}
      - {series: 'kevy_group_etcd_up', values: 0x20}
      - {series: 'kevy_group_problems', values: 1x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KevyGroupEtcdDown"}', value: 1}
          - {labels: '{alertname="KevyGroupProblem"}', value: 1}

  - name: another group is dead
    interval: 30s
    input_series:
      - *up
      - {series: 'kevy_group_takes_writes', values: 1x20}
      - {series: 'kevy_cluster_takes_writes', values: 0x20}
      - {series: 'kevy_cluster_problems', values: 1x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KevyClusterDown"}', value: 1}
          - {labels: '{alertname="KevyClusterProblem"}', value: 1}

  - name: another group has an older version
    interval: 30s
    input_series:
      - *up
      - {series: 'kevy_cluster_takes_writes', values: 0x20}
      - {series: 'kevy_cluster_problems', values: 1x20}
      - {series: 'kevy_cluster_problem{code="upgrade-needed"}', values: 1x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KevyClusterProblem"}', value: 1}

  - name: a move holds its slots
    interval: 30s
    input_series:
      - *up
      - {series: 'kevy_cluster_takes_writes', values: 1x20}
      - {series: 'kevy_cluster_held_slots', values: 100x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KevyClusterSlotsClosed"}', value: 1}

  - name: the memory is nearly full
    interval: 30s
    input_series:
      - *up
      - {series: 'kevy_memory_used_bytes', values: 95x20}
      - {series: 'kevy_memory_limit_bytes', values: 100x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KevyMemoryNearLimit"}', value: 1}

  - name: a full cache in a quiet hour, and the replica of one
    interval: 30s
    input_series:
      - *up
      - {series: 'kevy_memory_used_bytes{instance="quiet"}', values: 99x20}
      - {series: 'kevy_memory_limit_bytes{instance="quiet"}', values: 100x20}
      - {series: 'kevy_memory_evicts_any_key{instance="quiet"}', values: 1x20}
      - {series: 'kevy_memory_used_bytes{instance="replica"}', values: 99x20}
      - {series: 'kevy_memory_limit_bytes{instance="replica"}', values: 100x20}
      - {series: 'kevy_replication_link_up{instance="replica"}', values: 1x20}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 10m
        exp_samples: []

  - name: hourly archives, of which one is stuck, and a server that does not tell its interval
    interval: 1m
    input_series:
      - *up
      - {series: 'kevy_archive_lag_seconds{instance="hourly"}', values: 0+60x60 0+60x30}
      - {series: 'kevy_archive_interval_seconds{instance="hourly"}', values: 3600x90}
      - {series: 'kevy_archive_lag_seconds{instance="stuck"}', values: 0+60x90}
      - {series: 'kevy_archive_interval_seconds{instance="stuck"}', values: 3600x90}
      - {series: 'kevy_archive_lag_seconds{instance="older"}', values: 0+60x90}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 85m
        exp_samples:
          - {labels: '{alertname="KevyArchiveBehind", instance="stuck"}', value: 1}
          - {labels: '{alertname="KevyArchiveBehind", instance="older"}', value: 1}

  - name: an upsert topic is not compacted
    interval: 30s
    input_series:
      - *up
      - {series: 'kevy_relay_sink_incomplete', values: 1x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KevyRelaySinkIncomplete"}', value: 1}

  - name: a relay meets a gap at its start
    interval: 30s
    input_series:
      - *up
      - {series: 'kevy_relay_gaps_total{instance="a", relay="r"}', values: 1x40}
      - {series: 'kevy_relay_rollbacks_total{instance="a", relay="r"}', values: 0x40}
      - {series: 'process_start_time_seconds{instance="a"}', values: 0x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KevyRelayChangesLost"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []

  - name: an erasure that is pending for an hour
    interval: 1m
    input_series:
      - *up
      - {series: 'kevy_forget_pending', values: 1x70}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - {labels: '{alertname="KevyErasurePending"}', value: 1}

  - name: a swap is critical, and a bulk removal is not
    interval: 30s
    input_series:
      - *up
      - {series: 'kevy_incidents_total{kind="swap"}', values: 0x3 1x10}
      - {series: 'kevy_incidents_total{kind="removal"}', values: 0x3 1x10}
    promql_expr_test:
      - expr: count by (alertname, kind, severity) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="KevyIncident", kind="swap", severity="critical"}', value: 1}
          - {labels: '{alertname="KevyBulkRemoval", kind="removal", severity="info"}', value: 1}

  - name: counts from before the first scrape fire, end, and fire again after a restart with the same counts
    interval: 1m
    input_series:
      - *up
      - {series: 'process_start_time_seconds', values: 0x39 2400x10}
      - {series: 'kevy_incidents_total{kind="loss"}', values: 1x50}
      - {series: 'kevy_incidents_total{kind="removal"}', values: 1x50}
      - {series: 'kevy_disk_writes_refused_total', values: 1x50}
      - {series: 'kevy_group_drops_total', values: 5x50}
      - {series: 'kevy_feed_resyncs_total', values: 1x50}
      - {series: 'kevy_relay_rejections_total{relay="r"}', values: 1x50}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples: &counted
          - {labels: '{alertname="KevyIncident"}', value: 1}
          - {labels: '{alertname="KevyBulkRemoval"}', value: 1}
          - {labels: '{alertname="KevyDiskFull"}', value: 1}
          - {labels: '{alertname="KevyGroupUnstable"}', value: 1}
          - {labels: '{alertname="KevyConsumerResync"}', value: 1}
          - {labels: '{alertname="KevyRelayRejections"}', value: 1}
      - expr: ALERTS
        eval_time: 35m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 42m
        exp_samples: *counted

  - name: the only server and the only relay are gone
    interval: 30s
    input_series:
      - {series: 'up{job="kevy"}', values: 1x4 stale}
      - {series: 'up{job="kevy-relay"}', values: 1x4 stale}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="KevyMissing", job="kevy"}', value: 1}
          - {labels: '{alertname="KevyMissing", job="kevy-relay"}', value: 1}
