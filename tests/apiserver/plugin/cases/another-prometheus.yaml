# convert says that the query goes to another server, and does not print the header's value.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: worker}
spec:
  scaleTargetRef: {name: worker}
  maxReplicaCount: 30
  triggers:
  - type: prometheus
    metadata:
      serverAddress: http://mimir.example/prometheus
      customHeaders: X-Scope-OrgID=billing
      query: sum(jobs_waiting)
      threshold: "10"
