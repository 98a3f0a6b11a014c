{{- define "raftboard.httpRoute" }}
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
spec:
  parentRefs: {{ toJson .Values.httpRoute.parentRefs }}
  hostnames: {{ toJson .Values.httpRoute.hostnames }}
  rules:
    - backendRefs:
        - {name: {{ include "raftboard.name" . }}, port: 8972}
      # A timeout would cut event streams and claims that wait.
      timeouts: {request: 0s}
{{- end }}

{{- define "raftboard.backendTLSPolicy" }}
{{- $name := include "raftboard.name" . }}
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
spec:
  targetRefs:
    - {group: "", kind: Service, name: {{ $name }}, sectionName: https}
  validation:
    hostname: {{ include "raftboard.serviceHost" . }}
    caCertificateRefs:
      - {group: "", kind: ConfigMap, name: {{ .Values.httpRoute.caConfigMap | default (print $name "-ca") | quote }}}
{{- end }}

{{- if .Values.httpRoute.enabled }}
{{- include "raftboard.resource" (list . "httpRoute" "") }}
{{- include "raftboard.resource" (list . "backendTLSPolicy" "") }}
{{- end }}
