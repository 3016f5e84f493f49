# An admin of a namespace lacks these rights, and so cannot grant them: docs/guide/tenants.md, "One namespace only".
$patch: delete
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metric-autoscaler-metrics
