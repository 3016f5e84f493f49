{{ include "metric-autoscaler.labeled" (list . "metric-autoscaler.objects.rbac") }}
{{- define "metric-autoscaler.objects.rbac" }}
{{- $account := include "metric-autoscaler.config" (list . "rbac/service_account") | fromYaml }}
{{- with get (.Values.serviceAccount | default dict) "annotations" }}{{ $_ := set $account.metadata "annotations" . }}{{ end }}
{{ toYaml $account }}

{{- $files := list "rbac/lease" "rbac/leader_role" "rbac/leader_role_binding" }}
{{- if not .Values.namespaced }}
  {{- $files = concat $files (list "crd/user_roles" "rbac/metrics_role" "rbac/profile_role" "rbac/membership_role" "priority/flow_schema") }}
{{- end }}
{{- range $files }}
---
{{ include "metric-autoscaler.config" (list $ .) }}
{{- end }}

{{- $roles := include "metric-autoscaler.config" (list . "rbac/operator_role") | splitList "\n---\n" }}
{{- $base := last $roles | fromYaml }}
{{- range .Values.otherKinds }}
  {{- $read := dict "apiGroups" (list .group) "resources" (list .resource) "verbs" (list "get" "list" "watch") }}
  {{- $scale := dict "apiGroups" (list .group) "resources" (list (print .resource "/scale")) "verbs" (list "get" "patch") }}
  {{- $_ := set $base "rules" (concat $base.rules (list $read $scale)) }}
{{- end }}
{{- $binding := include "metric-autoscaler.config" (list . "rbac/operator_role_binding") | fromYaml }}
{{- $objects := list (first $roles | fromYaml) $base $binding }}

{{- /* The same changes as in config/namespaced. */}}
{{- if .Values.namespaced }}
  {{- $membership := include "metric-autoscaler.config" (list . "rbac/membership_role") | splitList "\n---\n" | first | fromYaml }}
  {{- $_ := set $base "metadata" (dict "name" "metric-autoscaler-operator") }}
  {{- $_ = mergeOverwrite $binding.roleRef (dict "kind" "Role" "name" $base.metadata.name) }}
  {{- $objects = list $base $binding $membership }}
  {{- range $objects }}
    {{- $_ = mergeOverwrite . (dict "kind" (trimPrefix "Cluster" .kind) "metadata" (dict "namespace" $.Release.Namespace)) }}
  {{- end }}
{{- end }}
{{- range $objects }}
---
{{ toYaml . }}
{{- end }}
{{- end }}
