# The additional permissions for spec.membership. Neither role is bound by default. Bind the first in each namespace
# that has such autoscalers (docs/guide/install.md). A condition with the reason Forbidden shows a missing binding.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metric-autoscaler-membership
rules:
# To set the finalizer while a member leaves or is forgotten.
- apiGroups: [metricautoscaler.dev]
  resources: [metricautoscalers]
  verbs: [patch]
# To read a pod just before sending it a request.
- apiGroups: [""]
  resources: [pods]
  verbs: [get]
# To delete the claims of a member that has left, because a new member could not join on them. The policy
# config/guard/what_the_operator_deletes.yaml confines that.
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [get, delete]
# To check whether the namespace of a deleted autoscaler is being deleted too.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get]
# To check whether the budgets allow one more disruption.
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [list]
---
# The permissions that a RoleBinding cannot grant.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metric-autoscaler-membership-cluster
rules:
# An unreachable node may still run a member. Without this rule, the operator forgets no member that was not drained.
- apiGroups: [""]
  resources: [nodes]
  verbs: [list]
# A deleted namespace loses its RoleBindings first, and would then wait for the finalizer forever. Only an operator that
# lacks the role of config/guard/what_the_operator_writes.yaml needs this rule.
- apiGroups: [metricautoscaler.dev]
  resources: [metricautoscalers]
  verbs: [patch]
