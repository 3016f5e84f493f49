# Allows egress to members (spec.membership), on the ports of the built-in profiles, in namespaces with the label below.
# Set the label wherever you bind config/rbac/membership_role.yaml, and add the ports of your own profiles.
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
