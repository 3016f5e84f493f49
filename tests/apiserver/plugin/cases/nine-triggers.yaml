# An autoscaler has at most 8 metrics, so convert names that limit and exits with 1.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: worker}
spec:
  scaleTargetRef: {name: worker}
  minReplicaCount: 1
  triggers:
  - {type: prometheus, metadata: {serverAddress: 'http://prometheus:9090', query: 'sum(jobs0)', threshold: '10'}}
  - {type: prometheus, metadata: {serverAddress: 'http://prometheus:9090', query: 'sum(jobs1)', threshold: '10'}}
  - {type: prometheus, metadata: {serverAddress: 'http://prometheus:9090', query: 'sum(jobs2)', threshold: '10'}}
  - {type: prometheus, metadata: {serverAddress: 'http://prometheus:9090', query: 'sum(jobs3)', threshold: '10'}}
  - {type: prometheus, metadata: {serverAddress: 'http://prometheus:9090', query: 'sum(jobs4)', threshold: '10'}}
  - {type: prometheus, metadata: {serverAddress: 'http://prometheus:9090', query: 'sum(jobs5)', threshold: '10'}}
  - {type: prometheus, metadata: {serverAddress: 'http://prometheus:9090', query: 'sum(jobs6)', threshold: '10'}}
  - {type: prometheus, metadata: {serverAddress: 'http://prometheus:9090', query: 'sum(jobs7)', threshold: '10'}}
  - {type: prometheus, metadata: {serverAddress: 'http://prometheus:9090', query: 'sum(jobs0)', threshold: '10'}}
