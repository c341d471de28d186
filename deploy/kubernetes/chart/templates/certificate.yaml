{{- if .Values.web.issuer }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ include "starling.name" . }}
  labels: {{- include "starling.labels" . | nindent 4 }}
spec:
  secretName: {{ .Values.web.secret }}
  dnsNames: {{- include "starling.certificateNames" . | fromJsonArray | toYaml | nindent 4 }}
  issuerRef: {name: {{ .Values.web.issuer }}, kind: ClusterIssuer}
{{- end }}
