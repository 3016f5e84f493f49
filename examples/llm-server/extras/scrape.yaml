# For the Prometheus Operator. The same for a Prometheus without it: scrape-config.yaml.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: llm
  labels:
    k8s-app: llm
spec:
  selector:
    matchLabels:
      run: llm
  endpoints:
  - port: http
    path: /metrics
    scheme: http
    interval: 15s
