# Each query is wrong, so lint reports an error for each.
apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata: {name: quantile}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: quantile}
  maxReplicas: 10
  metrics:
  - prometheus: {query: 'histogram_quantile(0.95, sum by (le) (rate(request_seconds_bucket[5m])))'}
    target: {averageValue: 10}
---
apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata: {name: no-le}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: no-le}
  maxReplicas: 10
  metrics:
  - prometheus: {query: 'histogram_quantile(0.95, sum(rate(request_seconds_bucket[5m])))'}
    target: {value: 10}
---
apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata: {name: by-pod}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: by-pod}
  maxReplicas: 10
  metrics:
  - prometheus: {query: 'sum by (pod) (rate(requests_total[5m]))'}
    target: {averageValue: 10}
---
apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata: {name: a-range}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: a-range}
  maxReplicas: 10
  metrics:
  - prometheus: {query: 'jobs_waiting[5m]'}
    target: {averageValue: 10}
---
apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata: {name: rate-of-a-sum}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: rate-of-a-sum}
  maxReplicas: 10
  metrics:
  - prometheus: {query: 'rate(sum(requests_total)[5m:])'}
    target: {averageValue: 10}
