# For the Prometheus Operator. The same for a Prometheus without it: scrape-config.yaml.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: long-jobs
  labels:
    k8s-app: long-jobs
spec:
  selector:
    matchLabels:
      run: long-jobs
  endpoints:
  - port: http
    path: /metrics
    scheme: http
    interval: 15s
