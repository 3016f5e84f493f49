# For clusters with the Prometheus Operator: a ServiceMonitor, alerts, and a dashboard for Grafana's sidecar. It also
# turns on the export of the queries' results. Apply it after config/default, which creates the namespace. With
# config/namespaced, set the namespace in an overlay.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: metric-autoscaler
resources:
- service_monitor.yaml
- prometheus_rule.yaml
- export_values.yaml
# Prefixes each runbook_url with the URL of the repository.
replacements:
- source: {kind: PrometheusRule, fieldPath: 'metadata.annotations.[metricautoscaler.dev/runbooks]'}
  targets:
  - select: {kind: PrometheusRule}
    fieldPaths: [spec.groups.*.rules.*.annotations.runbook_url]
    options: {delimiter: docs/, index: 0}
configMapGenerator:
- name: metric-autoscaler-dashboard
  files: [metric-autoscaler.json=dashboard.json]
  options:
    disableNameSuffixHash: true
    labels: {grafana_dashboard: "1"}
# Set the label that kube-prometheus-stack selects on, and the URL of this repository:
# labels:
# - pairs: {release: kube-prometheus-stack}
# commonAnnotations: {metricautoscaler.dev/runbooks: "https://git.example.com/metric-autoscaler/blob/main/"}
