{{- /* The job has a stopped node's name, environment and volume, and runs another command with them. */}}
{{- define "raftboard.maintenanceJob" }}
{{- $node := printf "%s-%d" (include "raftboard.name" .) (int .Values.maintenance.ordinal) }}
{{- $container := include "raftboard.overridden" (list . "container" dict) | replace "$(POD_NAME)" $node | fromYaml }}
{{- $container = omit $container "ports" "startupProbe" "livenessProbe" "readinessProbe" }}
{{- $_ := set $container "args" (splitList " " .Values.maintenance.command | compact) }}
{{- $pod := include "raftboard.overridden" (list . "podSpec" (dict "restartPolicy" "Never" "containers" (list $container))) | fromYaml }}
{{- $_ = set $pod "volumes" (append $pod.volumes (dict "name" "data" "persistentVolumeClaim" (dict "claimName" (print "data-" $node)))) }}
{{- if include "raftboard.backupVolumeSize" . }}
{{- $_ = set $pod "volumes" (append $pod.volumes (dict "name" "backups" "persistentVolumeClaim" (dict "claimName" (print "backups-" $node)))) }}
{{- end }}
apiVersion: batch/v1
kind: Job
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {{ include "raftboard.releaseLabels" . | nindent 8 }}
        app.kubernetes.io/component: maintenance
    spec: {{ toJson $pod }}
{{- end }}

{{- /* The name depends on the command, so a new command runs and a repeated upgrade runs nothing. */}}
{{- if .Values.maintenance.command }}
{{- include "raftboard.resource" (list . "maintenanceJob" (toJson .Values.maintenance | sha256sum | trunc 8 | print "-job-")) }}
{{- end }}
