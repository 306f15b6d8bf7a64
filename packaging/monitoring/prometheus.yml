# For Prometheus: what to ask, and when to raise an alarm. Of a configuration that you have already, add the job and the file of rules.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files:
  - alerts.yml
scrape_configs:
  - job_name: streamd
    # basic_auth: {username: monitor, password: secret}
    static_configs:
      - targets: [127.0.0.1:9121]
        # With several clusters, give each its own list of targets and its own name.
        # labels: {streamd_cluster: orders}
