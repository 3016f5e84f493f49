apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata:
  name: etcd
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: StatefulSet
    name: etcd
  minReplicas: 3
  maxReplicas: 7
  metrics:
  - name: sent-bytes
    prometheus:
      # Bytes a second that all members together send to clients: lists and watches, which each member serves by itself.
      query: sum(rate(etcd_network_client_grpc_sent_bytes_total{namespace="default"}[2m]))
    target:
      averageValue: 10M
  cooldown:
    scaleUpSeconds: 60
    scaleDownSeconds: 600
  # Members join and leave one at a time, until the cluster has 3, 5 or 7.
  membership:
    profileName: etcd
