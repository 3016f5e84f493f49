# A node drain leaves one replica running, which can take over the Lease.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: metric-autoscaler
  namespace: metric-autoscaler
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app.kubernetes.io/name: metric-autoscaler}
