{{- define "raftboard.serviceMonitor" }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
spec:
  selector:
    matchLabels: {{ include "raftboard.releaseLabels" . | nindent 6 }}
      app.kubernetes.io/component: peers
  endpoints:
    - port: admin
      interval: 15s
      # A node's series should continue when its pod gets a new address.
      relabelings:
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
{{- end }}

{{- define "raftboard.prometheusRule" }}
{{- $selector := printf `job="%s-peers",namespace="%s"` (include "raftboard.name" .) .Release.Namespace }}
{{- $link := print "runbook_url: " (trimSuffix "/" .Values.prometheusRule.docsURL) }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
spec: {{ .Files.Get "files/alerts.yaml" | replace `job="raftboard"` $selector | replace "runbook_url: docs" $link | nindent 2 }}
{{- end }}

{{- define "raftboard.grafanaDashboard" }}
apiVersion: v1
kind: ConfigMap
metadata:
  labels: {grafana_dashboard: "1"}
data:
  raftboard.json: {{ .Files.Get "files/dashboard.json" | quote }}
{{- end }}

{{- range $name, $suffix := dict "serviceMonitor" "" "prometheusRule" "" "grafanaDashboard" "-grafana" }}
{{- if (get $.Values $name).enabled }}
{{- include "raftboard.resource" (list $ $name $suffix) }}
{{- end }}
{{- end }}
