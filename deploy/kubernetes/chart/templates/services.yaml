{{- if eq .Values.mode "cluster" }}
{{- $name := include "starling.name" . }}
{{- $port := .Values.service.port }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "starling.labelsWith" (list . .Values.service.labels) | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- if ne .Values.service.type "ClusterIP" }}
  externalTrafficPolicy: {{ .Values.service.externalTrafficPolicy | default "Local" }}
  {{- end }}
  {{- $fields := list "sessionAffinity" "sessionAffinityConfig" "ipFamilyPolicy" "ipFamilies" }}
  {{- if eq .Values.service.type "LoadBalancer" }}
  {{- $fields = concat $fields (list "loadBalancerClass" "loadBalancerIP" "loadBalancerSourceRanges") }}
  {{- end }}
  {{- range $field := $fields }}
  {{- with get $.Values.service $field }}
  {{ $field }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  selector: {{- include "starling.selector" . | nindent 4 }}
  ports:
    {{- range $name, $protocol := dict "quic" "UDP" "https" "TCP" }}
    - name: {{ $name }}
      protocol: {{ $protocol }}
      port: {{ $port }}
      targetPort: {{ $name }}
      {{- with $.Values.service.nodePort }}
      nodePort: {{ . }}
      {{- end }}
    {{- end }}
---
{{- end }}
# Lets Prometheus discover the nodes, and gives the pods of the StatefulSet stable DNS names.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "starling.name" . }}-nodes
  labels:
    {{- include "starling.labelsWith" (list . (dict "app.kubernetes.io/component" "nodes" "app.kubernetes.io/part-of" .Values.cluster)) | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "starling.selector" . | nindent 4 }}
  ports:
    - {name: quic, port: 7400, protocol: UDP}
    - {name: https, port: 7400, protocol: TCP}
