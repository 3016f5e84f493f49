# convert takes neither the target's type from metadata.type, nor the interval from this pollingInterval.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: worker}
spec:
  scaleTargetRef: {name: worker}
  minReplicaCount: 1
  pollingInterval: 300
  triggers:
  - type: prometheus
    metadata: {serverAddress: "http://prometheus:9090", query: sum(active_sessions), threshold: "10", type: Value}
