# For people, not for the operator: Kubernetes adds these rules to its own roles: view (which is part of edit) and edit
# (which is part of admin). Whoever may write a MetricAutoscaler may scale its target; config/strict has a policy that asks
# for that right too. A MembershipProfile is the admin's: it says what is sent to members of every namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metric-autoscaler-view
  labels:
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
- apiGroups: [metricautoscaler.dev]
  resources: [metricautoscalers, membershipprofiles]
  verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metric-autoscaler-edit
  labels:
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
rules:
- apiGroups: [metricautoscaler.dev]
  resources: [metricautoscalers]
  verbs: [create, update, patch, delete, deletecollection]
---
# Unbound as it is shipped. RBAC lets nobody give rights that they lack: what the operator of config/namespaced needs, and an
# admin of a namespace has not. Bound there to whoever installs it (docs/guide/tenants.md, "One namespace only").
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metric-autoscaler-installer
rules:
- apiGroups: [metricautoscaler.dev]
  resources: [metricautoscalers/status]
  verbs: [patch]
- apiGroups: [keda.sh]
  resources: [scaledobjects]
  verbs: [list, watch]
