{{ include "metric-autoscaler.labeled" (list . "metric-autoscaler.objects.sources") }}
{{- define "metric-autoscaler.objects.sources" }}
{{- if .Values.sources }}
{{- $sources := deepCopy .Values.sources }}
{{- /* As in `prometheus`, an empty string means that a field is not set. */}}
{{- range $source := $sources }}
  {{- range $field, $value := . }}{{ if deepEqual $value "" }}{{ $_ := unset $source $field }}{{ end }}{{ end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata: {name: metric-autoscaler-sources, namespace: {{ quote .Release.Namespace }}}
data:
  sources.yaml: |
    {{- dict "sources" $sources | toPrettyJson | nindent 4 }}
{{- end }}
{{- end }}
