{{- if .Values.monitoring.prometheusOperator }}
{{- $name := include "streamd.name" . }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{ toJson .Values.monitoring.labels }}
spec:
  # The alerts look for the job "streamd".
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{ include "streamd.labels" . }}
  podMetricsEndpoints:
    - port: http
      relabelings:
        - {action: replace, targetLabel: streamd_cluster, replacement: {{ quote $name }}}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{ toJson .Values.monitoring.labels }}
spec:
  # The rules see only this release, so that another one neither hides nor repeats an alert.
  {{- $release := printf "{namespace=%q,streamd_cluster=%q,job" .Release.Namespace $name }}
  {{- .Files.Get "alerts.yml" | replace "{job" $release | nindent 2 }}
{{- end }}
