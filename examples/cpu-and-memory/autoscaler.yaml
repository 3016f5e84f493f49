# Two metrics: the larger recommendation applies, and the target scales down only if both can be read.
apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata:
  name: nginx
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: Deployment
    name: nginx
  minReplicas: 2
  maxReplicas: 5
  metrics:
  - type: Resource
    resource: {name: cpu, target: {averageUtilization: 70}}
  - type: Resource
    resource: {name: memory, target: {averageValue: 64Mi}}
