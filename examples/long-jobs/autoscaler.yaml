apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata:
  name: job-worker
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: Deployment
    name: job-worker
  minReplicas: 0
  maxReplicas: 8
  metrics:
  - name: jobs
    prometheus:
      # Waiting and running jobs. With only the waiting ones, busy workers would count as free capacity.
      query: sum(queue_unfinished_jobs{namespace="default",job="long-jobs"})
    target:
      averageValue: 1
  busyPods:
    query: sum by (namespace, pod) (worker_jobs_running{namespace="default",job="long-jobs"})
    # Longer than the longest job.
    maxWaitSeconds: 3600
  cooldown:
    scaleToZeroSeconds: 60
  behavior:
    scaleDown:
      stabilizationWindowSeconds: 60
