{{/* What the nodes, the maintenance job and the test pod share. It meets the restricted pod security level. */}}
{{- define "raftboard.podSpec" -}}
automountServiceAccountToken: false
# Service links would add variables that begin with RAFTBOARD_.
enableServiceLinks: false
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  # Without fsGroup, only root could read the key and write to the volume.
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
volumes:
  - name: tls
    secret:
      secretName: {{ .Values.tls.existingSecret | default (print (include "raftboard.name" .) "-tls") | quote }}
      defaultMode: 0440
  - name: tmp
    emptyDir: {}
  {{- with (.Values.attachments).existingClaim }}
  - name: attachments
    persistentVolumeClaim: {claimName: {{ quote . }}}
  {{- end }}
{{- end }}

{{- define "raftboard.containerBase" -}}
{{- $missing := "no image is published: build one from deploy/Dockerfile, and set image.repository and image.tag" -}}
image: "{{ required $missing .Values.image.repository }}:{{ required $missing .Values.image.tag | include "raftboard.text" }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* Helm would print the number 1000000 from a values file as 1e+06. */}}
{{- define "raftboard.text" }}{{ kindIs "string" . | ternary . (toJson .) }}{{ end }}

{{/* With these variables a command signs in with the node's certificate. */}}
{{- define "raftboard.clientEnv" -}}
RAFTBOARD_CACERT: /tls/ca.crt
RAFTBOARD_CERT: /tls/tls.crt
RAFTBOARD_KEY_FILE: /tls/tls.key
{{- end }}

{{/* Prints the size of the volume for backups, or nothing. Values that --reuse-values took from an older chart lack it. */}}
{{- define "raftboard.backupVolumeSize" }}
{{- (required "the values of the earlier chart lack backups: upgrade with --reset-then-reuse-values instead of --reuse-values" .Values.backups).volume.size }}
{{- end }}

{{- define "raftboard.nodeEnv" -}}
{{- $domain := include "raftboard.peerDomain" . }}
{{- $peers := list }}
{{- range until (int .Values.replicas) }}
  {{- $peers = append $peers (printf "%s-%d.%s:8970" (include "raftboard.name" $) . $domain) }}
{{- end }}
{{- $memory := .Values.resources.memory }}
{{- $mebibytes := mul (regexFind "[0-9]+" $memory) (hasSuffix "Gi" $memory | ternary 1024 1) }}
GOMEMLIMIT: {{ div (mul $mebibytes 80) 100 }}MiB
RAFTBOARD_NODE_NAME: $(POD_NAME)
RAFTBOARD_ADVERTISE: $(POD_NAME).{{ $domain }}
RAFTBOARD_ENDPOINTS: $(POD_NAME).{{ $domain }}:8970
RAFTBOARD_JOIN: {{ join "," $peers }}
RAFTBOARD_BOOTSTRAP_EXPECT: {{ .Values.replicas }}
# The top of the volume belongs to root, and may hold lost+found.
RAFTBOARD_DATA_DIR: /var/lib/raftboard/data
RAFTBOARD_GRPC_ADDR: ":8970"
RAFTBOARD_RAFT_ADDR: ":8971"
RAFTBOARD_HTTP_ADDR: ":8972"
RAFTBOARD_ADMIN_ADDR: ":8973"
# The Service needs a moment to drop a pod that stops.
RAFTBOARD_DRAIN_DELAY: 5s
# The controller deletes the next pod of a rollout even while an earlier one is down, so the node itself must wait.
RAFTBOARD_KEEP_MAJORITY: true
{{- if (.Values.backups).enabled }}
RAFTBOARD_BACKUP_EVERY: {{ .Values.backups.every }}
RAFTBOARD_BACKUP_KEEP: {{ .Values.backups.keep }}
RAFTBOARD_BACKUP_DIR: /var/lib/raftboard/backups
{{- if .Values.backups.compress }}
RAFTBOARD_BACKUP_COMPRESS: zstd
{{- end }}
{{- end }}
{{- with .Values.attachments }}
{{- $store := empty .existingClaim | ternary .bucket "/attachments/store" }}
{{- range $name, $value := dict "RAFTBOARD_ATTACHMENTS" $store "AWS_ENDPOINT_URL" .endpoint "AWS_REGION" .region }}
{{- if $value }}
{{ $name }}: {{ quote $value }}
{{- end }}
{{- end }}
{{- end }}
RAFTBOARD_TLS_CA: /tls/ca.crt
RAFTBOARD_TLS_CERT: /tls/tls.crt
RAFTBOARD_TLS_KEY: /tls/tls.key
{{- if .Values.httpRoute.enabled }}
RAFTBOARD_HTTP_HOST: {{ join "," .Values.httpRoute.hostnames | quote }}
{{- end }}
{{ include "raftboard.clientEnv" . }}
{{- end }}

{{- define "raftboard.container" -}}
name: raftboard
{{ include "raftboard.containerBase" . }}
args: [serve]
env:
  - name: POD_NAME
    valueFrom: {fieldRef: {fieldPath: metadata.name}}
  {{- range $name, $value := mustMergeOverwrite (include "raftboard.nodeEnv" . | fromYaml) .Values.env }}
  - {name: {{ quote $name }}, value: {{ include "raftboard.text" $value | quote }}}
  {{- end }}
  {{- with $secret := (.Values.attachments).existingSecret }}
  {{- range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" }}
  - name: {{ . }}
    valueFrom:
      secretKeyRef: {name: {{ quote $secret }}, key: {{ . }}}
  {{- end }}
  {{- end }}
ports:
  - {name: grpc, containerPort: 8970}
  - {name: raft, containerPort: 8971}
  - {name: https, containerPort: 8972}
  - {name: admin, containerPort: 8973}
startupProbe:
  httpGet: {path: /livez, port: admin}
  periodSeconds: 2
  timeoutSeconds: 5
  failureThreshold: 150
  terminationGracePeriodSeconds: 60
# /livez needs no majority, so a partition does not get the survivors killed.
livenessProbe:
  httpGet: {path: /livez, port: admin}
  timeoutSeconds: 5
  failureThreshold: 6
  # A node that hangs must not get the pod's long grace period.
  terminationGracePeriodSeconds: 60
readinessProbe:
  httpGet: {path: /readyz, port: admin}
  {{- if semverCompare "<1.34.0-0" .Capabilities.KubeVersion.Version }}
  # These versions ignore minReadySeconds in a StatefulSet whose pods start in parallel.
  initialDelaySeconds: 30
  {{- end }}
  periodSeconds: 2
  timeoutSeconds: 5
resources:
  requests: {cpu: {{ quote .Values.resources.cpu }}, memory: {{ .Values.resources.memory }}}
  limits: {memory: {{ .Values.resources.memory }}}
volumeMounts:
  - {name: data, mountPath: /var/lib/raftboard}
  {{- if include "raftboard.backupVolumeSize" . }}
  - {name: backups, mountPath: /var/lib/raftboard/backups}
  {{- end }}
  {{- if (.Values.attachments).existingClaim }}
  - {name: attachments, mountPath: /attachments}
  {{- end }}
  - {name: tls, mountPath: /tls, readOnly: true}
  - {name: tmp, mountPath: /tmp}
{{- end }}
