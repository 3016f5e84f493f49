# Leader election: one Lease, in the operator's own namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: metric-autoscaler-leader
  namespace: metric-autoscaler
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [metric-autoscaler]
  verbs: [get, list, watch, update]
# Lets the operator recreate a deleted Lease. RBAC cannot restrict `create` to a name.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [create]
