# Save as mine/kustomization.yaml. A Prometheus with a token and a private CA:
# kubectl -n metric-autoscaler create secret generic prometheus-credentials --from-file=token --from-file=ca.crt
resources:
- ../config/default
images:
- name: localhost/metric-autoscaler
  newName: registry.example.com/metric-autoscaler
  newTag: 0.11.0
configMapGenerator:
- name: metric-autoscaler-source
  namespace: metric-autoscaler
  behavior: merge
  literals:
  - PROMETHEUS_URL=https://prometheus.example.com
  - PROMETHEUS_BEARER_TOKEN_FILE=/etc/prometheus/token
  - PROMETHEUS_CA_FILE=/etc/prometheus/ca.crt
patches:
- patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: metric-autoscaler, namespace: metric-autoscaler}
    spec:
      template:
        spec:
          containers:
          - name: metric-autoscaler
            volumeMounts:
            - {name: prometheus, mountPath: /etc/prometheus, readOnly: true}
          volumes:
          - name: prometheus
            secret: {secretName: prometheus-credentials}
