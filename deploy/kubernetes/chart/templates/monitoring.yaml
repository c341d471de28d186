{{- if .Values.monitoring.enabled }}
{{- $name := include "starling.name" . }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{- include "starling.labelsWith" (list . .Values.monitoring.labels) | nindent 4 }}
spec:
  jobLabel: app.kubernetes.io/part-of # rules and dashboards expect one job per cluster
  selector:
    matchLabels:
      {{- include "starling.selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    - port: https
      scheme: https
      path: /metrics
      tlsConfig: {insecureSkipVerify: true} # the certificate names the cluster, not a host
{{- if .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{- include "starling.labelsWith" (list . .Values.monitoring.labels) | nindent 4 }}
spec:
  {{- .Files.Get "rules.yaml" | nindent 2 }}
{{- end }}
{{- end }}
