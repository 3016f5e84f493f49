# For the Prometheus Operator. The same for a Prometheus without it: scrape-config.yaml.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: vernemq
  labels:
    app.kubernetes.io/name: vernemq
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: vernemq
  endpoints:
  - port: metrics
    path: /metrics
    interval: 15s
