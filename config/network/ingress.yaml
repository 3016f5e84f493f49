# Only Prometheus may connect to the operator; the kubelet's probes are always allowed. If your Prometheus is not in the
# namespace `monitoring`, change it here. To limit egress too, use config/strict.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: metric-autoscaler-ingress
  namespace: metric-autoscaler
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: metric-autoscaler}
  policyTypes: [Ingress]
  ingress:
  - from:
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: monitoring}
    ports:
    - {protocol: TCP, port: metrics}
