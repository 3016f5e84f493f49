# With two pods, the query returns two series, which KEDA and the operator reject. lint warns with SeveralSeries.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: worker}
spec:
  scaleTargetRef: {name: worker}
  minReplicaCount: 1
  triggers:
  - {type: prometheus, metadata: {serverAddress: 'http://prometheus:9090', query: 'rate(requests_total{job="worker"}[5m])', threshold: '10'}}
