# Save as mine/kustomization.yaml. config/strict, with one ipBlock for each address of the API server.
resources:
- ../config/strict
patches:
- target: {kind: NetworkPolicy, name: metric-autoscaler-egress}
  patch: |
    - {op: add, path: /spec/egress/1/to, value: [{ipBlock: {cidr: 192.0.2.10/32}}]}
images:
- name: localhost/metric-autoscaler
  newName: registry.example.com/metric-autoscaler
  newTag: 0.11.0
configMapGenerator:
- name: metric-autoscaler-source
  namespace: metric-autoscaler
  behavior: merge
  literals:
  - PROMETHEUS_URL=http://prometheus.monitoring.svc:9090
