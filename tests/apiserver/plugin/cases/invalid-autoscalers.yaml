# The API server rejects each of these, so lint reports each as Invalid.
apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata: {name: metric-name}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: metric-name}
  maxReplicas: 10
  metrics:
  - prometheus: {query: sum(jobs_waiting)}
    target: {averageValue: 10}
    name: http_requests
---
apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata: {name: source-is-a-url}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: source-is-a-url}
  maxReplicas: 10
  metrics:
  - prometheus: {query: sum(jobs_waiting), source: 'http://prometheus:9090'}
    target: {averageValue: 10}
---
apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata: {name: target-group}
spec:
  scaleTargetRef: {apiVersion: v1, kind: Deployment, name: target-group}
  maxReplicas: 10
  metrics:
  - prometheus: {query: sum(jobs_waiting)}
    target: {averageValue: 10}
---
apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata: {name: target-name}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: deployment/web}
  maxReplicas: 10
  metrics:
  - prometheus: {query: sum(jobs_waiting)}
    target: {averageValue: 10}
---
apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata: {name: target-kind}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: 'Deployment ', name: target-kind}
  maxReplicas: 10
  metrics:
  - prometheus: {query: sum(jobs_waiting)}
    target: {averageValue: 10}
---
apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata: {name: wrong-type}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: wrong-type}
  maxReplicas: 10
  metrics:
  - prometheus: {query: sum(jobs_waiting)}
    target: {averageValue: 10}
    type: External
---
apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata: {name: sample-age}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: sample-age}
  maxReplicas: 10
  metrics:
  - prometheus: {query: sum(jobs_waiting)}
    target: {averageValue: 10}
    maxSampleAgeSeconds: 60
---
apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata: {name: zero-per-pod}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: zero-per-pod}
  maxReplicas: 10
  metrics:
  - prometheus:
      query: sum(jobs_waiting)
      perPod: {}
    target: {averageValue: 10}
  minReplicas: 0
---
apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata: {name: no-policies}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: no-policies}
  maxReplicas: 10
  metrics:
  - prometheus: {query: sum(jobs_waiting)}
    target: {averageValue: 10}
  behavior:
    scaleDown:
      policies: []
---
apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata: {name: indented-too-little}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: indented-too-little}
  maxReplicas: 10
  metrics:
  - prometheus: {query: sum(jobs_waiting)}
    target: {averageValue: 10}
behavior:
  scaleDown: {stabilizationWindowSeconds: 900}
---
apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata: {name: Web_App}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: own-name}
  maxReplicas: 10
  metrics:
  - prometheus: {query: sum(jobs_waiting)}
    target: {averageValue: 10}
