apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata:
  name: vernemq
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: StatefulSet
    name: vernemq
  minReplicas: 1
  maxReplicas: 10
  metrics:
  - name: publish-rate
    prometheus:
      # The messages that all brokers together receive in a second, with MQTT 3.1.1 and MQTT 5. The range holds four
      # scrapes of up to a minute. Before VerneMQ 2.0, the metric is called mqtt_publish_received.
      query: sum(rate(vernemq_mqtt_publish_received{namespace="default"}[4m]))
    target:
      # Messages a second for each broker. This value suits extras/load.yaml: replace it with what one of your brokers can take.
      averageValue: 4
  cooldown:
    scaleUpSeconds: 30
    scaleDownSeconds: 300
  # Brokers leave and join one at a time, and no pod is removed before its broker has left.
  membership:
    profileName: vernemq
  # After a scale-up, disconnect clients of the fullest broker, so that they reconnect to the new ones. Each disconnect
  # publishes the client's last will.
  rebalance:
    clientsPerSecond: 10
