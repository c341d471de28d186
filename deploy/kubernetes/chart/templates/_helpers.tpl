{{- define "starling.name" -}}
{{- if contains "starling" .Release.Name }}{{ .Release.Name }}{{ else }}{{ .Release.Name }}-starling{{ end }}
{{- end }}

{{- define "starling.selector" -}}
app.kubernetes.io/name: starling
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "starling.labels" -}}
{{ include "starling.labelsWith" (list . dict) }}
{{- end }}

{{/* Takes the root context and a map of more labels. */}}
{{- define "starling.labelsWith" -}}
{{- $root := first . }}
{{- merge (dict) (last . | default dict) ($root.Values.commonLabels | default dict) (include "starling.chartLabels" $root | fromYaml) | toYaml }}
{{- end }}

{{- define "starling.chartLabels" -}}
{{ include "starling.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{- define "starling.secret" -}}
{{ include "starling.name" . }}-cluster
{{- end }}

{{- define "starling.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default (printf "v%s" .Chart.AppVersion) }}
{{- end }}

{{/* Not empty if the chart creates the ServiceAccount. "helm upgrade --reuse-values" may leave the values unset. */}}
{{- define "starling.createsAccount" -}}
{{- $create := (.Values.serviceAccount).create }}
{{- if kindIs "bool" $create | ternary $create (eq .Values.mode "cluster") }}true{{ end }}
{{- end }}

{{- define "starling.account" -}}
{{- (.Values.serviceAccount).name | default (include "starling.createsAccount" . | empty | ternary "default" (include "starling.name" .)) }}
{{- end }}

{{/* Not empty if an Ingress or an HTTPRoute leads to the pods. */}}
{{- define "starling.routed" -}}
{{- if or (.Values.ingress).hosts (.Values.httpRoute).parentRefs }}true{{ end }}
{{- end }}

{{/* The public address to which clients reconnect, if the values name one. */}}
{{- define "starling.clientAddress" -}}
{{- if and .Values.web.names (eq .Values.mode "cluster") }}
{{- first .Values.web.names }}:{{ .Values.service.port }}
{{- else }}
{{- with concat ((.Values.ingress).hosts | default list) ((.Values.httpRoute).hostnames | default list) }}
{{- if not (hasPrefix "*" (first .)) }}{{ first . }}:443{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{/*
The names in the web certificate, as JSON. One name per node becomes a wildcard. Let's Encrypt refuses an
order that also lists a name which the wildcard covers.
*/}}
{{- define "starling.certificateNames" -}}
{{- $names := .Values.web.names }}
{{- with .Values.publicAddress }}
{{- $firstLabel := "^[^.]+" }}
{{- $public := splitList ":" . | first }}
{{- if contains "$(" $public }}{{ $public = regexReplaceAll $firstLabel $public "*" }}{{ end }}
{{- range $name := $names }}
{{- if eq $public (regexReplaceAll $firstLabel (lower $name) "*") }}{{ $names = without $names $name }}{{ end }}
{{- end }}
{{- $names = append $names $public | uniq }}
{{- end }}
{{- toJson $names }}
{{- end }}

{{/* Not empty if the values name an address for calls. */}}
{{- define "starling.setsCallAddress" -}}
{{- if or (.Values.calls).pods (hasKey .Values.settings "STARLING_CALL_ADDRESS") }}true{{ end }}
{{- range .Values.extraEnv }}{{ if eq .name "STARLING_CALL_ADDRESS" }}true{{ end }}{{ end }}
{{- end }}

{{/* The selector of the Services for clients. It matches no pod during a restore. */}}
{{- define "starling.clientSelector" -}}
{{ include "starling.selector" . }}
{{- if (.Values.backup).restore }}
starling.im/closed-for: restore
{{- end }}
{{- end }}

{{/* Takes a port and a node port, which may be empty. Returns the TCP and the UDP port of a Service as JSON. */}}
{{- define "starling.ports" -}}
{{- $ports := list }}
{{- range $name, $protocol := dict "quic" "UDP" "https" "TCP" }}
{{- $port := dict "name" $name "protocol" $protocol "port" (first $ | int) "targetPort" $name }}
{{- with last $ }}{{ $_ := set $port "nodePort" (int .) }}{{ end }}
{{- $ports = append $ports $port }}
{{- end }}
{{- toJson $ports }}
{{- end }}

{{/* Not empty unless extraVolumeMounts has its own /tmp. */}}
{{- define "starling.addsTmp" -}}
{{- $paths := list }}
{{- range .Values.extraVolumeMounts }}{{ $paths = append $paths (clean .mountPath) }}{{ end }}
{{- if not (has "/tmp" $paths) }}true{{ end }}
{{- end }}

{{/* Takes a map of default fields and a map of overrides. An override of null removes the field. */}}
{{- define "starling.override" -}}
{{- $fields := first . }}
{{- range $key, $value := last . }}
{{- $_ := set $fields $key $value }}
{{- if kindIs "invalid" $value }}{{ $_ := unset $fields $key }}{{ end }}
{{- end }}
{{- toYaml $fields }}
{{- end }}

{{/* What both modes have in common of a container. */}}
{{- define "starling.container" -}}
name: node
image: {{ include "starling.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
ports:
  - {name: quic, containerPort: 7400, protocol: UDP}
  - {name: https, containerPort: 7400, protocol: TCP}
  {{- if include "starling.routed" . }}
  - {name: http, containerPort: 7480, protocol: TCP}
  {{- end }}
startupProbe:
  httpGet: {path: /livez, port: https, scheme: HTTPS}
  periodSeconds: 2
  failureThreshold: 150
livenessProbe:
  httpGet: {path: /livez, port: https, scheme: HTTPS}
  timeoutSeconds: 5
readinessProbe:
  httpGet: {path: "/healthz?caught_up", port: https, scheme: HTTPS}
  periodSeconds: 2
  timeoutSeconds: 2
securityContext: {{- include "starling.securityContext" . | nindent 2 }}
{{- with .Values.envFrom }}
envFrom: {{- toYaml . | nindent 2 }}
{{- end }}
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
{{- with include "starling.clientAddress" . }}
{{- if not (hasKey $.Values.settings "STARLING_ADVERTISE_CLIENTS") }}
- {name: STARLING_ADVERTISE_CLIENTS, value: {{ quote . }}}
{{- end }}
{{- end }}
{{- with .Values.publicAddress }}
- {name: STARLING_PUBLIC_ADDRESS, value: {{ quote . }}}
{{- end }}
{{- /* Peering addresses that admit only some networks may not serve calls, so "doctor" should warn. */}}
{{- if and (.Values.peering).loadBalancerSourceRanges (not (include "starling.setsCallAddress" .)) }}
- {name: STARLING_CALL_ADDRESS, value: ""}
{{- end }}
{{- $reserve := .Values.storage.reservePercent }}
{{- if and (kindIs "invalid" $reserve) (eq .Values.mode "pop") }}{{ $reserve = 15 }}{{ end }}
{{- if and $reserve (not (hasKey .Values.settings "STARLING_DISK_RESERVE_PERCENT")) }}
- {name: STARLING_DISK_RESERVE_PERCENT, value: {{ int $reserve | quote }}}
{{- end }}
{{- with .Values.trustedProxies }}
- {name: STARLING_TRUSTED_PROXIES, value: {{ join "," . | quote }}}
{{- end }}
{{- if include "starling.routed" . }}
- {name: STARLING_LISTEN_HTTP, value: "0.0.0.0:7480"}
{{- end }}
{{- with .Values.autoscaling }}
{{- if and .enabled (.predictive).enabled }}
{{- $scaling := dict "STARLING_SCALING_SESSIONS_PER_NODE" (int .sessions) "STARLING_SCALING_MIN_NODES" (int .min) "STARLING_SCALING_LEAD" (.predictive.lead | default "30m") }}
{{- range $name, $value := $scaling }}
{{- if not (hasKey $.Values.settings $name) }}
- {name: {{ $name }}, value: {{ $value | quote }}}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- range $name, $value := .Values.settings }}
- name: {{ $name }}
  value: {{ $value | quote }}
{{- end }}
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* The volumes of both modes, and their mounts. */}}
{{- define "starling.volumes" -}}
{{- if include "starling.addsTmp" . }}
- name: starling-tmp
  emptyDir: {sizeLimit: {{ .Values.tmpSize | default "1Gi" }}}
{{- end }}
{{- with .Values.web.secret }}
- name: web
  secret: {secretName: {{ . }}, defaultMode: 0440}
{{- end }}
{{- with .Values.extraVolumes }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "starling.mounts" -}}
{{- if include "starling.addsTmp" . }}
- {name: starling-tmp, mountPath: /tmp}
{{- end }}
{{- if .Values.web.secret }}
- {name: web, mountPath: /web, readOnly: true}
{{- end }}
{{- with .Values.extraVolumeMounts }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "starling.securityContext" -}}
{{- $defaults := dict "readOnlyRootFilesystem" true "allowPrivilegeEscalation" false "capabilities" (dict "drop" (list "ALL")) }}
{{- include "starling.override" (list $defaults .Values.securityContext) }}
{{- end }}

{{- define "starling.podSecurityContext" -}}
{{- $defaults := dict "runAsNonRoot" true "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532 "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- include "starling.override" (list $defaults .Values.podSecurityContext) }}
{{- end }}

{{- define "starling.pod" -}}
terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
serviceAccountName: {{ include "starling.account" . }}
securityContext: {{- include "starling.podSecurityContext" . | nindent 2 }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ . }}
{{- end }}
{{- with .Values.affinity }}
affinity: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.initContainers }}
initContainers: {{- toYaml . | nindent 2 }}
{{- end }}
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
