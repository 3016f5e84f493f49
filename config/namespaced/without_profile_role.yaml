# MembershipProfiles are cluster-scoped, so a namespaced operator uses only the built-in profiles.
$patch: delete
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metric-autoscaler-profiles
