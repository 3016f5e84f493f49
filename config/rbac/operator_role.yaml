# What the operator may do. Rights to further kinds of target are added by ClusterRoles of yours that carry the label
# below; the message of a condition with reason Forbidden shows the one that is missing.
#
# No `rules` here: the control plane fills them in, and every `kubectl apply` of an empty list would take them all away
# for a moment.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metric-autoscaler
aggregationRule:
  clusterRoleSelectors:
  - matchLabels:
      metricautoscaler.dev/aggregate-to-operator: "true"
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metric-autoscaler-base
  labels:
    metricautoscaler.dev/aggregate-to-operator: "true"
rules:
- apiGroups: [metricautoscaler.dev]
  resources: [metricautoscalers]
  verbs: [get, list, watch]
# The only write on our own kind.
- apiGroups: [metricautoscaler.dev]
  resources: [metricautoscalers/status]
  verbs: [patch]
# Targets, and the owners of pods.
- apiGroups: [apps]
  resources: [deployments, replicasets, statefulsets]
  verbs: [get, list, watch]
# The only write on a workload: its size, never the object itself.
- apiGroups: [apps]
  resources: [deployments/scale, replicasets/scale, statefulsets/scale]
  verbs: [patch]
# The pods of a target, while a metric is about each of them, or while fewer are Ready than are wanted.
- apiGroups: [""]
  resources: [pods]
  verbs: [list, watch]
# Who else scales the same workloads.
- apiGroups: [autoscaling]
  resources: [horizontalpodautoscalers]
  verbs: [list, watch]
- apiGroups: [keda.sh]
  resources: [scaledobjects]
  verbs: [list, watch]
# To tell what happened, and to read why a target gets no pods.
- apiGroups: [""]
  resources: [events]
  verbs: [create, list]
