# For the Prometheus Operator. The same for a Prometheus without it: scrape-config.yaml.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: queue
  labels:
    k8s-app: queue
spec:
  selector:
    matchLabels:
      run: queue
  endpoints:
  - port: http-metrics
    path: /metrics
    scheme: http
    interval: 15s
