# Each object has an invalid or unknown field, so lint reports each as Invalid.
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: misspelt}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: a}
  maxReplicas: 10
  metrics:
  - type: Resource
    resource: {name: cpu, target: {type: Utilization, averageUtilisation: 70}}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: window}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: b}
  maxReplicas: 10
  behavior: {scaleDown: {stabilizationWindowSeconds: 7200}}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: policy}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: c}
  maxReplicas: 10
  behavior: {scaleDown: {policies: [{type: Percentage, value: 10, periodSeconds: 60}]}}
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: misplaced}
spec:
  scaleTargetRef: {name: d}
  minReplicaCont: 3
  advanced:
    behavior: {scaleDown: {stabilizationWindowSeconds: 900}}
  triggers:
  - type: prometheus
    metadata: {serverAddress: "http://prometheus:9090", query: sum(jobs_waiting), threshold: "10"}
