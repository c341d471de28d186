{{- if eq .Values.mode "cluster" }}
{{- $name := include "starling.name" . }}
# helm test: checks that the Service reaches a ready node.
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-test
  labels:
    {{- merge (dict "app.kubernetes.io/instance" .Release.Name) (.Values.commonLabels | default dict) | toYaml | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  securityContext: {{- include "starling.podSecurityContext" . | nindent 4 }}
  {{- with .Values.imagePullSecrets }}
  imagePullSecrets: {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: netcheck
      image: {{ include "starling.image" . | quote }}
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      args: [netcheck, "{{ $name }}:{{ .Values.service.port }}"]
{{- end }}
