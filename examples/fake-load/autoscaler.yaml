# As an average, like the HPA's type Pods: the numbers of all pods are added up, and divided by the target.
apiVersion: metricautoscaler.dev/v1beta1
kind: MetricAutoscaler
metadata:
  name: metrics-app
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: Deployment
    name: metrics-app
  minReplicas: 2
  maxReplicas: 5
  metrics:
  - name: fake-load
    prometheus:
      query: sum(fake_load{namespace="default",job="metrics-app"})
    target:
      averageValue: 20
  behavior:
    scaleDown:
      # With the default of 300 seconds, the replica count would never follow a ten-minute sinusoid down.
      stabilizationWindowSeconds: 60
---
# As one value, like the HPA's type Object: the replicas are multiplied by the ratio of the number to the target.
# The number is another workload's, so it does not fall when nginx scales up: above 20, nginx scales up to its maximum.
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
  - name: fake-load
    prometheus:
      query: avg(fake_load{namespace="default",job="metrics-app"})
    target:
      value: 20
  behavior:
    scaleDown:
      stabilizationWindowSeconds: 60
