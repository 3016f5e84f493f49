apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: metric-autoscaler
  namespace: metric-autoscaler
  # By default, kube-prometheus-stack selects on the label `release`: add yours here.
  labels: {app.kubernetes.io/name: metric-autoscaler}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: metric-autoscaler}
  endpoints:
  - port: metrics
    # Keeps the autoscaler's namespace in the label `namespace`, instead of the operator's.
    honorLabels: true
