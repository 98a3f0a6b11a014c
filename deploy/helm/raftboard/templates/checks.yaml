{{- /* Refusals that values.schema.json cannot express. This file renders nothing. */}}
{{- $name := include "raftboard.name" . }}
{{- $replicas := int .Values.replicas }}
{{- $confirmed := int .Values.confirmScaleDownTo }}

{{- if not (regexMatch "^[a-z][a-z0-9-]{0,49}$" $name) }}
  {{- fail (printf "choose another release name: %q must begin with a letter, and have no dots and at most 50 characters" $name) }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $members := max .spec.replicas (dig "metadata" "annotations" "raftboard/members" 0 .) }}
  {{- if and (lt $replicas $members) (ne $confirmed $replicas) }}
    {{- fail (printf "going from %d to %d replicas can lose the majority: first run `raftboard node remove` for %s-%d and every later pod, then set confirmScaleDownTo=%d" $members $replicas $name $replicas $replicas) }}
  {{- end }}

  {{- $hasVolume := false }}
  {{- range .spec.volumeClaimTemplates }}{{ $hasVolume = or $hasVolume (eq .metadata.name "backups") }}{{ end }}
  {{- if eq $hasVolume (include "raftboard.backupVolumeSize" $ | empty) }}
    {{- fail (printf "Kubernetes does not let an upgrade add or drop backups.volume: first run `kubectl delete statefulset %s --cascade=orphan`, and follow \"A volume for the backups\" in docs/kubernetes.md" $name) }}
  {{- end }}

  {{- /* A rollout begins with the last pod. Nodes of earlier releases do not wait for the majority, so only this protects them. */}}
  {{- $pods := int .spec.replicas }}
  {{- $unready := list }}
  {{- range until $pods }}
    {{- $pod := lookup "v1" "Pod" $.Release.Namespace (print $name "-" .) }}
    {{- $ready := false }}
    {{- range dig "status" "conditions" list $pod }}{{ $ready = or $ready (and (eq .type "Ready") (eq .status "True")) }}{{ end }}
    {{- if or (not $ready) (dig "metadata" "deletionTimestamp" "" $pod) }}{{ $unready = append $unready (print $name "-" .) }}{{ end }}
  {{- end }}
  {{- $rolls := and (ge $replicas $pods) (not $.Values.maintenance.enabled) }}
  {{- $needsLast := and $unready (eq (len $unready) (div $pods 2 | int)) (not (has (print $name "-" (sub $pods 1)) $unready)) }}
  {{- if and $rolls $needsLast (ne (int $.Values.confirmRepair) $.Release.Revision) }}
    {{- fail (printf "%s %s not ready, so the cluster cannot lose another node: wait, or see `kubectl describe pod %s`. If this upgrade is the repair, add --set confirmRepair=%d, and follow \"Upgrade while a pod is down\" in docs/kubernetes.md" (join " and " $unready) (len $unready | plural "is" "are") (first $unready) $.Release.Revision) }}
  {{- end }}
{{- end }}
{{- if and $confirmed (ne $confirmed $replicas) }}
  {{- fail "confirmScaleDownTo differs from replicas: set it to 0, so that it cannot confirm a later change" }}
{{- end }}

{{- if and (not (include "raftboard.backupVolumeSize" .)) .Values.backups.volume.storageClass }}
  {{- fail "backups.volume.storageClass needs backups.volume.size, without which the backups share the node's volume" }}
{{- end }}

{{- with .Values.attachments }}
  {{- if and .bucket .existingClaim }}
    {{- fail "a cluster has one store: set either attachments.bucket or attachments.existingClaim" }}
  {{- end }}
  {{- if and (or .endpoint .region .existingSecret) (not .bucket) }}
    {{- fail "the endpoint, region and existingSecret of attachments belong to a bucket: set attachments.bucket to s3://BUCKET/PREFIX" }}
  {{- end }}
{{- end }}

{{- with .Values.maintenance }}
  {{- if and .enabled (eq $.Values.persistence.retention.whenScaled "Delete") }}
    {{- fail "maintenance scales to zero, which would delete every volume: set persistence.retention.whenScaled=Retain" }}
  {{- end }}
  {{- if and .command (not .enabled) }}
    {{- fail "maintenance.command needs maintenance.enabled=true; to end maintenance, also pass --set maintenance.command=" }}
  {{- end }}
  {{- if and .command (or (kindIs "invalid" .ordinal) (ge (int .ordinal) $replicas)) }}
    {{- fail (printf "set maintenance.ordinal to the number of the pod whose volume the command gets, from 0 to %d" (sub $replicas 1)) }}
  {{- end }}
  {{- /* A rollback creates the Job of its revision again, and skips these checks. So the command itself must refuse a second run. */}}
  {{- $command := .command | default "" }}
  {{- $recovers := and (has "recover" (splitList " " $command)) (contains "--yes" $command) }}
  {{- if and $recovers (not (contains "--at-index" $command)) }}
    {{- fail "a rollback would repeat this recovery: add --at-index to maintenance.command, with the index that `recover --dry-run` shows" }}
  {{- end }}
{{- end }}

{{- if and .Values.prometheusRule.enabled (not .Values.serviceMonitor.enabled) }}
  {{- fail "the alert rules select the ServiceMonitor's job: set serviceMonitor.enabled=true" }}
{{- end }}

{{- with .Values.httpRoute }}
  {{- if and .enabled (not (and .parentRefs .hostnames)) }}
    {{- fail "set httpRoute.parentRefs and httpRoute.hostnames: a node answers only to names that it knows" }}
  {{- end }}
  {{- if and .enabled $.Values.tls.existingSecret (not .caConfigMap) }}
    {{- fail "set httpRoute.caConfigMap to a ConfigMap with the ca.crt of tls.existingSecret, so that the gateway can verify the nodes" }}
  {{- end }}
{{- end }}
