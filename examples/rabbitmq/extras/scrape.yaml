# For the Prometheus Operator. The same for a Prometheus without it: scrape-config.yaml.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: rabbitmq
  labels:
    app.kubernetes.io/name: rabbitmq
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: rabbitmq
      # The Service for clients has the same pods behind it.
      app.kubernetes.io/component: members
  endpoints:
  - port: metrics
    path: /metrics
    interval: 15s
