# For clusters with the Prometheus Operator: what is scraped, the alerts, and a dashboard that Grafana's sidecar picks up.
# After config/default, since it lives in the same namespace; beside config/namespaced, an overlay sets that namespace.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: metric-autoscaler
resources:
- service_monitor.yaml
- prometheus_rule.yaml
# Each runbook_url begins with `docs/`: the address goes before that.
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
# Yours: the label by which kube-prometheus-stack selects, and where your team reads this repository.
# labels:
# - pairs: {release: kube-prometheus-stack}
# commonAnnotations: {metricautoscaler.dev/runbooks: "https://git.example.com/metric-autoscaler/blob/main/"}
