# Lets the operator show the values of readings, forecasts and queues at /metrics, which the dashboard needs. The
# operator's pods mount this ConfigMap, and follow it without a restart.
apiVersion: v1
kind: ConfigMap
metadata:
  name: metric-autoscaler-export-values
  namespace: metric-autoscaler
  labels: {app.kubernetes.io/name: metric-autoscaler}
data:
  enabled: "true"
