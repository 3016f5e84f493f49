# Save as mine/kustomization.yaml. A header, and several parameters.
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
  - PROMETHEUS_URL=http://mimir-query-frontend.mimir.svc:8080/prometheus
  - PROMETHEUS_HEADER=X-Scope-OrgID=tenant
  - "PROMETHEUS_QUERY_PARAMETER=dedup=true\ntimeout=10s"
