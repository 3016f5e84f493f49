apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata:
  name: elasticsearch
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: StatefulSet
    name: elasticsearch
  minReplicas: 3
  maxReplicas: 6
  metrics:
  - name: cpu
    prometheus:
      # The CPU cores that all nodes use together, from the kubelet's metrics.
      query: >-
        sum(rate(container_cpu_usage_seconds_total{
          namespace="default", pod=~"elasticsearch-[0-9]+", container="elasticsearch"
        }[5m]))
    target:
      averageValue: 700m
  # Shards that move use CPU too.
  cooldown:
    scaleUpSeconds: 600
    scaleDownSeconds: 3600
  membership:
    profileName: elasticsearch
