{{ include "metric-autoscaler.labeled" (list . "metric-autoscaler.objects.members") }}
{{- define "metric-autoscaler.objects.members" }}
{{- $operator := list (dict "kind" "ServiceAccount" "name" "metric-autoscaler" "namespace" .Release.Namespace) | toJson }}
{{- range include "metric-autoscaler.existing" (list . .Values.members.namespaces) | fromJsonArray }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: metric-autoscaler-membership, namespace: {{ quote . }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: {{ ternary "Role" "ClusterRole" $.Values.namespaced }}, name: metric-autoscaler-membership}
subjects: {{ $operator }}
{{- end }}
{{- if .Values.members.clusterRights }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: metric-autoscaler-membership-cluster}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: metric-autoscaler-membership-cluster}
subjects: {{ $operator }}
{{- end }}
{{- end }}
