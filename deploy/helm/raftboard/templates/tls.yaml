{{- define "raftboard.caSecret" }}
apiVersion: v1
kind: Secret
metadata:
  # The volumes outlive the release by default, so the authority that clients trust does too.
  annotations: {helm.sh/resource-policy: keep}
type: kubernetes.io/tls
data:
  tls.crt: {{ b64enc .ca.Cert }}
  tls.key: {{ b64enc .ca.Key }}
{{- end }}

{{- /* Clients mount this one, because either Secret would make them operators. */}}
{{- define "raftboard.caConfigMap" }}
apiVersion: v1
kind: ConfigMap
data:
  ca.crt: {{ quote .ca.Cert }}
{{- end }}

{{- define "raftboard.tlsSecret" }}
{{- $name := include "raftboard.name" . }}
{{- $short := print $name "." .Release.Namespace }}
{{- $names := list (print "*." (include "raftboard.peerDomain" .)) (include "raftboard.serviceHost" .) (print $short ".svc") $short $name "localhost" }}
{{- $tls := .Values.tls }}
{{- $pair := genSignedCertWithKey $name (append $tls.extraIPs "127.0.0.1") (concat $names $tls.extraDNSNames) (int $tls.days) .ca (genPrivateKey "ecdsa") }}
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
data:
  ca.crt: {{ b64enc .ca.Cert }}
  tls.crt: {{ b64enc $pair.Cert }}
  tls.key: {{ b64enc $pair.Key }}
{{- end }}

{{- if not .Values.tls.existingSecret }}
{{- $name := print (include "raftboard.name" .) "-ca" }}
{{- $ca := genCAWithKey $name 3650 (genPrivateKey "ecdsa") }}
{{- with lookup "v1" "Secret" .Release.Namespace $name }}
  {{- $ca = buildCustomCert (get .data "tls.crt") (get .data "tls.key") }}
{{- end }}
{{- $context := set (pick . "Values" "Release" "Chart") "ca" $ca }}
{{- include "raftboard.resource" (list $context "caSecret" "-ca") }}
{{- include "raftboard.resource" (list $context "caConfigMap" "-ca") }}
{{- include "raftboard.resource" (list $context "tlsSecret" "-tls") }}
{{- end }}
