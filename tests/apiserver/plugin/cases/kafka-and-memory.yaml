# convert translates a Kafka trigger that has another trigger beside it.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: consumer}
spec:
  scaleTargetRef: {name: consumer}
  minReplicaCount: 1
  maxReplicaCount: 30
  triggers:
  - type: kafka
    metadata: {bootstrapServers: "kafka:9092", consumerGroup: billing, topic: orders, lagThreshold: "100"}
  - type: memory
    metricType: Utilization
    metadata: {value: "90"}
