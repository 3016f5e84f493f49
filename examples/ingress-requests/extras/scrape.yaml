# For the Prometheus Operator. The same for a Prometheus without it: scrape-config.yaml.
#
# The chart of ingress-nginx makes one like it with controller.metrics.enabled and controller.metrics.serviceMonitor.enabled.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: ingress-nginx-controller
  labels:
    app.kubernetes.io/name: ingress-nginx
spec:
  namespaceSelector:
    matchNames: [ingress-nginx]
  selector:
    matchLabels:
      app.kubernetes.io/name: ingress-nginx
      app.kubernetes.io/component: controller
  endpoints:
  - port: metrics
    path: /metrics
    interval: 30s
