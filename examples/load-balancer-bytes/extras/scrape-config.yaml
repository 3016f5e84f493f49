# Not a Kubernetes object: a file for scrape_config_files of prometheus.yml, or a job to copy from.
# The same for the Prometheus Operator: scrape.yaml.
scrape_configs:
- job_name: elb_metric
  # Cloud Eye updates its metrics once a minute, and the exporter is slow.
  scrape_interval: 60s
  scrape_timeout: 60s
  params:
    services: [SYS.ELB]
  kubernetes_sd_configs:
  - role: endpointslice
  relabel_configs:
  - action: keep
    regex: "8087"
    source_labels: [__meta_kubernetes_service_annotation_prometheus_io_port]
  - action: replace
    regex: ([^:]+)(?::\d+)?;(\d+)
    replacement: $1:$2
    source_labels: [__address__, __meta_kubernetes_service_annotation_prometheus_io_port]
    target_label: __address__
  - action: labelmap
    regex: __meta_kubernetes_service_label_(.+)
  - action: replace
    source_labels: [__meta_kubernetes_namespace]
    target_label: kubernetes_namespace
  - action: replace
    source_labels: [__meta_kubernetes_service_name]
    target_label: kubernetes_service
