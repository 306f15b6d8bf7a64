# Scenes for `promtool test rules`: the rules of the release orders in the namespace shop.
rule_files: [alerts.yml]
tests:
  - name: its pods have never started, and other releases have their own rules
    interval: 1m
    input_series:
      - {series: 'streamd_ready{job="streamd",namespace="shop",streamd_cluster="mail"}', values: 1x9}
      - {series: 'streamd_ready{job="streamd",namespace="test",streamd_cluster="orders"}', values: 0x9}
    alert_rule_test:
      - {eval_time: 4m, alertname: StreamdNotReady}
      - eval_time: 4m
        alertname: StreamdAbsent
        exp_alerts:
          - exp_labels: {severity: critical, namespace: shop, streamd_cluster: orders}
            exp_annotations: {summary: No server of orders reports to Prometheus}
