apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata:
  name: rabbitmq
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: StatefulSet
    name: rabbitmq
  minReplicas: 3
  maxReplicas: 7
  metrics:
  - name: messages
    prometheus:
      # Messages that all nodes together receive in a second.
      query: sum(rate(rabbitmq_global_messages_received_total{namespace="default"}[2m]))
    target:
      averageValue: 2k
  cooldown:
    scaleUpSeconds: 60
    scaleDownSeconds: 900
  # Members join and leave one at a time, until the cluster has 3, 5 or 7.
  membership:
    profileName: rabbitmq
