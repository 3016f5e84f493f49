# What operations on the members of clusters need besides (spec.membership): unbound as they are shipped. Bind the first in
# each namespace with such autoscalers, as docs/guide/stateful.md shows; the message of a condition with reason Forbidden has
# the binding that is missing.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metric-autoscaler-membership
rules:
# The finalizer, held while a member is made to leave or to be forgotten.
- apiGroups: [metricautoscaler.dev]
  resources: [metricautoscalers]
  verbs: [patch]
# A pod is asked for by name before anything is sent to it.
- apiGroups: [""]
  resources: [pods]
  verbs: [get]
# Claims of earlier members: whoever starts on one does not join.
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [get]
# Whether the namespace is going, while an autoscaler in it is being deleted.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get]
# Whether one pod fewer is allowed.
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [list]
---
# What no binding in a namespace can give.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metric-autoscaler-membership-cluster
rules:
# A node that does not answer may still run a member that is to be forgotten. Without it nobody is forgotten who was not drained.
- apiGroups: [""]
  resources: [nodes]
  verbs: [list]
# A namespace that is deleted loses its RoleBindings first, and would wait for the finalizer for ever.
- apiGroups: [metricautoscaler.dev]
  resources: [metricautoscalers]
  verbs: [patch]
