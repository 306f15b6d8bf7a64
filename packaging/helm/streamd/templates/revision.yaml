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
---
# The job after a rollback reads this copy, which changes only after that job. As a hook, it
# outlives the release; the next install replaces it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-finished-revision
  labels: {{ $labels }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-weight: "1"
    helm.sh/hook-delete-policy: before-hook-creation
data:
  revision: {{ quote $revision }}
