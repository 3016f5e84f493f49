# The operator's aggregated role. To scale other kinds, add a ClusterRole with the label below. A condition with the
# reason Forbidden shows the missing role.
#
# `rules` is omitted, because the control plane fills it in, and every `kubectl apply` of an empty list would briefly
# remove all rules.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metric-autoscaler
  annotations:
    # The control plane can recreate a deleted role while its parts are deleted, and Helm refuses to install over that
    # copy. Without its binding, the kept role grants nothing.
    helm.sh/resource-policy: keep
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
# To report the result of an evaluation, and to store the history.
- apiGroups: [metricautoscaler.dev]
  resources: [metricautoscalers/status]
  verbs: [patch]
# Targets, and the owners of pods.
- apiGroups: [apps]
  resources: [deployments, replicasets, statefulsets]
  verbs: [get, list, watch]
# The only write to a workload: its scale subresource, never the object itself.
- apiGroups: [apps]
  resources: [deployments/scale, replicasets/scale, statefulsets/scale]
  verbs: [patch]
# The pods of a target, for per-pod metrics and to explain why replicas are not Ready.
- apiGroups: [""]
  resources: [pods]
  verbs: [list, watch]
# To detect conflicting autoscalers.
- apiGroups: [autoscaling]
  resources: [horizontalpodautoscalers]
  verbs: [list, watch]
- apiGroups: [keda.sh]
  resources: [scaledobjects]
  verbs: [list, watch]
# To record events, and to read why a target gets no pods.
- apiGroups: [""]
  resources: [events]
  verbs: [create, list]
