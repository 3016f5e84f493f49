# Nodes are cluster-scoped.
$patch: delete
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metric-autoscaler-membership-cluster
