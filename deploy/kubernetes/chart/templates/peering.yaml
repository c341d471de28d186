{{- $name := include "starling.name" . }}
{{- $peering := .Values.peering | default dict }}
{{- $nodePort := eq (toString $peering.type) "NodePort" }}
{{- range $i, $pod := $peering.pods }}
{{- $port := splitList ":" $pod.address | last }}
{{- $ports := include "starling.ports" (list $port (ternary $port "" $nodePort)) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-{{ $i }}
  labels: {{- include "starling.labels" $ | nindent 4 }}
  annotations:
    {{- merge (dict "starling.im/ports" $ports) ($pod.annotations | default dict) ($peering.annotations | default dict) | toYaml | nindent 4 }}
spec:
  type: {{ ternary "NodePort" "LoadBalancer" $nodePort }}
  # The address of a node port names one host, and the pod may run on another.
  externalTrafficPolicy: {{ ternary "Cluster" "Local" $nodePort }}
  {{- range $field := list "loadBalancerClass" "loadBalancerSourceRanges" }}
  {{- with get $peering $field }}
  {{ $field }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  {{- with $pod.loadBalancerIP }}
  loadBalancerIP: {{ quote . }}
  {{- end }}
  publishNotReadyAddresses: true # a pod needs its peers to become ready
  selector:
    {{- include "starling.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $name }}-{{ $i }}
  ports: {{- fromJsonArray $ports | toYaml | nindent 4 }}
{{- end }}
