{{/*
The chart has no manifests of its own where config/ has them: it reads those, and changes what the values say.
Objects keep their names whatever the release is called. config/guard knows the operator by its name, and a second
installation for the whole cluster must fail instead of scaling everything twice.
*/}}

{{/* (list $ PATH): renders a file of the chart with LF line endings, because templates split it at "\n---\n". */}}
{{- define "metric-autoscaler.file" -}}
{{- $missing := printf "the chart cannot read %s, because this copy lacks the symbolic links in config/chart: clone with `git clone -c core.symlinks=true`, or install with `kubectl apply -k config/default`" (last .) -}}
{{ (first .).Files.Get (last .) | required $missing | replace "\r\n" "\n" }}
{{- end -}}

{{/* (list $ "rbac/lease"): renders a file of config/ with the namespaces of this release. */}}
{{- define "metric-autoscaler.config" -}}
{{- $ := first . -}}
{{- $text := include "metric-autoscaler.file" (list $ (printf "config/%s.yaml" (last .))) -}}
{{- range $shipped, $own := dict "metric-autoscaler" $.Release.Namespace "monitoring" $.Values.monitoring.namespace -}}
  {{- $text = regexReplaceAll (printf `(namespace|metadata\.name): %s` $shipped) $text (printf "$1: %q" $own) -}}
{{- end -}}
{{ $text }}
{{- end -}}

{{/* (list $ TEMPLATE): renders the objects of a template, and adds the commonLabels that they do not have. */}}
{{- define "metric-autoscaler.labeled" -}}
{{- $labels := (first .).Values.commonLabels -}}
{{- $text := include (last .) (first .) -}}
{{- if not $labels }}{{ $text }}{{ else -}}
{{- range regexSplit `(?m)^---\s*$` $text -1 -}}
{{- with fromYaml . }}
{{- $_ := set .metadata "labels" (merge (.metadata.labels | default dict) $labels) }}
---
{{ toYaml . }}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
(list $ NAMES): renders a JSON list of those namespaces in which a RoleBinding can be created, so that a deleted one does
not fail every upgrade. Without a cluster, as in `helm template`, it lists all. A namespaced release may not read any.
*/}}
{{- define "metric-autoscaler.existing" -}}
{{- $names := last . | default list | uniq -}}
{{- $release := (first .).Release.Namespace -}}
{{- range without $names $release -}}
  {{- $phase := dig "status" "phase" "" (lookup "v1" "Namespace" "" .) -}}
  {{- if and (ne $phase "Active") (lookup "v1" "Namespace" "" "kube-system") }}{{ $names = without $names . }}{{ end -}}
{{- end -}}
{{ toJson $names }}
{{- end -}}

{{/* Renders a value as text. Helm reads numbers as floats, and would print the tenant 1234567 with an exponent. */}}
{{- define "metric-autoscaler.text" -}}
{{ kindIs "string" . | ternary . (toJson .) }}
{{- end -}}

{{/* Renders a map in the format of the operator's variables: NAME=VALUE, one on each line. */}}
{{- define "metric-autoscaler.pairs" -}}
{{- range $name, $value := . -}}
{{ $name }}={{ include "metric-autoscaler.text" $value }}{{ "\n" }}
{{- end -}}
{{- end -}}
