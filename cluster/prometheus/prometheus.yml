# What Prometheus reads and when. docker-compose.yml mounts it; the nodes' names and port are those of the containers.
global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files: [rules.yml]

scrape_configs:
  - job_name: redoubt
    scheme: https
    tls_config: { ca_file: /etc/redoubt/ca.crt }
    authorization: { credentials_file: /etc/redoubt/prometheus.token }
    static_configs:
      - targets: ["node-1:8443", "node-2:8443", "node-3:8443"]
    relabel_configs:
      # Dashboards and alerts name nodes by their numbers.
      - source_labels: [__address__]
        regex: node-(\d+):.*
        target_label: node

  - job_name: prometheus
    static_configs:
      - targets: ["localhost:9090"]
