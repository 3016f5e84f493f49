# Not a Kubernetes object: a file for scrape_config_files of prometheus.yml, or a job to copy from.
# The same for the Prometheus Operator: scrape.yaml.
scrape_configs:
- job_name: llm
  scrape_interval: 15s
  kubernetes_sd_configs:
  - role: endpointslice
  relabel_configs:
  - source_labels: [__meta_kubernetes_service_label_run, __meta_kubernetes_endpointslice_port_name]
    regex: llm;http
    action: keep
  - source_labels: [__meta_kubernetes_namespace]
    target_label: namespace
  - source_labels: [__meta_kubernetes_pod_name]
    target_label: pod
