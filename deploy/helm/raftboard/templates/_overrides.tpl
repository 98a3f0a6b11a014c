{{/* Takes (list CONTEXT NAME SUFFIX). Prints the template raftboard.NAME as a manifest, with its metadata and overrides. */}}
{{- define "raftboard.resource" }}
{{- $root := first . }}
{{- $labels := include "raftboard.releaseLabels" $root | fromYaml }}
{{- $_ := set $labels "app.kubernetes.io/managed-by" $root.Release.Service }}
{{- $_ = set $labels "helm.sh/chart" (print $root.Chart.Name "-" $root.Chart.Version | replace "+" "_") }}
{{- $metadata := dict "name" (print (include "raftboard.name" $root) (last .)) "namespace" $root.Release.Namespace "labels" $labels }}
---
{{ include "raftboard.overridden" (list $root (index . 1) (dict "metadata" $metadata)) }}
{{- end }}

{{/* Takes (list CONTEXT NAME BASE). Merges the template raftboard.NAME into BASE, and applies overrides.NAME. */}}
{{- define "raftboard.overridden" }}
{{- $name := index . 1 }}
{{- $object := include (print "raftboard." $name) (first .) | fromYaml }}
{{- with $object.Error }}{{ fail (printf "the values make %s invalid: %s" $name .) }}{{ end }}
{{- $override := get (first .).Values.overrides $name | default dict | deepCopy }}
{{- $object = mustMergeOverwrite (last .) $object ($override.merge | default dict) }}
{{- range $override.patch }}
  {{- include "raftboard.patch" (dict "name" $name "operation" . "target" $object "steps" (splitList "/" .path | rest)) }}
{{- end }}
{{- toYaml $object }}
{{- end }}

{{/*
Applies one JSON Patch operation to .target, at the path .steps.
A template can neither return a value nor change a list in place, so it leaves its result in .target.
*/}}
{{- define "raftboard.patch" }}
{{- $key := first .steps | replace "~1" "/" | replace "~0" "~" }}
{{- $op := rest .steps | empty | ternary .operation.op "descend" }}
{{- $isMap := kindIs "map" .target }}
{{- $consumed := eq $op "add" | ternary 0 1 }}
{{- $found := and $isMap (or (eq $op "add") (hasKey .target $key)) }}
{{- if and (kindIs "slice" .target) (regexMatch "^(-|[0-9]{1,9})$" $key) }}
  {{- $key = eq $key "-" | ternary (len .target) (atoi $key) }}
  {{- $found = le (add $key $consumed) (len .target) }}
{{- end }}
{{- if not $found }}
  {{- fail (printf "overrides.%s.patch: %s does not exist; `helm template` shows what does" .name .operation.path) }}
{{- end }}
{{- $value := .operation.value }}
{{- if eq $op "descend" }}
  {{- $inner := dict "name" .name "operation" .operation "target" (index .target $key) "steps" (rest .steps) }}
  {{- include "raftboard.patch" $inner }}
  {{- $value = $inner.target }}
{{- end }}
{{- if not $isMap }}
  {{- $inserted := eq $op "remove" | ternary list (list $value) }}
  {{- $before := slice .target 0 $key | default list }}
  {{- $after := slice .target (add $key $consumed) | default list }}
  {{- $_ := set . "target" (concat $before $inserted $after | default list) }}
{{- else if eq $op "remove" }}
  {{- $_ := unset .target $key }}
{{- else }}
  {{- $_ := set .target $key $value }}
{{- end }}
{{- end }}
