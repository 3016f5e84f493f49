# Where the operator lets members of clusters come and go (spec.membership), it speaks to their pods: namespaces with the label
# below, at the ports of the built-in profiles. Without such a namespace nothing more is reached than egress.yaml says. Give the
# label where you bind the role of config/rbac/membership_role.yaml (docs/guide/stateful.md), and add the ports of profiles of
# your own.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: metric-autoscaler-egress-members
  namespace: metric-autoscaler
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: metric-autoscaler}
  policyTypes: [Egress]
  egress:
  - to:
    - namespaceSelector:
        matchLabels: {metricautoscaler.dev/members: "true"}
    ports:
    # vernemq, etcd, the sidecar of rabbitmq, elasticsearch
    - {protocol: TCP, port: 8888}
    - {protocol: TCP, port: 2379}
    - {protocol: TCP, port: 15680}
    - {protocol: TCP, port: 9200}
