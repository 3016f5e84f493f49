# Reads CPU and memory from metrics-server, and the metrics of adapters. Aggregated into the operator's role. With
# config/namespaced, an administrator applies this file and binds it in the namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metric-autoscaler-metrics
  labels:
    metricautoscaler.dev/aggregate-to-operator: "true"
rules:
- apiGroups: [metrics.k8s.io]
  resources: [pods]
  verbs: [list]
# In these two APIs each metric is a resource of its own.
- apiGroups: [custom.metrics.k8s.io]
  resources: ["*"]
  verbs: [get]
- apiGroups: [external.metrics.k8s.io]
  resources: ["*"]
  verbs: [list]
