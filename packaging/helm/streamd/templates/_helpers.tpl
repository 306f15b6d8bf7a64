{{/*
`helm upgrade --reuse-values` also reuses the defaults of the old chart. So the templates must work
without any value that is newer than the chart's first version.
*/}}

{{- define "streamd.name" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{- define "streamd.labels" -}}
{app.kubernetes.io/name: streamd, app.kubernetes.io/instance: {{ include "streamd.name" . | quote }}}
{{- end }}

{{/* The part of a pod's spec that nodes and jobs share. */}}
{{- define "streamd.pod" -}}
enableServiceLinks: false
automountServiceAccountToken: false
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "streamd.container" -}}
image: {{ quote .Values.image }}
imagePullPolicy: {{ .Values.imagePullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "streamd.password" -}}
{secretKeyRef: {name: {{ quote .Values.passwordSecret }}, key: password}}
{{- end }}

{{/* The standalone port, or nothing. The default gives way to a listener of the user's settings. */}}
{{- define "streamd.standalonePort" -}}
{{- $settings := .Values.settings | default dict }}
{{- $default := 6380 }}
{{- range pick $settings "port" "tls-port" "http-port" "cluster-port" "sentinel-port" }}
  {{- if eq (int .) $default }}{{ $default = 0 }}{{ end }}
{{- end }}
{{- dig "standalone-port" $default $settings | int | default "" }}
{{- end }}

{{/* The settings that follow from the values. None depends on replicas: scaling restarts no pod. */}}
{{- define "streamd.settings" -}}
{{- $name := include "streamd.name" . }}
standalone-port: {{ include "streamd.standalonePort" . | quote }}
http-port: 9121
metrics-without-login: {{ .Values.monitoring.withoutLogin }}
stream-memory: {{ quote .Values.streamMemory }}
cluster-enabled: true
cluster-port: 16379
cluster-name: $(POD_NAME)
cluster-peers: {{ range until 3 }}{{ if . }},{{ end }}{{ $name }}-{{ . }}={{ $name }}-{{ . }}.{{ $name }}-nodes:16379{{ end }}
cluster-shards: {{ .Values.shards }}
cluster-replicas: {{ .Values.replicasPerShard }}
cluster-repair-after: {{ quote .Values.repairAfter }}
cluster-announce-ip: $(POD_IP)
cluster-machine: $(POD_MACHINE)
cluster-forward: true
cluster-tls-ca-file: /certs/ca.crt
cluster-tls-cert-file: /certs/$(POD_NAME).crt
cluster-tls-key-file: /certs/$(POD_NAME).key
{{- if ne .Values.zones "none" }}
cluster-zone: $(POD_ZONE)
{{- end }}
{{- if .Values.tls.secret }}
port: 0
tls-port: 6379
tls-cluster: true
tls-auth-clients: false
tls-ca-cert-file: /tls/ca.crt
tls-cert-file: /tls/tls.crt
tls-key-file: /tls/tls.key
cluster-announce-hostname: $(POD_NAME).{{ $name }}-nodes.{{ .Release.Namespace }}.svc
cluster-preferred-endpoint-type: hostname
{{- end }}
backup-target: {{ quote .Values.backup.target }}
backup-keep: {{ .Values.backup.keep }}
backup-recipient: {{ join " " .Values.backup.recipients | quote }}
backup-endpoint: {{ quote .Values.s3.endpoint }}
backup-region: {{ quote .Values.s3.region }}
backup-machine-role: {{ .Values.s3.machineRole }}
{{- if .Values.s3.credentialsSecret }}
backup-credentials-file: /s3/credentials
{{- end }}
{{- end }}

{{/* The part of a container that the server and its init container share. It ends with mounts. */}}
{{- define "streamd.node" -}}
{{ include "streamd.container" . }}
resources:
  requests: {cpu: {{ quote .Values.cpu }}, memory: {{ .Values.memory }}}
  limits: {memory: {{ .Values.memory }}}
env:
  - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
  - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
  - {name: POD_MACHINE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
  - {name: POD_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
  - {name: STREAMD_REQUIREPASS, valueFrom: {{ include "streamd.password" . }}}
  - {name: REDISCLI_AUTH, valueFrom: {{ include "streamd.password" . }}}
  {{- $settings := include "streamd.settings" . | fromYaml }}
  {{- range $name, $value := .Values.settings }}{{ $_ := set $settings $name $value }}{{ end }}
  {{- range $name, $value := $settings }}
  {{- if kindIs "bool" $value }}{{ $value = ternary "yes" "no" $value }}{{ end }}
  {{- if kindIs "float64" $value }}{{ $value = int64 $value }}{{ end }}
  {{- if toString $value }}
  - {name: STREAMD_{{ upper $name | replace "-" "_" }}, value: {{ quote $value }}}
  {{- end }}
  {{- end }}
volumeMounts:
  - {name: data, mountPath: /data}
  - {name: tmp, mountPath: /tmp}
  - {name: certs, mountPath: /certs, readOnly: true}
  {{- if .Values.s3.credentialsSecret }}
  - {name: s3, mountPath: /s3, readOnly: true}
  {{- end }}
{{- end }}
