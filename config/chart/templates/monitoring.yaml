{{ include "metric-autoscaler.labeled" (list . "metric-autoscaler.objects.monitoring") }}
{{- define "metric-autoscaler.objects.monitoring" }}
{{- with .Values.monitoring }}
{{- if .enabled }}
{{- $monitor := include "metric-autoscaler.config" (list $ "monitoring/service_monitor") | fromYaml }}
{{- $alerts := include "metric-autoscaler.config" (list $ "monitoring/prometheus_rule")
  | replace "(namespace, name)" (printf "(%s, name)" .namespaceLabel)
  | replace "labels.namespace }}/" (printf "labels.%s }}/" .namespaceLabel)
  | fromYaml }}
{{- with $address := .runbooks }}
  {{- range $alerts.spec.groups }}
    {{- range .rules }}
      {{- $_ := set .annotations "runbook_url" (printf "%s/%s" (trimSuffix "/" $address) .annotations.runbook_url) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- $dashboard := dict "apiVersion" "v1" "kind" "ConfigMap"
  "metadata" (dict "name" "metric-autoscaler-dashboard" "namespace" $.Release.Namespace "labels" (dict "grafana_dashboard" "1"))
  "data" (dict "metric-autoscaler.json" (include "metric-autoscaler.file" (list $ "config/monitoring/dashboard.json"))) }}
{{- $export := include "metric-autoscaler.config" (list $ "monitoring/export_values") | fromYaml }}
{{- range list $monitor $alerts $dashboard $export }}
{{- $_ := mergeOverwrite .metadata.labels ($.Values.monitoring.labels | default dict) }}
---
{{ toYaml . }}
{{- end }}
{{- end }}
{{- if .kubePrometheus }}
---
{{ include "metric-autoscaler.config" (list $ "monitoring/kube_prometheus") }}
{{- end }}
{{- end }}
{{- end }}
