{{- define "starling.name" -}}
{{- if contains "starling" .Release.Name }}{{ .Release.Name }}{{ else }}{{ .Release.Name }}-starling{{ end }}
{{- end }}

{{- define "starling.selector" -}}
app.kubernetes.io/name: starling
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "starling.labels" -}}
{{ include "starling.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{- define "starling.secret" -}}
{{ include "starling.name" . }}-cluster
{{- end }}

{{/* What both modes have in common of a container. */}}
{{- define "starling.container" -}}
name: node
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default (printf "v%s" .Chart.AppVersion) }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
ports:
  - {name: quic, containerPort: 7400, protocol: UDP}
  - {name: https, containerPort: 7400, protocol: TCP}
startupProbe:
  httpGet: {path: /livez, port: https, scheme: HTTPS}
  periodSeconds: 2
  failureThreshold: 150
livenessProbe:
  httpGet: {path: /livez, port: https, scheme: HTTPS}
  timeoutSeconds: 5
readinessProbe:
  httpGet: {path: /healthz, port: https, scheme: HTTPS}
  periodSeconds: 2
  timeoutSeconds: 2
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
resources:
  {{- toYaml .Values.resources | nindent 2 }}
{{- end }}

{{- define "starling.env" -}}
- name: POD_NAME
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
- name: HOST_IP
  valueFrom: {fieldRef: {fieldPath: status.hostIP}}
- name: REGION
  {{- if .Values.region }}
  value: {{ .Values.region | quote }}
  {{- else }}
  valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/region']"}}
  {{- end }}
{{- if not (hasKey .Values.settings "STARLING_ZONE") }}
- name: STARLING_ZONE
  valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
{{- end }}
{{- if .Values.web.secret }}
- {name: STARLING_WEB_CERT, value: /web/tls.crt}
- {name: STARLING_WEB_KEY, value: /web/tls.key}
{{- end }}
{{- if and .Values.web.names (eq .Values.mode "cluster") (not (hasKey .Values.settings "STARLING_ADVERTISE_CLIENTS")) }}
- {name: STARLING_ADVERTISE_CLIENTS, value: "{{ first .Values.web.names }}:{{ .Values.service.port }}"}
{{- end }}
{{- range $name, $value := .Values.settings }}
- name: {{ $name }}
  value: {{ $value | quote }}
{{- end }}
{{- end }}

{{- define "starling.web" -}}
- name: web
  secret: {secretName: {{ .Values.web.secret }}, defaultMode: 0440}
{{- end }}

{{- define "starling.pod" -}}
terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
