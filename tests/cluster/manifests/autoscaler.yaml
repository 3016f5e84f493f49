apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata: {name: NAME, namespace: NAMESPACE}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: KIND, name: NAME}
  minReplicas: 1
  maxReplicas: 8
  intervalSeconds: 5
  behavior:
    scaleUp: {policies: [{type: Pods, value: 100, periodSeconds: 1}]}
    scaleDown: {stabilizationWindowSeconds: 0, policies: [{type: Pods, value: 100, periodSeconds: 1}]}
  metrics:
  - name: load
    prometheus: {PROMETHEUS}
    target: {averageValue: 100}
