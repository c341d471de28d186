{{- if eq .Values.mode "cluster" }}
{{- $name := include "starling.name" . }}
{{- $ports := include "starling.ports" (list .Values.service.port .Values.service.nodePort) }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "starling.labelsWith" (list . .Values.service.labels) | nindent 4 }}
  # The pods restore these ports if a client-side apply merges them into one.
  annotations: {{- merge (dict "starling.im/ports" $ports) (.Values.service.annotations | default dict) | toYaml | nindent 4 }}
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
  selector: {{- include "starling.clientSelector" . | nindent 4 }}
  ports: {{- fromJsonArray $ports | toYaml | nindent 4 }}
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
