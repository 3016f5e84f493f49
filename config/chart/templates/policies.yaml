{{ include "metric-autoscaler.labeled" (list . "metric-autoscaler.objects.policies") }}
{{- define "metric-autoscaler.objects.policies" }}
{{- if not .Values.namespaced }}
{{- range list "tenants/who_may_autoscale" "tenants/who_may_query" "guard/who_may_lower" "guard/what_the_operator_writes" "guard/what_the_operator_deletes" }}
---
{{ include "metric-autoscaler.config" (list $ .) }}
{{- end }}
{{- end }}

{{- /* The value is absent after `helm upgrade --reuse-values` from a chart that lacks it. */}}
{{- $allowed := .Values.allowQueries | default dict }}
{{- $subjects := list }}
{{- range $allowed.groups }}
  {{- $subjects = append $subjects (dict "apiGroup" "rbac.authorization.k8s.io" "kind" "Group" "name" .) }}
{{- end }}
{{- range $allowed.serviceAccounts }}
  {{- $parts := splitList ":" . }}
  {{- $subjects = append $subjects (dict "kind" "ServiceAccount" "namespace" (first $parts) "name" (last $parts)) }}
{{- end }}
{{- if $subjects }}
{{- if .Values.namespaced }}
  {{- fail "namespaced installs no admission policy, so queries need no grant: leave out allowQueries" }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: metric-autoscaler-queries}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: metric-autoscaler-queries}
subjects: {{ toJson $subjects }}
{{- end }}
{{- end }}
