# For the Prometheus Operator. The same for a Prometheus without it: scrape-config.yaml.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: cloudeye-exporter
  labels:
    app: cloudeye-exporter
spec:
  selector:
    matchLabels:
      app: cloudeye-exporter
  targetLabels: [app, version]
  endpoints:
  - port: cce-service-0
    path: /metrics
    params:
      services: [SYS.ELB]
    # Cloud Eye updates its metrics once a minute, and the exporter is slow.
    interval: 60s
    scrapeTimeout: 60s
    relabelings:
    - sourceLabels: [__meta_kubernetes_namespace]
      targetLabel: kubernetes_namespace
    - sourceLabels: [__meta_kubernetes_service_name]
      targetLabel: kubernetes_service
