# For the Prometheus Operator. The same for a Prometheus without it: scrape-config.yaml.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: metrics-app
  labels:
    k8s-app: metrics-app
spec:
  selector:
    matchLabels:
      run: metrics-app
  endpoints:
  - port: http-metrics
    path: /metrics
    scheme: http
    interval: 30s
