# Each query is right: backlog_total is a gauge, all exporters report the same list, and scrapes come every 15 s.
# lint cannot know that from the file, so it may warn, but must not fail.
apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata: {name: gauge}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: gauge}
  maxReplicas: 10
  metrics:
  - prometheus: {query: sum(backlog_total)}
    target: {averageValue: 10}
---
apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata: {name: one-list}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: one-list}
  maxReplicas: 10
  metrics:
  - prometheus: {query: 'avg(redis_key_size{key="jobs"})'}
    target: {averageValue: 10}
---
apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata: {name: usual-range}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: usual-range}
  maxReplicas: 10
  metrics:
  - prometheus: {query: 'sum(rate(requests_total[2m]))'}
    target: {averageValue: 10}
