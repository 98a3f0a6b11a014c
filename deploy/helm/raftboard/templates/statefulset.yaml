{{- define "raftboard.nodePod" }}
# A node that the majority needs keeps running for up to a week, which leaves time to repair the others.
terminationGracePeriodSeconds: 604800
containers:
  - {{ include "raftboard.overridden" (list . "container" dict) | nindent 4 }}
{{- $nodes := dict "matchLabels" (include "raftboard.nodeLabels" . | fromYaml) | toJson }}
affinity:
  podAntiAffinity:
    {{- if .Values.requireSeparateHosts }}
    requiredDuringSchedulingIgnoredDuringExecution:
      - {topologyKey: kubernetes.io/hostname, labelSelector: {{ $nodes }}}
    {{- end }}
    preferredDuringSchedulingIgnoredDuringExecution:
      {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
      - weight: 100
        podAffinityTerm: {topologyKey: {{ . }}, labelSelector: {{ $nodes }}}
      {{- end }}
{{- end }}

{{- /* Takes (list NAME VALUES), where the values have a size and a storageClass. */}}
{{- define "raftboard.claim" -}}
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: {name: {{ first . }}}
  spec:
    accessModes: [ReadWriteOnce]
    {{- with (last .).storageClass }}
    storageClassName: {{ quote . }}
    {{- end }}
    resources:
      requests: {storage: {{ (last .).size }}}
{{- end }}

{{- /* The size of a claim cannot change. So only a rendering that sees the cluster, and no such StatefulSet in it, departs from the 10Gi of earlier charts. */}}
{{- define "raftboard.defaultVolumeSize" }}
{{- $size := "10Gi" }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "raftboard.name" .) }}
  {{- range .spec.volumeClaimTemplates }}
    {{- if eq .metadata.name "data" }}{{ $size = .spec.resources.requests.storage }}{{ end }}
  {{- end }}
{{- else }}
  {{- /* A cluster answers with a list, even an empty one. */}}
  {{- if lookup "apps/v1" "StatefulSet" .Release.Namespace "" }}{{ $size = "96Gi" }}{{ end }}
{{- end }}
{{- $size }}
{{- end }}

{{- define "raftboard.statefulSet" }}
{{- $stopped := .Values.maintenance.enabled }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  annotations:
    # The check against scaling down reads this, because spec.replicas is 0 during maintenance.
    raftboard/members: {{ quote .Values.replicas }}
spec:
  replicas: {{ $stopped | ternary 0 .Values.replicas }}
  serviceName: {{ include "raftboard.name" . }}-peers
  # No node is ready without the others, so an ordered start would never get past the first.
  podManagementPolicy: Parallel
  # Without a partition, a broken pod that an operator deletes during a rollout could come back with the old values.
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}
  # DNS caches should forget a pod's old address before the next pod stops.
  minReadySeconds: 30
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: {{ .Values.persistence.retention.whenDeleted }}
    whenScaled: {{ .Values.persistence.retention.whenScaled }}
  selector:
    matchLabels: {{ include "raftboard.nodeLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{ include "raftboard.nodeLabels" . | nindent 8 }}
    spec: {{ include "raftboard.overridden" (list . "podSpec" (include "raftboard.nodePod" . | fromYaml)) | nindent 6 }}
  volumeClaimTemplates:
    {{- $size := or .Values.persistence.size (include "raftboard.defaultVolumeSize" .) }}
    {{- include "raftboard.claim" (list "data" (dict "size" $size "storageClass" .Values.persistence.storageClass)) | nindent 4 }}
    {{- if include "raftboard.backupVolumeSize" . }}
    {{- include "raftboard.claim" (list "backups" .Values.backups.volume) | nindent 4 }}
    {{- end }}
{{- end }}
{{- include "raftboard.resource" (list . "statefulSet" "") }}

{{- define "raftboard.podDisruptionBudget" }}
apiVersion: policy/v1
kind: PodDisruptionBudget
spec:
  # A budget computed from the number of nodes can reach 0, which blocks every drain.
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{ include "raftboard.nodeLabels" . | nindent 6 }}
{{- end }}
{{- include "raftboard.resource" (list . "podDisruptionBudget" "") }}
