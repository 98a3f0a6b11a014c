{{- /* Takes (list CONTEXT NAME COMMAND). */}}
{{- define "raftboard.testStep" }}
- name: {{ index . 1 }}
  {{- include "raftboard.containerBase" (first .) | nindent 2 }}
  args: {{ last . | splitList " " | toJson }}
  env:
    - name: POD_UID
      valueFrom: {fieldRef: {fieldPath: metadata.uid}}
    - {name: RAFTBOARD_BOARD, value: helm-test-$(POD_UID)}
    - {name: RAFTBOARD_ENDPOINTS, value: "{{ include "raftboard.serviceHost" (first .) }}:8970"}
    - {name: RAFTBOARD_TIMEOUT, value: 1m}
    {{- range $name, $value := include "raftboard.clientEnv" . | fromYaml }}
    - {name: {{ $name }}, value: {{ $value }}}
    {{- end }}
  resources:
    requests: {cpu: 50m, memory: 128Mi}
    limits: {memory: 128Mi}
  volumeMounts:
    - {name: tls, mountPath: /tls, readOnly: true}
{{- end }}

{{- /* The image has no shell, so init containers run the steps in order. They use a board of their own. */}}
{{- define "raftboard.testSteps" }}
restartPolicy: Never
initContainers:
{{- include "raftboard.testStep" (list . "create" "board create $(RAFTBOARD_BOARD)") }}
{{- include "raftboard.testStep" (list . "write" "post claims/test 42") }}
{{- include "raftboard.testStep" (list . "read" "get claims/test") }}
{{- include "raftboard.testStep" (list . "claim" "claim --next claims/*") }}
containers:
{{- include "raftboard.testStep" (list . "delete" "board delete $(RAFTBOARD_BOARD) --yes") }}
{{- end }}

{{- define "raftboard.testPod" }}
apiVersion: v1
kind: Pod
metadata:
  labels: {app.kubernetes.io/component: test}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec: {{ include "raftboard.overridden" (list . "podSpec" (include "raftboard.testSteps" . | fromYaml)) | nindent 2 }}
{{- end }}
{{- include "raftboard.resource" (list . "testPod" "-test") }}
