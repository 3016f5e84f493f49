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
  metrics:
  - name: jobs
    prometheus:
      # Jobs in progress count too. Otherwise a worker could be removed in the middle of a long job.
      query: sum(queue_unfinished_jobs{namespace="default",job="queue"})
    target:
      averageValue: 20
  cooldown:
    # The default is 300.
    scaleToZeroSeconds: 60
  behavior:
    scaleDown:
      stabilizationWindowSeconds: 60
