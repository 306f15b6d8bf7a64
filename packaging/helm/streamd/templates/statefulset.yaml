{{- $name := include "streamd.name" . }}
{{- $labels := include "streamd.labels" . }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ $labels }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicas }}
  # The nodes wait for each other when all of them start.
  podManagementPolicy: Parallel
  minReadySeconds: 5
  selector:
    matchLabels: {{ $labels }}
  updateStrategy:
    {{- if include "streamd.held" . }}
    type: OnDelete
    rollingUpdate: null
    {{- else }}
    type: RollingUpdate
    rollingUpdate: {partition: 0}
    {{- end }}
  template:
    {{- $template := include "streamd.podTemplate" . | fromYaml }}
    {{- $_ := set $template.metadata.annotations "streamd/template" (include "streamd.digest" .) }}
    {{- toYaml $template | nindent 4 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
