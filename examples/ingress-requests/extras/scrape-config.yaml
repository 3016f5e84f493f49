# Not a Kubernetes object: a file for scrape_config_files of prometheus.yml, or a job to copy from.
# The same for the Prometheus Operator: scrape.yaml.
scrape_configs:
- job_name: ingress-nginx-controller
  scrape_interval: 30s
  kubernetes_sd_configs:
  - role: pod
  relabel_configs:
  - source_labels:
    - __meta_kubernetes_pod_label_app_kubernetes_io_name
    - __meta_kubernetes_pod_label_app_kubernetes_io_component
    - __meta_kubernetes_pod_container_port_name
    regex: ingress-nginx;controller;metrics
    action: keep
  - source_labels: [__meta_kubernetes_pod_phase]
    regex: Failed|Succeeded
    action: drop
  # The controller's namespace. The metrics carry the Ingress's namespace, which Prometheus renames to
  # exported_namespace.
  - source_labels: [__meta_kubernetes_namespace]
    target_label: namespace
  - source_labels: [__meta_kubernetes_pod_name]
    target_label: pod
