apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata:
  name: llm
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: Deployment
    name: llm
  minReplicas: 1
  maxReplicas: 4
  metrics:
  - name: requests
    prometheus:
      # The pods are scraped at different times, so a single sum can count a request twice, or miss it.
      # Requests pile up while pods start, and stay on their pod. So at most 8 waiting ones count for each pod.
      query: >-
        avg_over_time((sum(vllm:num_requests_running{namespace="default",job="llm"})
        + sum(clamp_max(vllm:num_requests_waiting{namespace="default",job="llm"}, 8)))[1m:15s])
    target:
      # A replica runs 8 requests at once. The other 2 are room for the load that arrives while a new pod starts.
      averageValue: 6
  busyPods:
    query: sum by (namespace, pod) (vllm:num_requests_running{namespace="default",job="llm"})
    # A pod behind a load balancer may never become idle, so do not wait for that.
    maxWaitSeconds: 0
  behavior:
    scaleUp:
      # Even that backlog starts pods that are idle afterwards. Raise the value with maxReplicas.
      policies:
      - {type: Pods, value: 2, periodSeconds: 120}
    scaleDown:
      # A removed pod takes long to bring back.
      stabilizationWindowSeconds: 600
