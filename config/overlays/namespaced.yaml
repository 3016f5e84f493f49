# Save as mine/kustomization.yaml. For the namespace shop only. An administrator prepares it: docs/guide/install.md.
namespace: shop
resources:
- ../config/namespaced
images:
- name: localhost/metric-autoscaler
  newName: registry.example.com/metric-autoscaler
  newTag: 0.11.0
configMapGenerator:
- name: metric-autoscaler-source
  behavior: merge
  literals:
  - PROMETHEUS_URL=http://prometheus.monitoring.svc:9090
