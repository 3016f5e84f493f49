apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata:
  name: worker
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: Deployment
    name: worker
  minReplicas: 0
  maxReplicas: 5
  queue:
    # With arrivals, this includes the jobs in progress.
    waiting: sum(queue_unfinished_jobs{namespace="default",job="queue"})
    arrivals: sum(rate(queue_received_jobs_total{namespace="default",job="queue"}[2m]))
    jobSeconds: 2
    drainSeconds: 60
  cooldown:
    # The default is 300.
    scaleToZeroSeconds: 60
  behavior:
    scaleDown:
      stabilizationWindowSeconds: 60
