{{- define "raftboard.service" }}
apiVersion: v1
kind: Service
spec:
  selector: {{ include "raftboard.nodeLabels" . | nindent 4 }}
  ports:
    - {name: grpc, port: 8970, targetPort: grpc, appProtocol: tls}
    - {name: https, port: 8972, targetPort: https, appProtocol: https}
{{- end }}
{{- include "raftboard.resource" (list . "service" "") }}

{{- define "raftboard.peerService" }}
apiVersion: v1
kind: Service
metadata:
  labels: {app.kubernetes.io/component: peers}
spec:
  clusterIP: None
  # Nodes must find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: {{ include "raftboard.nodeLabels" . | nindent 4 }}
  ports:
    - {name: grpc, port: 8970, targetPort: grpc, appProtocol: tls}
    - {name: raft, port: 8971, targetPort: raft, appProtocol: tls}
    - {name: admin, port: 8973, targetPort: admin, appProtocol: http}
{{- end }}
{{- include "raftboard.resource" (list . "peerService" "-peers") }}

{{- define "raftboard.networkPolicy" }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
spec:
  podSelector:
    matchLabels: {{ include "raftboard.nodeLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 8970}, {port: 8972}]
    - ports: [{port: 8971}]
      from:
        - podSelector:
            matchLabels: {{ include "raftboard.nodeLabels" . | nindent 14 }}
    # A rule with an empty list would admit everybody.
    {{- with .Values.networkPolicy.adminFrom }}
    - ports: [{port: 8973}]
      from: {{ toJson . }}
    {{- end }}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
{{- include "raftboard.resource" (list . "networkPolicy" "") }}
{{- end }}
