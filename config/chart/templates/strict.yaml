{{ include "metric-autoscaler.labeled" (list . "metric-autoscaler.objects.strict") }}
{{- define "metric-autoscaler.objects.strict" }}
{{- if .Values.strict.enabled }}
{{- $egress := include "metric-autoscaler.config" (list . "strict/egress") | fromYaml }}
{{- $apiServer := index $egress.spec.egress 1 }}
{{- range .Values.strict.apiServer }}
  {{- $_ := set $apiServer "to" (append ($apiServer.to | default list) (dict "ipBlock" (dict "cidr" .))) }}
{{- end }}
{{- $_ := set $egress.spec "egress" (concat $egress.spec.egress (.Values.strict.egress | default list)) }}
{{ toYaml $egress }}
---
{{ include "metric-autoscaler.config" (list . "strict/members") }}
{{- end }}
{{- end }}
