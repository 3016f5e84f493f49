# Shipped empty, because the operator acquires a Lease without a holder at once, but waits a whole lease duration for a
# missing one.
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata:
  name: metric-autoscaler
  namespace: metric-autoscaler
