# Prometheus alert rules for kevy. docs/reference/metrics.md says how to load them.
#
# increase() misses what a process counts before its first scrape, such as a loss when Redis and kevy restart together.
# So each rule on a counter also takes the counter's value while the process is younger than the rule's window.
groups:
  - name: kevy
    rules:
      - alert: KevyDown
        expr: up{job="kevy"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Prometheus can't scrape the server.
          description: The server is down, still loads its data, or is blocked by a script. Read its log.

      # Service discovery drops a pod that is gone or pending, and then no "up" is 0. The chart knows its pods, so it
      # replaces this rule by one for each of its workloads.
      - alert: KevyMissing
        expr: >-
          absent(up{job="kevy"})
          or (absent(up{job="kevy-relay"}) and on () count_over_time(up{job="kevy-relay"}[1d]))
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Prometheus finds no server, or no longer finds a relay, so their other alerts can't fire.
          description: Look for a pod that is gone or pending. The jobs must be called kevy and kevy-relay.

      - alert: KevyIncident
        expr: >-
          increase(kevy_incidents_total{kind!="removal"}[10m]) > 0
          or (kevy_incidents_total{kind!="removal"} > 0 and on (job, instance) time() - process_start_time_seconds < 600)
        labels: {severity: critical}
        annotations:
          summary: Keys were flushed, databases were swapped, or Redis has lost data.
          description: kevy history shows the undo.

      - alert: KevyBulkRemoval
        expr: >-
          increase(kevy_incidents_total{kind="removal"}[10m]) > 0
          or (kevy_incidents_total{kind="removal"} > 0 and on (job, instance) time() - process_start_time_seconds < 600)
        labels: {severity: info}
        annotations:
          summary: Unusually many keys or elements were removed. That may be a cleanup.
          description: kevy history shows who removed what.

      - alert: KevyCertificateExpiring
        expr: kevy_tls_certificate_warning_time_seconds < time() and kevy_tls_certificate_expiry_time_seconds >= time()
        labels: {severity: warning}
        annotations:
          summary: The TLS certificate, or that of its CA, expires soon.
          description: Replace the files. kevy loads them without a restart.

      - alert: KevyCertificateExpired
        expr: kevy_tls_certificate_expiry_time_seconds < time()
        labels: {severity: critical}
        annotations:
          summary: The TLS certificate has expired, so new connections and failovers fail.
          description: Replace the files. kevy loads them without a restart.

      - alert: KevyLogFailed
        expr: kevy_log_failed == 1
        labels: {severity: critical}
        annotations:
          summary: A write to the disk has failed, and all writes are refused.
          description: Read the server's log, repair or replace the disk, and restart the server.

      - alert: KevyDiskSlow
        expr: >-
          increase(kevy_log_delayed_fsyncs_total[5m]) > 2
          or (kevy_log_delayed_fsyncs_total > 2 and on (job, instance) time() - process_start_time_seconds < 300)
        labels: {severity: warning}
        annotations:
          summary: The log has waited seconds for the disk. Writes wait, and a power failure would lose more of them.
          description: Check the volume's limits and its burst credit. The sizing guide says how fast a disk must be.

      - alert: KevyDiskFull
        expr: >-
          kevy_log_disk_full == 1
          or increase(kevy_disk_writes_refused_total[5m]) > 0
          or (kevy_disk_writes_refused_total > 0 and on (job, instance) time() - process_start_time_seconds < 300)
        labels: {severity: critical}
        annotations:
          summary: Writes are refused because the disk is full.
          description: Free some space. Writes resume without a restart.

      - alert: KevyLogDamaged
        expr: kevy_log_damaged_segments > 0
        labels: {severity: critical}
        annotations:
          summary: A file of the change log is corrupt.
          description: Run kevy verify on the data directory, then restore as the guide "Backup and restore" says.

      - alert: KevySnapshotsFailing
        expr: kevy_snapshot_failures > 2
        labels: {severity: warning}
        annotations:
          summary: Snapshots fail, so the log grows.
          description: snapshot_error in INFO persistence has the cause.

      - alert: KevyHistoryShortened
        expr: kevy_history_shortened == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Less history can be restored than is configured.
          description: history_shortened_by in INFO disk names the limit, and history_needed_bytes the size that is enough.

      - alert: KevyErasurePending
        expr: kevy_forget_pending > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Values that must be erased can still be read.
          description: forget_pending in INFO persistence names the places.

      - alert: KevySnapshotDiffers
        expr: kevy_audit_differs == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A snapshot differs from the log, so keys may be lost or wrong.
          description: kevy verify --deep DIR shows the difference, and prints how to repair it.

      - alert: KevyArchiveBehind
        expr: >-
          (kevy_archive_lag_seconds > 300 unless kevy_archive_lag_seconds <= kevy_archive_interval_seconds + 300)
          or kevy_archive_lag_seconds == -1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The backup in the archive lacks recent changes.
          description: archive_error in INFO persistence has the cause.

      - alert: KevyArchiveAmbiguous
        expr: kevy_archive_ambiguous == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: A restore would refuse, or give the data of another server.
          description: kevy archive list URL shows the histories. kevy archive use URL N chooses one.

      - alert: KevyArchiveNotRestorable
        expr: kevy_archive_ok == 0 and kevy_archive_ambiguous == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The archive is empty, damaged or out of reach.
          description: archive_error in INFO persistence has the cause.

      - alert: KevyArchiveLostObjects
        expr: kevy_archive_lost_objects > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Some earlier moments can't be restored from the archive.
          description: kevy verify URL names the objects. Look for a lifecycle rule of the bucket.

      - alert: KevyArchiveForgetWaiting
        expr: kevy_archive_forget_waiting == 1
        labels: {severity: warning}
        annotations:
          summary: A PAST.FORGET will erase the archive when its lock has passed.
          description: If nobody meant that, run kevy archive cancel-forget URL.

      - alert: KevyReplicationLinkDown
        expr: kevy_replication_link_up == 0 and kevy_replication_full_copy_running == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: A replica has lost its primary.
          description: repl_error in INFO replication on the replica has the cause.

      - alert: KevyReplicationLag
        expr: kevy_replication_lag_seconds > 30 and kevy_replication_link_up == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A replica is more than 30 seconds behind its primary.
          description: Check the replica's CPU and disk, and the network. A failover now would lose these writes.

      - alert: KevyGroupDown
        expr: kevy_group_takes_writes == 0 or kevy_group_serving == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: A replica group takes no writes, or a node can't tell.
          description: If only one node says so, that node is cut off. kevy cluster status on the node says what to do.

      - alert: KevyGroupProblem
        expr: kevy_group_problems > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A replica group is not healthy.
          description: kevy_group_problem has the code. kevy cluster status says what to do.

      - alert: KevyGroupNodeSlow
        expr: kevy_group_problem{code="node-slow"} > 0
        labels: {severity: warning}
        annotations:
          summary: A node acknowledges writes far more slowly than the others.
          description: kevy cluster status names it. Check its disk, and its link to the primary.

      - alert: KevyGroupNodeOutOfSync
        expr: kevy_group_node_in_sync == 0 and on (instance, job) kevy_group_leading == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A node of a replica group is not in sync, so one more failure may stop the group.
          description: Start or replace the node. If the node is gone for good, run kevy cluster forget.

      - alert: KevyGroupEtcdDown
        expr: kevy_group_etcd_up == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: A node can't reach etcd. Without etcd, the failure of any node stops the group.
          description: kevy cluster status on the node has the error. The built-in etcd needs a majority of the voting nodes.

      - alert: KevyGroupUnstable
        expr: >-
          changes(kevy_group_epoch[30m]) > 4
          or increase(kevy_group_drops_total[30m]) > 4
          or (kevy_group_drops_total > 4 and on (job, instance) time() - process_start_time_seconds < 1800)
        labels: {severity: warning}
        annotations:
          summary: The primary changes often, or nodes often fall out of sync.
          description: Look for a slow disk, a lossy network or too little CPU. Otherwise raise cluster-failover-time.

      - alert: KevyClusterDown
        expr: kevy_cluster_takes_writes == 0 unless on (instance, job) kevy_cluster_problem{code="upgrade-needed"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Some slots of a cluster take no writes, or their group does not answer.
          description: kevy cluster status names the group.

      - alert: KevyClusterSlotsClosed
        expr: kevy_cluster_unassigned_slots > 0 or min_over_time(kevy_cluster_held_slots[1m]) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Some slots have no group, or a move holds their commands and does not end.
          description: kevy cluster status names the slots. A move needs etcd and the primaries of both groups to end.

      - alert: KevyClusterProblem
        expr: kevy_cluster_problems > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A group of the cluster has a problem, or a move does not end.
          description: kevy_cluster_problem has the code. kevy cluster status says what to do.

      - alert: KevyConsumerLag
        expr: kevy_feed_consumer_lag_frames > 100000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A consumer of the change feed is far behind.
          description: Speed the consumer up, or enlarge the feed window before the consumer falls out of it.

      - alert: KevyConsumerResync
        expr: >-
          increase(kevy_feed_resyncs_total[15m]) > 0
          or (kevy_feed_resyncs_total > 0 and on (job, instance) time() - process_start_time_seconds < 900)
        labels: {severity: warning}
        annotations:
          summary: A consumer of the change feed has lost its position, and must read all keys again.
          description: If no flush, crash or failover explains that, enlarge the feed window.

      # A cache is meant to be full, also in a quiet hour. A replica never evicts: its primary does, and has the alert.
      - alert: KevyMemoryNearLimit
        expr: >-
          kevy_memory_used_bytes / (kevy_memory_limit_bytes > 0) > 0.9
          unless (increase(kevy_evicted_keys_total[1h]) > 0 or kevy_memory_evicts_any_key == 1 or kevy_replication_link_up)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Memory use is above 90% of maxmemory, and no keys are being evicted.
          description: Raise maxmemory, or choose a maxmemory-policy. Otherwise writes will get OOM errors.

      - alert: KevyConnectionsNearLimit
        expr: kevy_connected_clients / kevy_max_clients > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: More than 90% of maxclients are connected.
          description: Look for leaked connections with CLIENT LIST, or raise maxclients.

      - alert: KevyRelayDown
        expr: up{job="kevy-relay"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Prometheus can't scrape a relay.
          description: The relay has stopped, perhaps at a gap or a rejected event. The end of its log has the cause.

      - alert: KevyRelayStalled
        expr: kevy_relay_healthy == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Changes wait, and a relay commits nothing.
          description: The relay's log says whether it waits for the server or for the sink.

      - alert: KevyRelayWindowEnding
        expr: kevy_relay_window_left_seconds < 900 and kevy_relay_oldest_unsent_seconds > 15
        labels: {severity: critical}
        annotations:
          summary: A relay is behind, and the feed window can lose its position within 15 minutes.
          description: Repair the sink, or write less. Later, set feed-retention to auto.

      - alert: KevyRelayLag
        expr: kevy_relay_oldest_unsent_seconds > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A relay is more than 5 minutes behind.
          description: The sink is too slow. Speed it up, or divide the prefixes among several relays.

      - alert: KevyRelaySinkIncomplete
        expr: kevy_relay_sink_incomplete == 1
        labels: {severity: critical}
        annotations:
          summary: A relay commits, but its sink may lack documents.
          description: The upsert topic is not compacted, was replaced, or has new partitions. The relay's log has the remedy.

      - alert: KevyRelayRejections
        expr: >-
          increase(kevy_relay_rejections_total[15m]) > 0
          or (kevy_relay_rejections_total > 0 and on (job, instance) time() - process_start_time_seconds < 900)
        labels: {severity: warning}
        annotations:
          summary: A relay has skipped events.
          description: The relay's log names each key and the reason.

      - alert: KevyRelayChangesLost
        expr: >-
          increase(kevy_relay_gaps_total[15m]) > 0 or increase(kevy_relay_rollbacks_total[15m]) > 0
          or (kevy_relay_gaps_total + kevy_relay_rollbacks_total > 0
          and on (job, instance) time() - process_start_time_seconds < 900)
        labels: {severity: warning}
        annotations:
          summary: A relay has continued after a gap, or a failover has lost changes that the relay had sent.
          description: Documents are copied again. Consumers of other events get a gap or rollback event, and must act on it.
