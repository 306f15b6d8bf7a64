# Alerts for streamd. `critical` needs somebody at once, `warning` within the day. docs/reference/alerts.md says what to do about each.
groups:
  - name: streamd
    rules:
      - alert: StreamdDown
        expr: up{job="streamd"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
      - alert: StreamdNotReady
        expr: streamd_ready == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not ready to be used: /readyz says why"
      - alert: StreamdFinding
        expr: streamd_findings > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The check {{ $labels.check }} fails on {{ $labels.instance }}: streamd status says what to do"
      - alert: StreamdWritesRefused
        expr: streamd_log_writable == 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes: its disk is full, or has failed"
      - alert: StreamdDiskNearlyFull
        expr: streamd_disk_free_bytes / streamd_disk_size_bytes < 0.1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left"
      - alert: StreamdDiskFilling
        expr: streamd_disk_free_bytes / streamd_disk_size_bytes < 0.2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left"
      - alert: StreamdDiskReserveReached
        expr: streamd_disk_reserve_reached > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses additions: less than stream-disk-reserve is free"
      - alert: StreamdBundlesDamaged
        expr: streamd_disk_damaged > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot read {{ $value }} files with old entries"
      - alert: StreamdBundlesHealed
        expr: increase(streamd_disk_healed_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} had to replace damaged files: its disk may be failing"
      - alert: StreamdBundlesUnwritten
        expr: increase(streamd_disk_write_errors_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} fails to move old entries to disk"
      - alert: StreamdDiskStalls
        expr: increase(streamd_disk_stalls_total[10m]) > 100
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lets all clients wait while it reads old entries"
      - alert: StreamdBackupBehind
        expr: streamd_backup_behind_seconds > 300
        labels: {severity: critical}
        annotations:
          summary: "The newest backup of {{ $labels.instance }} is {{ $value | humanizeDuration }} old"
      - alert: StreamdBackupFailing
        expr: streamd_backup_failing > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot upload to its backup-target: see INFO backup"
      - alert: StreamdBackupGap
        expr: increase(streamd_backup_gaps_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The backup of {{ $labels.instance }} has a gap: see streamd backup list"
      - alert: StreamdMemoryNearlyFull
        expr: streamd_memory_used_bytes / streamd_memory_max_bytes > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of maxmemory in use: then writes are refused"
      - alert: StreamdClientsNearlyFull
        expr: streamd_clients / streamd_clients_max > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of the clients that it takes"
      - alert: StreamdSnapshotFailed
        expr: streamd_snapshot_ok == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write snapshots: its log grows"

      - alert: StreamdQueueStalled
        expr: streamd_streams_stalled_groups > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Messages wait for a worker in {{ $value }} groups on {{ $labels.instance }}: streamd queues names them"
      - alert: StreamdQueueLate
        expr: streamd_streams_late_groups > 0
        for: 2h # the attempts of RETRY yes take about an hour
        labels: {severity: warning}
        annotations:
          summary: "Old messages are not finished in {{ $value }} groups on {{ $labels.instance }}: streamd queues names them"
      - alert: StreamdLagGrows
        expr: min_over_time(streamd_group_lag_entries[15m]) > 1000 and deriv(streamd_group_lag_entries[15m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} of {{ $labels.stream }} is {{ $value | humanize }} entries behind or more, and falls back further"
      - alert: StreamdEntryStuck
        expr: time() - streamd_group_oldest_delivery_timestamp_seconds > 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A consumer of group {{ $labels.group }} of {{ $labels.stream }} has held an entry for {{ $value | humanizeDuration }}"
      - alert: StreamdKeyStuck
        expr: time() - streamd_group_oldest_unread_timestamp_seconds > 3600 and changes(streamd_group_oldest_unread_timestamp_seconds[30m]) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A key of group {{ $labels.group }} of {{ $labels.stream }} does not move, and has waited for {{ $value | humanizeDuration }}"
      - alert: StreamdGroupPaused
        expr: streamd_group_paused > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} of {{ $labels.stream }} has been paused for an hour"
      - alert: StreamdScheduleMissed
        expr: increase(streamd_stream_missed_runs_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "A schedule of {{ $labels.stream }} has left out runs"
      - alert: StreamdResultsLost
        expr: increase(streamd_stream_lost_results_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Results of a total of {{ $labels.stream }} are lost"
      - alert: StreamdDeadLetters
        expr: increase(streamd_dead_letters_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has put entries aside that always failed"
      - alert: StreamdDeadLettersWaiting
        expr: streamd_dead_letters_waiting > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} entries that always fail, and cannot become dead letters: streamd status says why"
      - alert: StreamdKeyOnHold
        expr: streamd_keys_on_hold > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} holds back the timed work of {{ $value }} keys after a panic"

      - alert: StreamdNoQuorum
        expr: max by (job, shard) (streamd_shard_has_leader) == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "Shard {{ printf `vector(%s + 1)` $labels.shard | query | first | value }} has no leader that can write"
      - alert: StreamdNodeAway
        expr: max by (job) (streamd_cluster_nodes{health!="online"}) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} nodes of the cluster are silent: another one may be too many"
      - alert: StreamdReplicaBehind
        expr: streamd_replica_lag_seconds > 10
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The copy of shard {{ printf `vector(%s + 1)` $labels.shard | query | first | value }} on {{ $labels.node }} is {{ $value | humanizeDuration }} behind"
      - alert: StreamdManyElections
        expr: sum by (job, shard) (increase(streamd_shard_failovers_total[1h])) > 5
        labels: {severity: warning}
        annotations:
          summary: "Shard {{ printf `vector(%s + 1)` $labels.shard | query | first | value }} has lost its leader {{ $value | humanize }} times in an hour"
