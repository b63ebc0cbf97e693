# promtool test rules deploy/monitoring/prometheus/alerts_test.yml: each alert fires when it has to, and not before.
rule_files: [alerts.yml]
evaluation_interval: 5s
tests:
  - name: nobody leads for ten seconds
    interval: 5s
    input_series:
      - {
          series: 'etcd_server_is_leader{job="relevo",instance="ada"}',
          values: '1 1 0 0 0 0 0 1 1',
        }
      - {
          series: 'etcd_server_is_leader{job="relevo",instance="bob"}',
          values: '0 0 0 0 0 0 0 0 0',
        }
    alert_rule_test:
      - { eval_time: 15s, alertname: RelevoNoLeader, exp_alerts: [] }
      - eval_time: 25s
        alertname: RelevoNoLeader
        exp_alerts:
          - exp_labels: { severity: page, job: relevo }
            exp_annotations:
              summary: 'relevo has no leader, so writes are not possible'
              action: 'Run `relevo cluster` to see which nodes are down. A majority must run and reach each other.'
      - { eval_time: 40s, alertname: RelevoNoLeader, exp_alerts: [] }
  - name: a node of three is refused by the others; one of five is down; one node alone
    interval: 10s
    input_series:
      - {
          series: 'relevo_cluster_failures_tolerated{job="relevo",proxy="p1"}',
          values: '1 0 0 0 0 0 0 0 1',
        }
      - { series: 'relevo_cluster_voters{job="relevo",proxy="p1"}', values: '3x8' }
      - {
          series: 'relevo_cluster_node_healthy{job="relevo",proxy="p1",id="6789",node="cy",problem="refused"}',
          values: '_ 0 0 0 0 0 0 0 _',
        }
      - { series: 'relevo_cluster_failures_tolerated{job="five",proxy="p1"}', values: '1x8' }
      - { series: 'relevo_cluster_voters{job="five",proxy="p1"}', values: '5x8' }
      - { series: 'relevo_cluster_failures_tolerated{job="one",proxy="p1"}', values: '0x8' }
      - { series: 'relevo_cluster_voters{job="one",proxy="p1"}', values: '1x8' }
    alert_rule_test:
      - { eval_time: 30s, alertname: RelevoNoFailureTolerated, exp_alerts: [] }
      - eval_time: 50s
        alertname: RelevoNoFailureTolerated
        exp_alerts:
          - exp_labels: { severity: page, job: relevo }
            exp_annotations:
              summary: 'One more failure stops all writes to relevo'
              action: 'Run `relevo cluster`. It shows the unhealthy nodes, and what to do for each.'
      - { eval_time: 80s, alertname: RelevoNoFailureTolerated, exp_alerts: [] }
      - eval_time: 75s
        alertname: RelevoNodeUnhealthy
        exp_alerts:
          - exp_labels: { severity: warn, job: relevo, id: '6789', node: cy, problem: refused }
            exp_annotations:
              summary: 'Node 6789 (cy) of relevo is not healthy: refused'
              action: 'Run `relevo cluster`. It shows what to do.'
  - name: two leaders, in different terms and in one
    interval: 5s
    input_series:
      - { series: 'etcd_server_is_leader{job="relevo",instance="ada"}', values: '1 1 1' }
      - { series: 'etcd_server_is_leader{job="relevo",instance="bob"}', values: '0 1 1' }
      - { series: 'relevo_raft_term{job="relevo",instance="ada",node="ada"}', values: '3 3 4' }
      - { series: 'relevo_raft_term{job="relevo",instance="bob",node="bob"}', values: '3 4 4' }
    alert_rule_test:
      - { eval_time: 0s, alertname: RelevoTwoLeadersInOneTerm, exp_alerts: [] }
      - { eval_time: 5s, alertname: RelevoTwoLeadersInOneTerm, exp_alerts: [] }
      - eval_time: 10s
        alertname: RelevoTwoLeadersInOneTerm
        exp_alerts:
          - exp_labels: { severity: page, job: relevo, term: '4' }
            exp_annotations:
              summary: 'Two nodes of relevo both lead in term 4. This is a bug, and data may be lost'
              action: 'Stop the cluster, do not change the data directories, and report the bug.'
  - name: elections, one a minute and none
    interval: 1m
    input_series:
      - { series: 'relevo_elections_total{job="relevo",node="ada"}', values: '0+1x20' }
      - { series: 'relevo_elections_total{job="calm",node="ada"}', values: '3x20' }
    alert_rule_test:
      - eval_time: 15m
        alertname: RelevoLeaderFlapping
        exp_alerts:
          - exp_labels: { severity: warn, job: relevo }
            exp_annotations:
              summary: 'relevo had 10 elections in ten minutes'
              action: 'Check for slow disks (etcd_disk_wal_fsync_duration_seconds), lost packets and paused machines.'
  - name: a node that does not answer
    interval: 10s
    input_series:
      - { series: 'up{job="relevo",instance="ada:26787"}', values: '1 0 0 0 0 0 1' }
      - { series: 'up{job="other",instance="x"}', values: '0 0 0 0 0 0 0' }
    alert_rule_test:
      - { eval_time: 30s, alertname: RelevoNodeDown, exp_alerts: [] }
      - eval_time: 50s
        alertname: RelevoNodeDown
        exp_alerts:
          - exp_labels: { severity: page, job: relevo, instance: 'ada:26787' }
            exp_annotations:
              summary: 'ada:26787 does not answer'
              action: 'Check its log, and restart it. Writes continue while a majority of the nodes runs.'
  - name: a peer out of reach, a follower behind, a disk that fills
    interval: 30s
    input_series:
      - {
          series: 'relevo_peer_connected{job="relevo",node="ada",peer="6788"}',
          values: '1 0 0 0 0',
        }
      - { series: 'relevo_lag_entries{job="relevo",node="cy"}', values: '0 20001 20001 20000 0' }
      - { series: 'relevo_disk_free_bytes{job="relevo",node="bob"}', values: '2e9 9e8 9e8 9e8 2e9' }
    alert_rule_test:
      - { eval_time: 60s, alertname: RelevoPeerUnreachable, exp_alerts: [] }
      - eval_time: 100s
        alertname: RelevoPeerUnreachable
        exp_alerts:
          - exp_labels: { severity: warn, job: relevo, node: ada, peer: '6788' }
            exp_annotations:
              summary: 'ada has had no connection to node 6788 for a minute'
              action: 'Compare NODES on both hosts, and check the network between their peer ports.'
      - eval_time: 65s
        alertname: RelevoFollowerBehind
        exp_alerts:
          - exp_labels: { severity: warn, job: relevo, node: cy }
            exp_annotations:
              summary: 'cy is 20001 entries behind, so proxies send it no reads'
              action: 'Check its disk and processor. They are too slow for the current writes.'
      - { eval_time: 95s, alertname: RelevoFollowerBehind, exp_alerts: [] }
      - eval_time: 95s
        alertname: RelevoDiskLow
        exp_alerts:
          - exp_labels: { severity: page, job: relevo, node: bob }
            exp_annotations:
              summary: 'bob has only 858.3MiB of free disk space'
              action: 'Make the volume larger. With a full disk, the node takes no part.'
  - name: memory
    interval: 1m
    input_series:
      # A heap may be nearly full between two collections. That must not fire the alert.
      - { series: 'relevo_heap_used_bytes{job="relevo",node="ada"}', values: '90 40 90 40x20' }
      - { series: 'relevo_heap_limit_bytes{job="relevo",node="ada"}', values: '100x25' }
      - { series: 'relevo_heap_used_bytes{job="relevo",node="bob"}', values: '85 90x25' }
      - { series: 'relevo_heap_limit_bytes{job="relevo",node="bob"}', values: '100x25' }
    alert_rule_test:
      - eval_time: 9m
        alertname: RelevoMemoryLow
        exp_alerts:
          - exp_labels: { severity: page, job: relevo, node: bob }
            exp_annotations:
              summary: 'bob uses 85% of its JavaScript heap'
              action: 'Reduce the number of calls, watches or leases, or raise --max-old-space-size in NODE_OPTIONS. A process with a full heap ends.'
  - name: data that nears its limit, and reaches it
    interval: 1m
    input_series:
      - {
          series: 'etcd_mvcc_db_total_size_in_bytes{job="relevo",instance="bob"}',
          values: '70x5 85x10 100x10',
        }
      - { series: 'etcd_server_quota_backend_bytes{job="relevo",instance="bob"}', values: '100x30' }
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="relevo",instance="cy"}', values: '70x30' }
    alert_rule_test:
      - { eval_time: 5m, alertname: RelevoDataNearLimit }
      - eval_time: 13m
        alertname: RelevoDataNearLimit
        exp_alerts:
          - exp_labels: { severity: warn, job: relevo }
            exp_annotations:
              summary: 'the data of relevo takes 85% of the memory that it may take'
              action: 'Delete keys, or give every node more memory. Deleted keys count until writes need their room. At 100 %, writes that add data are refused.'
      - { eval_time: 13m, alertname: RelevoDataLimitReached }
      - eval_time: 20m
        alertname: RelevoDataLimitReached
        exp_alerts:
          - exp_labels: { severity: page, job: relevo }
            exp_annotations:
              summary: 'relevo refuses writes that add data, because the data has reached its limit'
              action: 'Delete keys, or give every node more memory (docs/runbooks.md#data-full). Reads and deletes work.'
  - name: a node whose data differs, until it is replaced
    interval: 1m
    input_series:
      - { series: 'relevo_state_differs{job="relevo",node="bob"}', values: '0x20' }
      - { series: 'relevo_state_differs{job="relevo",node="cy"}', values: '0x4 1x5 0x10' }
    alert_rule_test:
      - { eval_time: 4m, alertname: RelevoStateDiffers }
      - eval_time: 5m
        alertname: RelevoStateDiffers
        exp_alerts:
          - exp_labels: { severity: page, job: relevo, node: cy }
            exp_annotations:
              summary: 'The data on cy differs from that on other nodes of relevo'
              action: 'Run `relevo cluster`, and follow docs/runbooks.md#state-differs.'
      - { eval_time: 11m, alertname: RelevoStateDiffers }
  - name: one proxy finds that the cluster has gone back in time, and is restarted
    interval: 1m
    input_series:
      - { series: 'relevo_cluster_writes_lost{job="relevo",proxy="p1"}', values: '0x4 1x5 0x10' }
      - { series: 'relevo_cluster_writes_lost{job="relevo",proxy="p2"}', values: '0x20' }
    alert_rule_test:
      - { eval_time: 4m, alertname: RelevoWritesLost }
      - eval_time: 5m
        alertname: RelevoWritesLost
        exp_alerts:
          - exp_labels: { severity: page, job: relevo, proxy: p1 }
            exp_annotations:
              summary: 'relevo has lost acknowledged writes, so p1 serves no keys'
              action: 'Keep all data directories, and follow docs/runbooks.md#writes-lost. A restart of the proxy accepts the loss.'
      - { eval_time: 11m, alertname: RelevoWritesLost }
  - name: a command and a snapshot that could not have been read
    interval: 1m
    input_series:
      - { series: 'relevo_unreadable_commands_total{job="relevo",node="bob"}', values: '0x4 1x20' }
      - { series: 'relevo_snapshots_failed_total{job="relevo",node="cy"}', values: '0x4 1x20' }
    alert_rule_test:
      - { eval_time: 4m, alertname: RelevoUnreadableText }
      - eval_time: 6m
        alertname: RelevoUnreadableText
        exp_alerts:
          - exp_labels: { severity: warn, job: relevo, node: bob }
            exp_annotations:
              summary: 'bob did not write a command or a snapshot, because it could not have read it'
              action: 'This is a bug. See the log of the node, and docs/runbooks.md#unreadable-entry.'
          - exp_labels: { severity: warn, job: relevo, node: cy }
            exp_annotations:
              summary: 'cy did not write a command or a snapshot, because it could not have read it'
              action: 'This is a bug. See the log of the node, and docs/runbooks.md#unreadable-entry.'
      - { eval_time: 20m, alertname: RelevoUnreadableText }
  - name: syncs that take long
    interval: 1m
    input_series:
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="relevo",instance="ada",le="0.05"}',
          values: '0+90x20',
        }
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="relevo",instance="ada",le="0.5"}',
          values: '0+100x20',
        }
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="relevo",instance="ada",le="+Inf"}',
          values: '0+100x20',
        }
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="relevo",instance="bob",le="0.05"}',
          values: '0+100x20',
        }
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="relevo",instance="bob",le="+Inf"}',
          values: '0+100x20',
        }
    alert_rule_test:
      - eval_time: 15m
        alertname: RelevoSlowDisk
        exp_alerts:
          - exp_labels: { severity: warn, job: relevo, instance: ada }
            exp_annotations:
              summary: '1 % of the log syncs on ada take more than 100 ms'
              action: 'Use a faster disk for the data directory. Every write waits for the disks of a majority.'
  - name: a certificate near its end, and a short one that is still new
    interval: 1m
    input_series:
      - {
          series: 'relevo_certificate_expires_timestamp_seconds{job="relevo",node="ada",role="peer"}',
          values: '86400x5',
        }
      - {
          series: 'relevo_certificate_expires_timestamp_seconds{job="relevo",node="ada",role="server"}',
          values: '86400x5',
        }
      - {
          series: 'relevo_certificate_warning_timestamp_seconds{job="relevo",node="ada",role="peer"}',
          values: '0x5',
        }
      - {
          series: 'relevo_certificate_warning_timestamp_seconds{job="relevo",node="ada",role="server"}',
          values: '57600x5',
        }
    alert_rule_test:
      - eval_time: 0m
        alertname: RelevoCertificateExpires
        exp_alerts:
          - exp_labels: { severity: warn, job: relevo, node: ada, role: peer }
            exp_annotations:
              summary: 'The peer certificate of ada expires in 1d 0h 0m 0s'
              action: 'Renew it. `relevo cluster` and the log of the process say how.'
  - name: requests that fail, and a queue that fills
    interval: 1m
    input_series:
      - {
          series: 'relevo_proxy_requests_total{job="relevo",kind="write",outcome="ok"}',
          values: '0+98x20',
        }
      - {
          series: 'relevo_proxy_requests_total{job="relevo",kind="write",outcome="unknown"}',
          values: '0+2x20',
        }
      - {
          series: 'relevo_proxy_requests_total{job="well",kind="write",outcome="ok"}',
          values: '0+999x20',
        }
      - {
          series: 'relevo_proxy_requests_total{job="well",kind="write",outcome="not-done"}',
          values: '0+1x20',
        }
      - {
          series: 'relevo_proxy_requests_total{job="well",kind="write",outcome="refused"}',
          values: '0+500x20',
        }
      - {
          series: 'relevo_proxy_queue_requests{job="relevo",proxy="p1"}',
          values: '0 10001 10001 0',
        }
    alert_rule_test:
      - eval_time: 15m
        alertname: RelevoRequestsFail
        exp_alerts:
          - exp_labels: { severity: warn, job: relevo }
            exp_annotations:
              summary: '2% of the requests failed or have an unknown outcome'
              action: 'Check the log of the proxy for the reasons, and whether the cluster had a leader.'
      - eval_time: 90s
        alertname: RelevoQueueFills
        exp_alerts:
          - exp_labels: { severity: warn, job: relevo, proxy: p1 }
            exp_annotations:
              summary: '10001 requests wait at p1 for a node'
              action: 'Run `relevo cluster`. There is no leader, or the nodes are too slow for the load.'
  - name: the archiver has stopped, and then its proxy has restarted
    interval: 1m
    input_series:
      - { series: 'relevo_archive_timestamp_seconds{job="relevo"}', values: '0 60 60 0x20' }
      - { series: 'relevo_archive_timestamp_seconds{job="well"}', values: '0+60x23' }
      - { series: 'relevo_archive_timestamp_seconds{job="none"}', values: '0x23' }
    alert_rule_test:
      - { eval_time: 15m, alertname: RelevoArchiveOld, exp_alerts: [] }
      - eval_time: 20m
        alertname: RelevoArchiveOld
        exp_alerts:
          - exp_labels: { severity: warn, job: relevo }
            exp_annotations:
              summary: 'The archive has not been up to date for 19m 0s'
              action: 'Check that `relevo archive run` is running, and read its log. Newer writes have no backup.'
  - name: the archive gets a gap
    interval: 1m
    input_series:
      - { series: 'relevo_archive_gap{job="relevo"}', values: '0 0 1' }
    alert_rule_test:
      - { eval_time: 1m, alertname: RelevoArchiveGap, exp_alerts: [] }
      - eval_time: 2m
        alertname: RelevoArchiveGap
        exp_alerts:
          - exp_labels: { severity: warn, job: relevo }
            exp_annotations:
              summary: 'The archive lacks some revisions'
              action: 'Run `relevo archive verify` to see which revisions are missing. The warning ends when the gap is older than RELEVO_ARCHIVE_DAYS.'
