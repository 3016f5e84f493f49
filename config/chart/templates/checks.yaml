{{- /* Checks for which the schema cannot give a clear message. */}}
{{- $mounted := include "metric-autoscaler.volumes" . | fromYaml }}
{{- /* Kubernetes and the injectors of clouds and of Vault mount files by themselves. */}}
{{- $others := list "/var/run" "/vault" }}
{{- range .Values.extraVolumeMounts }}{{ $others = append $others (clean .mountPath | regexQuoteMeta) }}{{ end }}
{{- $names := list }}
{{- range append (.Values.sources | default list) .Values.prometheus }}
  {{- $names = append $names .name }}
  {{- if and .name (ne (eq (toString .name) "default") (empty .url)) }}
    {{- fail (printf "source %s: every source needs a url, except default, which uses prometheus.url" .name) }}
  {{- end }}
  {{- $headers := print (.headers | default dict | keys) (get ($.Values.env | default dict) "PROMETHEUS_HEADER") }}
  {{- if or (regexMatch "://[^/]*@" (toString .url)) (lower $headers | contains "authorization") }}
    {{- fail "values must not contain credentials: put them into a Secret, list it in secrets, and set bearerTokenFile or headerFiles" }}
  {{- end }}
  {{- range list .bearerTokenFile .caFile .clientCertificateFile .clientKeyFile | concat (.headerFiles | default dict | values) | compact }}
    {{- if not (or (hasKey $mounted (dir .)) (regexMatch (printf "^(%s)(/|$)" (join "|" $others)) .)) }}
      {{- fail (printf "nothing is mounted at %s: list NAME in secrets for /etc/secrets/NAME, or in configMaps for /etc/configmaps/NAME" (dir .)) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if and .Values.sources .Values.prometheus.url (not (has "default" $names)) }}
  {{- fail "list the namespaces that may use prometheus.url: add {name: default, namespaces: [...]} to sources" }}
{{- end }}
{{- if and .Values.namespaced (or .Values.members.guard .Values.members.clusterRights (without (.Values.members.namespaces | default list) .Release.Namespace)) }}
  {{- fail "namespaced installs nothing outside its namespace: leave out members.guard, members.clusterRights and other members.namespaces" }}
{{- end }}
