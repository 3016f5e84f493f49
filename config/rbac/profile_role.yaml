# Reads the cluster-scoped MembershipProfiles, and reports in their status whether they are valid. Aggregated into the
# operator's role.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metric-autoscaler-profiles
  labels:
    metricautoscaler.dev/aggregate-to-operator: "true"
rules:
- apiGroups: [metricautoscaler.dev]
  resources: [membershipprofiles]
  verbs: [list, watch]
- apiGroups: [metricautoscaler.dev]
  resources: [membershipprofiles/status]
  verbs: [patch]
