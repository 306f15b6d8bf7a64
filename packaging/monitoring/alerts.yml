# Alerts for streamd. `critical` needs somebody at once, `warning` within the day. docs/reference/alerts.md says what to do about each.
#
# Servers belong to one cluster if they agree in the labels job, namespace, streamd_cluster and
# app_kubernetes_io_instance, of which any may be missing. Each selector begins with the label job:
# the Helm chart inserts the labels of its release there.
groups:
  - name: streamd
    rules:
      - alert: StreamdDown
        expr: up{job="streamd"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
      - alert: StreamdAbsent
        expr: >-
          group by (job, namespace, streamd_cluster, app_kubernetes_io_instance) (max_over_time(streamd_ready{job!=""}[1h]))
          unless group by (job, namespace, streamd_cluster, app_kubernetes_io_instance) (streamd_ready{job!=""})
          or on () absent(streamd_ready{job!=""})
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "No server{{ with $labels.streamd_cluster }} of {{ . }}{{ end }} reports to Prometheus"
      - alert: StreamdNotReady
        expr: streamd_ready{job!=""} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not ready to be used: /readyz says why"
      - alert: StreamdFinding
        expr: streamd_findings{job!=""} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The check {{ $labels.check }} fails on {{ $labels.instance }}: streamd status says what to do"
      - alert: StreamdSourceAway
        expr: streamd_source_up{job!=""} == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} gets no changes from the server that it follows: streamd status says why"
      - alert: StreamdWritesRefused
        expr: streamd_log_writable{job!=""} == 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes: its disk is full, or has failed"
      - alert: StreamdDiskNearlyFull
        expr: streamd_disk_free_bytes{job!=""} / streamd_disk_size_bytes{job!=""} < 0.1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left"
      - alert: StreamdDiskFilling
        expr: streamd_disk_free_bytes{job!=""} / streamd_disk_size_bytes{job!=""} < 0.2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left"
      - alert: StreamdDiskReserveReached
        expr: streamd_disk_reserve_reached{job!=""} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses additions: less than stream-disk-reserve is free"
      - alert: StreamdBundlesDamaged
        expr: streamd_disk_damaged{job!=""} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot read {{ $value }} files with old entries"
      - alert: StreamdBundlesHealed
        expr: increase(streamd_disk_healed_total{job!=""}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} had to replace damaged files: its disk may be failing"
      - alert: StreamdBundlesUnwritten
        expr: increase(streamd_disk_write_errors_total{job!=""}[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} fails to move old entries to disk"
      - alert: StreamdDiskStalls
        expr: increase(streamd_disk_stalls_total{job!=""}[10m]) > 100
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lets all clients wait while it reads old entries"
      - alert: StreamdBackupBehind
        expr: streamd_backup_behind_seconds{job!=""} > 300
        labels: {severity: critical}
        annotations:
          summary: "The newest backup of {{ $labels.instance }} is {{ $value | humanizeDuration }} old"
      - alert: StreamdBackupFailing
        expr: streamd_backup_failing{job!=""} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot upload to its backup-target: see INFO backup"
      - alert: StreamdBackupGap
        expr: increase(streamd_backup_gaps_total{job!=""}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The backup of {{ $labels.instance }} has a gap: see streamd backup list"
      - alert: StreamdMemoryNearlyFull
        expr: streamd_memory_used_bytes{job!=""} / streamd_memory_max_bytes{job!=""} > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of maxmemory in use: then writes are refused"
      - alert: StreamdClientsNearlyFull
        expr: streamd_clients{job!=""} / streamd_clients_max{job!=""} > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of the clients that it takes"
      - alert: StreamdSnapshotFailed
        expr: streamd_snapshot_ok{job!=""} == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write snapshots: its log grows"

      - alert: StreamdQueueStalled
        expr: streamd_streams_stalled_groups{job!=""} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Messages wait for a worker in {{ $value }} groups on {{ $labels.instance }}: streamd queues names them"
      - alert: StreamdQueueWithoutGroup
        expr: streamd_streams_without_group{job!=""} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "No worker has started for the jobs of {{ $value }} streams on {{ $labels.instance }}: streamd queues names them"
      - alert: StreamdQueueLate
        expr: streamd_streams_late_groups{job!=""} > 0
        for: 2h # the attempts of RETRY yes take about an hour
        labels: {severity: warning}
        annotations:
          summary: "Old messages are not finished in {{ $value }} groups on {{ $labels.instance }}: streamd queues names them"
      - alert: StreamdLagGrows
        expr: >-
          min_over_time(streamd_group_lag_entries{job!=""}[15m]) > 1000
          and deriv(streamd_group_lag_entries{job!=""}[15m]) > 0
          or on (job, instance) min_over_time(streamd_streams_lag_max_entries{job!=""}[15m]) > 1000
          and deriv(streamd_streams_lag_max_entries{job!=""}[15m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ if $labels.group }}Group {{ $labels.group }} of {{ $labels.stream }}{{ else }}A group on {{ $labels.instance }}{{ end }} is {{ $value | humanize }} entries behind or more, and falls back further"
      - alert: StreamdEntryStuck
        expr: time() - streamd_group_oldest_delivery_timestamp_seconds{job!=""} > 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A consumer of group {{ $labels.group }} of {{ $labels.stream }} has held an entry for {{ $value | humanizeDuration }}"
      - alert: StreamdJobRunsLong
        expr: streamd_group_longest_running_seconds{job!=""} > 3600
        labels: {severity: warning}
        annotations:
          summary: "A job of group {{ $labels.group }} of {{ $labels.stream }} has run for {{ $value | humanizeDuration }}: its handler may hang"
      - alert: StreamdDeliveriesFail
        expr: streamd_streams_failing_groups{job!=""} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Over 90 % of the deliveries fail in {{ $value }} groups on {{ $labels.instance }}: streamd queues shows their retries"
      - alert: StreamdKeyStuck
        expr: >-
          time() - streamd_group_oldest_unread_timestamp_seconds{job!=""} > 3600
          and changes(streamd_group_oldest_unread_timestamp_seconds{job!=""}[30m]) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A key of group {{ $labels.group }} of {{ $labels.stream }} does not move, and has waited for {{ $value | humanizeDuration }}"
      - alert: StreamdGroupPaused
        expr: streamd_group_paused{job!=""} > 0 or on (job, instance) streamd_streams_paused_groups{job!=""} > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ if $labels.group }}Group {{ $labels.group }} of {{ $labels.stream }}{{ else }}A group on {{ $labels.instance }}{{ end }} has been paused for an hour"
      - alert: StreamdScheduleMissed
        expr: >-
          increase(streamd_stream_missed_runs_total{job!=""}[10m]) > 0
          or on (job, instance) increase(streamd_missed_runs_total{job!=""}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "A schedule {{ if $labels.stream }}of {{ $labels.stream }}{{ else }}on {{ $labels.instance }}{{ end }} has left out runs"
      - alert: StreamdResultsLost
        expr: >-
          increase(streamd_stream_lost_results_total{job!=""}[10m]) > 0
          or on (job, instance) increase(streamd_lost_results_total{job!=""}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Results of a total {{ if $labels.stream }}of {{ $labels.stream }}{{ else }}on {{ $labels.instance }}{{ end }} are lost"
      - alert: StreamdDeletedEarly
        expr: increase(streamd_entries_deleted_early_total{job!=""}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has deleted finished entries before KEEP was over: streamd queues names the streams"
      - alert: StreamdTrimmedUnread
        expr: increase(streamd_entries_trimmed_unread_total{job!=""}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "A limit such as MAXLEN has removed unread jobs on {{ $labels.instance }}: its log names the stream"
      - alert: StreamdDeadLetters
        expr: increase(streamd_dead_letters_total{job!=""}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has put entries aside that always failed"
      - alert: StreamdDeadLettersWaiting
        expr: streamd_dead_letters_waiting{job!=""} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} entries that always fail, and cannot become dead letters: streamd status says why"
      - alert: StreamdKeyOnHold
        expr: streamd_keys_on_hold{job!=""} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} holds back the timed work of {{ $value }} keys after a panic"

      - alert: StreamdNoQuorum
        expr: >-
          max by (job, namespace, streamd_cluster, app_kubernetes_io_instance, shard)
          (streamd_shard_has_leader{job!=""}) == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "Shard {{ printf `vector(%s + 1)` $labels.shard | query | first | value }} has no leader that can write"
      - alert: StreamdNodeAway
        expr: >-
          max by (job, namespace, streamd_cluster, app_kubernetes_io_instance)
          (streamd_cluster_nodes{job!="",health!="online"}) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} nodes of the cluster are silent: another one may be too many"
      - alert: StreamdReplicaBehind
        expr: streamd_replica_lag_seconds{job!=""} > 10
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The copy of shard {{ printf `vector(%s + 1)` $labels.shard | query | first | value }} on {{ $labels.node }} is {{ $value | humanizeDuration }} behind"
      - alert: StreamdManyElections
        expr: >-
          sum by (job, namespace, streamd_cluster, app_kubernetes_io_instance, shard)
          (increase(streamd_shard_failovers_total{job!=""}[1h])) > 5
        labels: {severity: warning}
        annotations:
          summary: "Shard {{ printf `vector(%s + 1)` $labels.shard | query | first | value }} has lost its leader {{ $value | humanize }} times in an hour"
