# Argo CD, Helm and Flux have marked this HPA as theirs. convert removes their marks, and says so.
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: web
  namespace: shop
  annotations:
    argocd.argoproj.io/tracking-id: shop:autoscaling/HorizontalPodAutoscaler:shop/web
    meta.helm.sh/release-name: shop
    meta.helm.sh/release-namespace: shop
  labels:
    app.kubernetes.io/instance: shop
    app.kubernetes.io/managed-by: Helm
    kustomize.toolkit.fluxcd.io/name: shop
  resourceVersion: "4711"
  uid: 0a0a0a0a-0000-4000-8000-000000000000
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
  maxReplicas: 10
  metrics:
  - type: Resource
    resource: {name: cpu, target: {type: Utilization, averageUtilization: 70}}
