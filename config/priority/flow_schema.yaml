# The API server queues requests by their sender. Without this FlowSchema, a renewal of the Lease would wait behind
# thousands of the operator's own writes, and the Lease could expire.
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata:
  name: metric-autoscaler
  labels: {app.kubernetes.io/name: metric-autoscaler}
spec:
  priorityLevelConfiguration: {name: leader-election}
  # As `workload-leader-election`, which does the same for the service accounts of kube-system.
  matchingPrecedence: 200
  distinguisherMethod: {type: ByUser}
  rules:
  - subjects:
    - kind: ServiceAccount
      serviceAccount: {name: metric-autoscaler, namespace: metric-autoscaler}
    resourceRules:
    - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, update], namespaces: ["*"]}
