{{- if and .Values.istio.enabled (eq .Values.mode "cluster") }}
{{- $name := include "starling.name" . }}
# Nodes authenticate themselves with TLS, on a port that Istio does not intercept.
apiVersion: security.istio.io/v1
kind: PeerAuthentication
metadata:
  name: {{ $name }}
  labels: {{- include "starling.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "starling.selector" . | nindent 6 }}
  portLevelMtls:
    7400: {mode: DISABLE}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata:
  name: {{ $name }}
  labels: {{- include "starling.labels" . | nindent 4 }}
spec:
  host: {{ $name }}.{{ .Release.Namespace }}.svc.cluster.local
  trafficPolicy:
    tls: {mode: DISABLE}
{{- end }}
