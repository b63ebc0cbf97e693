# Alert rules for a Relevo cluster. Each has a test in alerts_test.yml (promtool test rules),
# and testing/end-to-end/monitoring checks that each metric exists in a live /metrics.
# The label `job` distinguishes clusters.
groups:
  - name: relevo
    rules:
      - alert: RelevoNoLeader
        expr: max by (job) (etcd_server_is_leader) == 0
        for: 10s
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.job }} has no leader, so writes are not possible'
          action: 'Run `relevo cluster` to see which nodes are down. A majority must run and reach each other.'
      - alert: RelevoNoFailureTolerated
        expr: max by (job) (relevo_cluster_failures_tolerated) == 0 and max by (job) (relevo_cluster_voters) >= 3
        for: 30s
        labels: { severity: page }
        annotations:
          summary: 'One more failure stops all writes to {{ $labels.job }}'
          action: 'Run `relevo cluster`. It shows the unhealthy nodes, and what to do for each.'
      - alert: RelevoNodeUnhealthy
        expr: max by (job, id, node, problem) (relevo_cluster_node_healthy) == 0
        for: 1m
        labels: { severity: warn }
        annotations:
          summary: 'Node {{ $labels.id }} ({{ $labels.node }}) of {{ $labels.job }} is not healthy: {{ $labels.problem }}'
          action: 'Run `relevo cluster`. It shows what to do.'
      - alert: RelevoTwoLeadersInOneTerm
        expr: count_values by (job) ("term", relevo_raft_term and on (job, instance) etcd_server_is_leader == 1) > 1
        labels: { severity: page }
        annotations:
          summary: 'Two nodes of {{ $labels.job }} both lead in term {{ $labels.term }}. This is a bug, and data may be lost'
          action: 'Stop the cluster, do not change the data directories, and report the bug.'
      - alert: RelevoStateDiffers
        expr: relevo_state_differs == 1
        labels: { severity: page }
        annotations:
          summary: 'The data on {{ $labels.node }} differs from that on other nodes of {{ $labels.job }}'
          action: 'Run `relevo cluster`, and follow docs/runbooks.md#state-differs.'
      - alert: RelevoWritesLost
        expr: relevo_cluster_writes_lost == 1
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.job }} has lost acknowledged writes, so {{ $labels.proxy }} serves no keys'
          action: 'Keep all data directories, and follow docs/runbooks.md#writes-lost. A restart of the proxy accepts the loss.'
      - alert: RelevoUnreadableText
        expr: increase(relevo_unreadable_commands_total[10m]) > 0 or increase(relevo_snapshots_failed_total[10m]) > 0
        labels: { severity: warn }
        annotations:
          summary: '{{ $labels.node }} did not write a command or a snapshot, because it could not have read it'
          action: 'This is a bug. See the log of the node, and docs/runbooks.md#unreadable-entry.'
      - alert: RelevoLeaderFlapping
        expr: sum by (job) (increase(relevo_elections_total[10m])) > 5
        labels: { severity: warn }
        annotations:
          summary: '{{ $labels.job }} had {{ printf "%.0f" $value }} elections in ten minutes'
          action: 'Check for slow disks (etcd_disk_wal_fsync_duration_seconds), lost packets and paused machines.'
      - alert: RelevoNodeDown
        expr: up{job=~"relevo.*"} == 0
        for: 30s
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.instance }} does not answer'
          action: 'Check its log, and restart it. Writes continue while a majority of the nodes runs.'
      - alert: RelevoPeerUnreachable
        expr: relevo_peer_connected == 0
        for: 1m
        labels: { severity: warn }
        annotations:
          summary: '{{ $labels.node }} has had no connection to node {{ $labels.peer }} for a minute'
          action: 'Compare NODES on both hosts, and check the network between their peer ports.'
      - alert: RelevoFollowerBehind
        expr: relevo_lag_entries > 20000
        for: 30s
        labels: { severity: warn }
        annotations:
          summary: '{{ $labels.node }} is {{ $value }} entries behind, so proxies send it no reads'
          action: 'Check its disk and processor. They are too slow for the current writes.'
      - alert: RelevoSlowDisk
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: { severity: warn }
        annotations:
          summary: '1 % of the log syncs on {{ $labels.instance }} take more than 100 ms'
          action: 'Use a faster disk for the data directory. Every write waits for the disks of a majority.'
      - alert: RelevoDiskLow
        expr: relevo_disk_free_bytes < 1e9
        for: 1m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.node }} has only {{ $value | humanize1024 }}B of free disk space'
          action: 'Make the volume larger. With a full disk, the node takes no part.'
      - alert: RelevoDataNearLimit
        expr: max by (job) (etcd_mvcc_db_total_size_in_bytes / etcd_server_quota_backend_bytes) > 0.8
        for: 5m
        labels: { severity: warn }
        annotations:
          summary: 'the data of {{ $labels.job }} takes {{ $value | humanizePercentage }} of the memory that it may take'
          action: 'Delete keys, or give every node more memory. Deleted keys count until writes need their room. At 100 %, writes that add data are refused.'
      - alert: RelevoDataLimitReached
        expr: max by (job) (etcd_mvcc_db_total_size_in_bytes / etcd_server_quota_backend_bytes) >= 1
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.job }} refuses writes that add data, because the data has reached its limit'
          action: 'Delete keys, or give every node more memory (docs/runbooks.md#data-full). Reads and deletes work.'
      - alert: RelevoMemoryLow
        expr: min_over_time(relevo_heap_used_bytes[10m]) / relevo_heap_limit_bytes > 0.8
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.node }}{{ $labels.proxy }} uses {{ $value | humanizePercentage }} of its JavaScript heap'
          action: 'Reduce the number of calls, watches or leases, or raise --max-old-space-size in NODE_OPTIONS. A process with a full heap ends.'
      - alert: RelevoCertificateExpires
        expr: relevo_certificate_expires_timestamp_seconds - time() and relevo_certificate_warning_timestamp_seconds <= time()
        labels: { severity: warn }
        annotations:
          summary: 'The {{ $labels.role }} certificate of {{ $labels.node }}{{ $labels.proxy }} expires in {{ $value | humanizeDuration }}'
          action: 'Renew it. `relevo cluster` and the log of the process say how.'
      - alert: RelevoRequestsFail
        expr: sum by (job) (rate(relevo_proxy_requests_total{outcome=~"not-done|unknown"}[5m])) / sum by (job) (rate(relevo_proxy_requests_total[5m])) > 0.01
        for: 5m
        labels: { severity: warn }
        annotations:
          summary: '{{ $value | humanizePercentage }} of the requests failed or have an unknown outcome'
          action: 'Check the log of the proxy for the reasons, and whether the cluster had a leader.'
      - alert: RelevoQueueFills
        expr: relevo_proxy_queue_requests > 10000
        for: 10s
        labels: { severity: warn }
        annotations:
          summary: '{{ $value }} requests wait at {{ $labels.proxy }} for a node'
          action: 'Run `relevo cluster`. There is no leader, or the nodes are too slow for the load.'
      - alert: RelevoArchiveOld
        # A proxy forgets the time when it restarts, so this looks back a week.
        expr: time() - max by (job) (max_over_time(relevo_archive_timestamp_seconds[7d]) > 0) > 900
        labels: { severity: warn }
        annotations:
          summary: 'The archive has not been up to date for {{ $value | humanizeDuration }}'
          action: 'Check that `relevo archive run` is running, and read its log. Newer writes have no backup.'
      - alert: RelevoArchiveGap
        expr: max by (job) (relevo_archive_gap) > 0
        labels: { severity: warn }
        annotations:
          summary: 'The archive lacks some revisions'
          action: 'Run `relevo archive verify` to see which revisions are missing. The warning ends when the gap is older than RELEVO_ARCHIVE_DAYS.'
