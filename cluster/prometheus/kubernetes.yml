# For a Prometheus inside Kubernetes that may list and watch the pods of the namespace.
# docs/operate/kubernetes.md explains it.
global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files: [rules.yml]

scrape_configs:
  - job_name: redoubt
    kubernetes_sd_configs:
      - role: pod
        namespaces: { names: [redoubt] }
        selectors: [{ role: pod, label: app.kubernetes.io/name=redoubt }]
    relabel_configs:
      - { source_labels: [__meta_kubernetes_pod_container_port_name], regex: health, action: keep }
      # The IP address changes with each restart.
      - { source_labels: [__meta_kubernetes_pod_name], target_label: instance }
      # Dashboards and alerts name nodes by their numbers, and relabelling can't add one.
      - { source_labels: [instance], regex: redoubt-0, target_label: node, replacement: "1" }
      - { source_labels: [instance], regex: redoubt-1, target_label: node, replacement: "2" }
      - { source_labels: [instance], regex: redoubt-2, target_label: node, replacement: "3" }
      - { source_labels: [instance], regex: redoubt-3, target_label: node, replacement: "4" }
      - { source_labels: [instance], regex: redoubt-4, target_label: node, replacement: "5" }
      - { source_labels: [instance], regex: redoubt-5, target_label: node, replacement: "6" }
      - { source_labels: [instance], regex: redoubt-6, target_label: node, replacement: "7" }
