{{ include "metric-autoscaler.labeled" (list . "metric-autoscaler.objects.manager") }}
{{- define "metric-autoscaler.objects.manager" }}
{{- $deployment := include "metric-autoscaler.config" (list . "manager/deployment") | fromYaml }}
{{- $pod := $deployment.spec.template }}
{{- $container := first $pod.spec.containers }}
{{- $_ := set $deployment.spec "replicas" .Values.replicas }}
{{- $_ = set $container "image" (printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion)) }}
{{- $_ = set $container "imagePullPolicy" .Values.image.pullPolicy }}
{{- $_ = set $container "resources" (.Values.resources | default dict) }}
{{- $_ = mergeOverwrite $pod.spec.nodeSelector (.Values.nodeSelector | default dict) }}
{{- $_ = merge $pod.metadata.labels (.Values.podLabels | default dict) (.Values.commonLabels | default dict) }}
{{- with .Values.podAnnotations }}{{ $_ = set $pod.metadata "annotations" (deepCopy .) }}{{ end }}
{{- with .Values.tolerations }}{{ $_ = set $pod.spec "tolerations" . }}{{ end }}
{{- with .Values.priorityClassName }}{{ $_ = set $pod.spec "priorityClassName" . }}{{ end }}
{{- with .Values.affinity }}{{ $_ = set $pod.spec "affinity" . }}{{ end }}
{{- with .Values.topologySpreadConstraints }}{{ $_ = set $pod.spec "topologySpreadConstraints" . }}{{ end }}
{{- range $field, $value := .Values.podSecurityContext }}{{ $_ = set $pod.spec.securityContext $field $value }}{{ end }}
{{- range $field, $value := .Values.containerSecurityContext }}{{ $_ = set $container.securityContext $field $value }}{{ end }}
{{- range .Values.image.pullSecrets }}
  {{- $_ = set $pod.spec "imagePullSecrets" (append ($pod.spec.imagePullSecrets | default list) (dict "name" .)) }}
{{- end }}

{{- /* The operator would read the new file by itself. A rollout makes `helm upgrade --wait` fail on a mistake in it. */}}
{{- with .Values.sources }}
  {{- $_ = merge $pod.metadata (dict "annotations" (dict "metricautoscaler.dev/sources" (toJson . | sha256sum))) }}
{{- end }}

{{- $env := dict }}
{{- range $container.env }}{{ $_ = set $env .name . }}{{ end }}
{{- if .Values.namespaced }}
  {{- $patch := include "metric-autoscaler.config" (list . "namespaced/watch_namespace") | fromYaml }}
  {{- range (first $patch.spec.template.spec.containers).env }}{{ $_ = set $env .name . }}{{ end }}
{{- end }}
{{- range list (include "metric-autoscaler.env" . | fromYaml) .Values.env }}
  {{- range $name, $value := . }}
    {{- if not (has $value (list "" nil)) }}
      {{- /* Kubernetes would expand $(NAME). */}}
      {{- $_ = set $env $name (dict "name" $name "value" (include "metric-autoscaler.text" $value | replace "$" "$$")) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- $_ = set $container "env" list }}
{{- range $env }}{{ $_ = set $container "env" (append $container.env .) }}{{ end }}
{{- /* Empty, not absent: a Deployment that is taken over from config/ loses the settings of its ConfigMap. */}}
{{- $_ = set $container "envFrom" list }}

{{- range $path, $volume := include "metric-autoscaler.volumes" . | fromYaml }}
  {{- $_ = set $pod.spec "volumes" (append $pod.spec.volumes $volume) }}
  {{- $_ = set $container "volumeMounts" (append $container.volumeMounts (dict "name" $volume.name "mountPath" $path "readOnly" true)) }}
{{- end }}
{{- $_ = set $pod.spec "volumes" (concat $pod.spec.volumes (.Values.extraVolumes | default list)) }}
{{- $_ = set $container "volumeMounts" (concat $container.volumeMounts (.Values.extraVolumeMounts | default list)) }}
{{- $_ = set $pod.spec "containers" (concat $pod.spec.containers (.Values.extraContainers | default list)) }}
{{ toYaml $deployment }}
{{- range list "manager/pod_disruption_budget" "manager/service" "network/ingress" }}
---
{{ include "metric-autoscaler.config" (list $ .) }}
{{- end }}
{{- end }}
