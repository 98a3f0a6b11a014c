{{/* The name of the StatefulSet, with which all other names begin. */}}
{{- define "raftboard.name" -}}
{{- contains "raftboard" .Release.Name | ternary .Release.Name (print .Release.Name "-raftboard") -}}
{{- end }}

{{- define "raftboard.serviceHost" -}}
{{ include "raftboard.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* Each pod has a DNS name in this domain, and keeps it when its address changes. */}}
{{- define "raftboard.peerDomain" -}}
{{ include "raftboard.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "raftboard.releaseLabels" -}}
app.kubernetes.io/name: raftboard
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{/* Selectors are immutable, so these labels must never hold a version. */}}
{{- define "raftboard.nodeLabels" -}}
{{ include "raftboard.releaseLabels" . }}
app.kubernetes.io/component: node
{{- end }}
