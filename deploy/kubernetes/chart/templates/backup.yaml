{{/* Takes the root context, "create" or "restore", and more arguments. Returns the spec of a Job. */}}
{{- define "starling.backupJob" -}}
{{- $root := index . 0 }}
{{- $verb := index . 1 }}
{{- $backup := $root.Values.backup -}}
template:
  metadata:
    # Another name, so that the Services and the disruption budget do not select this pod.
    labels: {{- include "starling.labelsWith" (list $root (merge (dict "app.kubernetes.io/name" "starling-backup") ($root.Values.podLabels | default dict))) | nindent 6 }}
    {{- if $root.Values.istio.enabled }}
    annotations: {sidecar.istio.io/inject: "false"} # a sidecar would keep the Job from ending
    {{- end }}
  spec:
    restartPolicy: Never
    serviceAccountName: {{ include "starling.account" $root }} # for its cloud role
    automountServiceAccountToken: false
    securityContext: {{- include "starling.podSecurityContext" $root | nindent 6 }}
    {{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" }}
    {{- with get $root.Values $field }}
    {{ $field }}: {{ toJson . }}
    {{- end }}
    {{- end }}
    containers:
      - name: {{ $verb }}
        image: {{ include "starling.image" $root | quote }}
        imagePullPolicy: {{ $root.Values.image.pullPolicy }}
        securityContext: {{- include "starling.securityContext" $root | nindent 10 }}
        args:
          - backup
          - {{ $verb }}
          - --context=/cluster/context.json
          - {{ print (eq $verb "create" | ternary "--to=" "--from=") ($backup.claim | empty | ternary $backup.to (clean (print "/archive/" $backup.to))) | quote }}
          {{- with $backup.endpoint }}
          - {{ print "--endpoint=" . | quote }}
          {{- end }}
          {{- if $backup.keySecret }}
          - --key=/key/key
          {{- end }}
          {{- range index . 2 }}
          - {{ quote . }}
          {{- end }}
        env: {{ prepend ($backup.env | default list) (dict "name" "STARLING_HOME" "value" "/tmp") | toJson }}
        {{- range $field := list "envFrom" "resources" }}
        {{- with get $backup $field }}
        {{ $field }}: {{ toJson . }}
        {{- end }}
        {{- end }}
        volumeMounts:
          - {name: cluster, mountPath: /cluster, readOnly: true}
          - {name: tmp, mountPath: /tmp}
          {{- if $backup.keySecret }}
          - {name: key, mountPath: /key, readOnly: true}
          {{- end }}
          {{- if $backup.claim }}
          - {name: archive, mountPath: /archive}
          {{- end }}
    volumes:
      - name: cluster # the pod starts once the nodes have written this key
        secret: {secretName: {{ include "starling.secret" $root }}, defaultMode: 0440, items: [{key: context.json, path: context.json}]}
      - name: tmp
        emptyDir: {sizeLimit: {{ $root.Values.tmpSize | default "1Gi" }}}
      {{- with $backup.keySecret }}
      - name: key
        secret: {secretName: {{ . }}, defaultMode: 0440, items: [{key: key, path: key}]}
      {{- end }}
      {{- with $backup.claim }}
      - name: archive
        persistentVolumeClaim: {claimName: {{ . }}}
      {{- end }}
{{- end }}
{{- $name := include "starling.name" . }}
{{- $backup := .Values.backup | default dict }}
{{- if $backup.restore }}
{{- $job := include "starling.backupJob" (list . "restore" $backup.restoreArgs) }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ trunc 46 $name }}-restore-{{ sha256sum $job | trunc 8 }} # a Job cannot be changed
  labels: {{- include "starling.labels" . | nindent 4 }}
spec:
  backoffLimit: 4 # each attempt continues the last
  {{- $job | nindent 2 }}
{{- else if $backup.to }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ trunc 45 $name }}-backup
  labels: {{- include "starling.labels" . | nindent 4 }}
spec:
  schedule: {{ $backup.schedule | default "0 * * * *" | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: 86400 # a stuck Job would block all later ones
      {{- $keep := printf "--keep=%d" (hasKey $backup "keep" | ternary $backup.keep 48 | int) }}
      {{- include "starling.backupJob" (list . "create" (prepend ($backup.extraArgs | default list) $keep)) | nindent 6 }}
{{- end }}
