{{- if .Values.autoscaling.enabled }}
{{- $name := include "starling.name" . }}
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: {{ $name }}
  labels: {{- include "starling.labels" . | nindent 4 }}
spec:
  scaleTargetRef: {kind: StatefulSet, name: {{ $name }}}
  minReplicaCount: {{ .Values.autoscaling.min }}
  maxReplicaCount: {{ .Values.autoscaling.max }}
  advanced:
    horizontalPodAutoscalerConfig:
      behavior:
        scaleDown: # a removed node hands over all its replicas
          policies: [{type: Pods, value: 1, periodSeconds: 300}]
  triggers:
    - type: prometheus
      metadata:
        serverAddress: {{ .Values.autoscaling.prometheus }}
        query: sum(starling_sessions{namespace="{{ .Release.Namespace }}", service="{{ $name }}-nodes"})
        threshold: {{ .Values.autoscaling.sessions | quote }}
{{- end }}
