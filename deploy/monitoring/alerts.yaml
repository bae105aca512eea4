# Alert rules for Prometheus. They expect all members and observers of one cluster in a job whose name contains "synod".
# docs/operate/monitoring.md says how to use them.
groups:
  - name: synod
    rules:
      - alert: SynodFailing
        expr: max by (job) (synod_health_findings{job=~".*synod.*", severity="failure"}) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Not everything is served.
          description: Run `synod health`. Each finding says what to do.
      - alert: SynodDegraded
        expr: max by (job) (synod_health_findings{job=~".*synod.*", severity="degraded"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: A copy or a vote is missing.
          description: Run `synod health`. Each finding says what to do.
      - alert: SynodNeedsAttention
        expr: max by (job) (synod_health_findings{job=~".*synod.*", severity="warning"}) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: A certificate, a disk, a quota, a flag or a backup needs attention.
          description: Run `synod health`. Each finding says what to do.
      - alert: SynodMemberDown
        expr: up{job=~".*synod.*"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          description: Start it, or repair the network.
      - alert: SynodAllMembersDown
        expr: absent(up{job=~".*synod.*"} == 1 unless on (job, instance) synod_observer_level)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No member answers.
          description: Start the members, or repair the network.
      - alert: SynodNoLeader
        expr: etcd_server_has_leader{job=~".*synod.*"} == 0 unless on (job, instance) synod_observer_level
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has no leader."
          description: The cluster has no majority, or this member is cut off. Run `synod health`. Each finding says what to do.
      - alert: SynodObserversCutOff
        expr: count by (job) (etcd_server_has_leader{job=~".*synod.*"} == 0 and on (job, instance) synod_observer_level)
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Observers that serve only stale reads: {{ $value }}."
          description: Run `synod observer list` at a member, and repair their network.
      - alert: SynodGroupDown
        expr: synod_group_is_down{job=~".*synod.*"} == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has taken the group {{ $labels.group }} down."
          description: Run `synod health`. Each finding says what to do.
      - alert: SynodDiskFillsUp
        expr: predict_linear(synod_disk_free_bytes{job=~".*synod.*"}[1h], 4 * 3600) < synod_disk_floor_bytes{job=~".*synod.*"}
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.directory }} at {{ $labels.instance }} will reach its floor within four hours."
          description: Delete data, or enlarge the disk.
      - alert: SynodDiskIsSlow
        expr: avg_over_time(synod_disk_is_slow{job=~".*synod.*"}[10m]) > 0.5
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has a much slower disk than the others, and is not ready."
          description: Take other work off the disk, or replace it.
      - alert: SynodRepaired
        expr: increase(synod_repairs_total{job=~".*synod.*"}[1h]) > 0 or (synod_repairs_total{job=~".*synod.*"} > 0 unless synod_repairs_total{job=~".*synod.*"} offset 1h)
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has repaired damaged files."
          description: Check its disk, and delete the old files that its log names.
      - alert: SynodBlobsDamaged
        expr: increase(synod_files_damaged_blobs_total{job=~".*synod.*"}[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has found damaged copies of files."
          description: It fetches them again. Check its disk.
      - alert: SynodTrashGivesWay
        expr: increase(synod_files_trash_given_up_bytes_total{job=~".*synod.*"}[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has given up the trash of files early, to make room."
          description: Its log names the bucket. Shorten that bucket's trash, or add space.
      - alert: SynodBucketEventsWait
        expr: max by (job) (synod_files_events_oldest_seconds{job=~".*synod.*"}) > 300
        labels: { severity: warning }
        annotations:
          summary: "Events of buckets do not reach their queue or topic."
          description: Create the queue or topic again, or make room in it. Run `synod health`.
      - alert: SynodQueueMessagesExpireSoon
        expr: max by (job, queue) (synod_queue_retention_used_ratio{job=~".*synod.*"}) > 0.75
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The queue {{ $labels.queue }} will soon delete a message that no worker has finished.
          description: Start its workers, or resume it. To gain time, raise its MessageRetentionPeriod. Run `synod health`.
      - alert: SynodLeaderChangesOften
        expr: increase(etcd_server_leader_changes_seen_total{job=~".*synod.*"}[1h]) > 3
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} sees many elections."
          description: Run `synod health`, and look for `hands leadership over` in the logs. Look for a slow disk, a slow network, or too little processor time.
      - alert: SynodPostgresChangesOften
        expr: max by (job) (increase(synod_postgres_takeovers_total{job=~".*synod.*"}[1h])) > 3
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The primary of PostgreSQL changes often.
          description: Read the members' logs.
      - alert: SynodPostgresNearsWraparound
        expr: max by (job) (synod_postgres_transaction_id_age{job=~".*synod.*"}) > 1500000000
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: PostgreSQL has old transaction ids, and will refuse writes when their age reaches 2.1 billion.
          description: Run `synod health`. It names the database, and what holds its vacuum back.
      - alert: SynodSlowDisk
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*synod.*"}[5m])) > 0.025
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The disk of {{ $labels.instance }} syncs slowly.
          description: Writes and elections wait for it. Take other work off the disk, or use a faster one.
      - alert: SynodProcessStalls
        expr: nodejs_eventloop_lag_p99_seconds{job=~".*synod.*", worker=""} > 0.1 or increase(etcd_server_heartbeat_send_failures_total{job=~".*synod.*"}[5m]) > 10
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} stalls."
          description: It has too little processor time, or gives very large answers.
      - alert: SynodAppliesSlowly
        expr: etcd_server_proposals_committed_total{job=~".*synod.*"} - etcd_server_proposals_applied_total{job=~".*synod.*"} > 1000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} applies entries too slowly."
          description: See the slow requests in its log.
      - alert: SynodWritesWait
        expr: etcd_server_proposals_pending{job=~".*synod.*"} > 100
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Writes reach {{ $labels.instance }} faster than they are committed.
          description: Check the disks and the network, or reduce the load.
      - alert: SynodRefusesClients
        expr: sum by (job, instance) (rate(synod_admission_refusals_total{job=~".*synod.*"}[2m])) > 0 or sum by (job, instance) (rate(synod_refused_connections_total{job=~".*synod.*"}[2m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses requests or connections."
          description: Run `synod top`. It shows who loads the cluster.
      - alert: SynodRequestsFail
        expr: rate(etcd_server_proposals_failed_total{job=~".*synod.*"}[5m]) > 0 or rate(grpc_server_handled_total{job=~".*synod.*", grpc_code="Unavailable"}[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Requests at {{ $labels.instance }} time out, or find no leader.
          description: Run `synod health`. Each finding says what to do.
      - alert: SynodReadsWait
        expr: rate(etcd_server_slow_read_indexes_total{job=~".*synod.*"}[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Linearizable reads wait at {{ $labels.instance }}.
          description: Look for elections and lost packets.
      - alert: SynodSlowCalls
        expr: histogram_quantile(0.99, sum by (job, le, grpc_method) (rate(grpc_server_handling_seconds_bucket{job=~".*synod.*", grpc_type="unary"}[5m]))) > 0.15
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Calls of {{ $labels.grpc_method }} are slow.
          description: See the slow requests in the logs. This rule needs ETCD_METRICS=extensive.
      - alert: SynodSlowWatchers
        expr: etcd_debugging_mvcc_slow_watcher_total{job=~".*synod.*"} > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Clients of {{ $labels.instance }} do not read their watches.
          description: Find the clients that are stalled.
      - alert: SynodAgentsFailed
        expr: max by (job) (consul_members_clients_failed{job=~".*synod.*"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Some application hosts have no live agent.
          description: See "consul members". Start their agents, or run "consul force-leave NAME".
      - alert: SynodTooManyFiles
        expr: process_open_fds{job=~".*synod.*"} / process_max_fds{job=~".*synod.*"} > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} will soon refuse connections."
          description: Raise its limit of open files.
