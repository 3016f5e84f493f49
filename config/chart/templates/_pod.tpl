{{/* Renders the environment variables. They are part of the pod spec, so that a wrong value never reaches a running pod. */}}
{{- define "metric-autoscaler.env" -}}
{{- with .Values.prometheus }}
PROMETHEUS_URL: {{ toJson .url }}
PROMETHEUS_HEADER: {{ include "metric-autoscaler.pairs" .headers | trim | toJson }}
PROMETHEUS_HEADER_FILE: {{ include "metric-autoscaler.pairs" .headerFiles | trim | toJson }}
PROMETHEUS_QUERY_PARAMETER: {{ include "metric-autoscaler.pairs" .parameters | trim | toJson }}
PROMETHEUS_BEARER_TOKEN_FILE: {{ toJson .bearerTokenFile }}
PROMETHEUS_CA_FILE: {{ toJson .caFile }}
PROMETHEUS_CLIENT_CERTIFICATE_FILE: {{ toJson .clientCertificateFile }}
PROMETHEUS_CLIENT_KEY_FILE: {{ toJson .clientKeyFile }}
{{- end }}
{{- if .Values.sources }}
SOURCES: /etc/sources/sources.yaml
{{- end }}
{{- if or .Values.members.credentials .Values.members.certificates }}
CREDENTIALS_DIR: /etc/members
{{- end }}
{{- end -}}

{{/* Renders the volumes, keyed by mount path. They are optional, because one team's missing Secret must not stop the operator. */}}
{{- define "metric-autoscaler.volumes" -}}
{{- range $number, $name := .Values.secrets }}
/etc/secrets/{{ $name }}: {name: secret-{{ $number }}, secret: {secretName: {{ quote $name }}, optional: true}}
{{- end }}
{{- range $number, $name := .Values.configMaps }}
/etc/configmaps/{{ $name }}: {name: configmap-{{ $number }}, configMap: {name: {{ quote $name }}, optional: true}}
{{- end }}
{{- if .Values.sources }}
/etc/sources: {name: sources, configMap: {name: metric-autoscaler-sources}}
{{- end }}
{{- if or .Values.members.credentials .Values.members.certificates }}
/etc/members:
  name: members
  projected:
    sources:
    {{- range .Values.members.credentials }}
    - secret:
        name: {{ quote .secret }}
        optional: true
        items: [{key: {{ quote .key }}, path: {{ printf "%s.%s" .namespace .name | quote }}}]
    {{- end }}
    {{- range $of := .Values.members.certificates }}
    - secret:
        name: {{ quote .secret }}
        optional: true
        items:
        {{- range list "ca.crt" "tls.crt" "tls.key" }}
        - {key: {{ . }}, path: {{ printf "%s.%s.%s" $of.namespace $of.name . | quote }}}
        {{- end }}
    {{- end }}
{{- end }}
{{- end -}}
