# Not a Kubernetes object: a file for scrape_config_files of prometheus.yml, or a job to copy from.
# The same for the Prometheus Operator: scrape.yaml.
scrape_configs:
- job_name: rabbitmq
  scrape_interval: 15s
  kubernetes_sd_configs:
  - role: pod
  relabel_configs:
  # RabbitMQ exports its own metrics, on port 15692 of each pod.
  - source_labels: [__meta_kubernetes_pod_label_app_kubernetes_io_name, __meta_kubernetes_pod_container_port_name]
    regex: rabbitmq;metrics
    action: keep
  - source_labels: [__meta_kubernetes_pod_phase]
    regex: Failed|Succeeded
    action: drop
  - source_labels: [__meta_kubernetes_namespace]
    target_label: namespace
  - source_labels: [__meta_kubernetes_pod_name]
    target_label: pod
