# Scenes for `promtool test rules`: one file of rules watches several clusters.
rule_files: [alerts.yml]
tests:
  - name: a healthy cluster hides no other
    interval: 1m
    input_series:
      - {series: 'streamd_shard_has_leader{job="j",shard="0"}', values: 1x9}
      - {series: 'streamd_shard_has_leader{job="j",shard="0",instance="cut-off"}', values: 0x9}
      - {series: 'streamd_shard_has_leader{job="j",shard="0",namespace="a"}', values: 0x9}
      - {series: 'streamd_shard_has_leader{job="j",shard="0",streamd_cluster="b"}', values: 0x9}
      - {series: 'streamd_shard_has_leader{job="j",shard="0",app_kubernetes_io_instance="c"}', values: 0x9}
    alert_rule_test:
      - eval_time: 2m
        alertname: StreamdNoQuorum
        exp_alerts:
          - exp_labels: {severity: critical, job: j, shard: 0, namespace: a}
            exp_annotations: &leader {summary: Shard 1 has no leader that can write}
          - exp_labels: {severity: critical, job: j, shard: 0, streamd_cluster: b}
            exp_annotations: *leader
          - exp_labels: {severity: critical, job: j, shard: 0, app_kubernetes_io_instance: c}
            exp_annotations: *leader

  - name: one cluster vanishes, and another only replaces a pod
    interval: 1m
    input_series:
      - {series: 'streamd_ready{job="j",streamd_cluster="orders"}', values: 1 1 stale}
      - {series: 'streamd_ready{job="j",streamd_cluster="mail",instance="old"}', values: 1 1 stale}
      - {series: 'streamd_ready{job="j",streamd_cluster="mail",instance="new"}', values: _x3 1x9}
    alert_rule_test:
      - {eval_time: 4m, alertname: StreamdAbsent}
      - eval_time: 6m
        alertname: StreamdAbsent
        exp_alerts:
          - exp_labels: {severity: critical, job: j, streamd_cluster: orders}
            exp_annotations: {summary: No server of orders reports to Prometheus}

  - name: no server has ever reported
    interval: 1m
    alert_rule_test:
      - eval_time: 4m
        alertname: StreamdAbsent
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: No server reports to Prometheus}

  - name: a has only totals, and b names its groups
    interval: 1m
    input_series:
      - {series: 'streamd_streams_stalled_groups{job="j",instance="a"}', values: 1x70}
      - {series: 'streamd_streams_lag_max_entries{job="j",instance="a"}', values: 2000+10x70}
      - {series: 'streamd_streams_paused_groups{job="j",instance="a"}', values: 1x70}
      - {series: 'streamd_streams_paused_groups{job="j",instance="b"}', values: 1x70}
      - {series: 'streamd_group_paused{job="j",instance="b",stream="s",group="g"}', values: 1x70}
    alert_rule_test:
      - eval_time: 61m
        alertname: StreamdGroupPaused
        exp_alerts:
          - exp_labels: {severity: warning, job: j, instance: a}
            exp_annotations: {summary: A group on a has been paused for an hour}
          - exp_labels: {severity: warning, job: j, instance: b, stream: s, group: g}
            exp_annotations: {summary: Group g of s has been paused for an hour}
    promql_expr_test:
      - eval_time: 11m
        expr: count by (alertname) (ALERTS{alertstate="firing",instance="a"})
        exp_samples:
          - {labels: '{alertname="StreamdQueueStalled"}', value: 1}
          - {labels: '{alertname="StreamdLagGrows"}', value: 1}
