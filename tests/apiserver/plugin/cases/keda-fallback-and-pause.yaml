# convert disables scaling down. It needs no field for currentReplicas, because holding is the default.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: worker
  annotations: {autoscaling.keda.sh/paused-scale-in: "true"}
  labels: {scaledobject.keda.sh/name: worker, app.kubernetes.io/managed-by: Helm}
spec:
  scaleTargetRef: {name: worker}
  minReplicaCount: 1
  maxReplicaCount: 30
  fallback: {failureThreshold: 3, replicas: 20, behavior: currentReplicas}
  triggers:
  - type: prometheus
    metadata: {serverAddress: "http://prometheus:9090", query: sum(jobs_waiting), threshold: "10"}
