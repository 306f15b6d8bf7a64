{{- $name := include "streamd.name" . }}
{{- $labels := include "streamd.labels" . }}
{{- $revision := include "streamd.revision" . }}
# The job before a rollback reads here which revision runs.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-revision
  labels: {{ $labels }}
data:
  revision: {{ quote $revision }}
{{- range $events, $deletion := dict
  "post-install,post-upgrade,post-rollback" "before-hook-creation"
  "post-delete" "before-hook-creation,hook-succeeded" }}
---
# The job after a rollback reads this copy, which changes only after that job. The hook post-delete
# deletes it with the release.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-finished-revision
  labels: {{ $labels }}
  annotations:
    helm.sh/hook: {{ $events }}
    helm.sh/hook-weight: "1"
    helm.sh/hook-delete-policy: {{ $deletion }}
data:
  revision: {{ quote $revision }}
{{- end }}
