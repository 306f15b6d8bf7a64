{{/* The template of the nodes' pods. Any change to it restarts them. */}}
{{- define "streamd.podTemplate" -}}
{{- $name := include "streamd.name" . }}
{{- $labels := include "streamd.labels" . -}}
metadata:
  labels: {{ merge (fromYaml $labels) (.Values.podLabels | default dict) | toJson }}
  annotations: {{ merge dict .Values.podAnnotations (dict "prometheus.io/scrape" "true" "prometheus.io/port" "9121") | toJson }}
spec:
  {{- include "streamd.pod" . | nindent 2 }}
  {{- with .Values.affinity }}
  affinity: {{ toJson . }}
  {{- end }}
  serviceAccountName: {{ quote .Values.serviceAccountName }}
  terminationGracePeriodSeconds: 60
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: kubernetes.io/hostname
      whenUnsatisfiable: ScheduleAnyway
      labelSelector: {matchLabels: {{ $labels }}}
    {{- if ne .Values.zones "none" }}
    - maxSkew: 1
      topologyKey: topology.kubernetes.io/zone
      labelSelector: {matchLabels: {{ $labels }}}
      {{- if eq .Values.zones "required" }}
      whenUnsatisfiable: DoNotSchedule
      minDomains: 3
      {{- else }}
      whenUnsatisfiable: ScheduleAnyway
      {{- end }}
    {{- end }}
  initContainers:
    - name: init
      {{- $args := list "cluster" "init-pod" "$(POD_NAME)" "/data" }}
      {{- with .Values.restore }}
      {{- if .from }}{{ $args = concat $args (list "--" .from) .flags }}{{ end }}
      {{- if .identitySecret }}{{ $args = append $args "--identity=/identity/identity" }}{{ end }}
      {{- end }}
      args: {{ toJson $args }}
      {{- include "streamd.node" . | nindent 6 }}
        {{- if .Values.restore.identitySecret }}
        - {name: identity, mountPath: /identity, readOnly: true}
        {{- end }}
  containers:
    - name: streamd
      ports:
        - {name: redis, containerPort: 6379}
        - {name: peers, containerPort: 16379}
        - {name: http, containerPort: 9121}
        {{- with include "streamd.standalonePort" . }}
        - {name: standalone, containerPort: {{ . }}}
        {{- end }}
      readinessProbe:
        httpGet: {path: "/readyz?scope=node", port: http}
        periodSeconds: 2
        timeoutSeconds: 5
      livenessProbe:
        httpGet: {path: /livez, port: http}
        periodSeconds: 10
        timeoutSeconds: 10
        failureThreshold: 6
      {{- include "streamd.node" . | nindent 6 }}
        {{- if .Values.tls.secret }}
        - {name: tls, mountPath: /tls, readOnly: true}
        {{- end }}
  volumes:
    - {name: tmp, emptyDir: {}}
    - name: certs
      {{- if .Values.nodeCertificates.certManager }}
      projected:
        defaultMode: 0440
        sources:
          - secret: {name: {{ $name }}-0-node, items: [{key: ca.crt, path: ca.crt}]}
          {{- range until (int .Values.nodeCertificates.maxReplicas) }}
          - secret:
              name: {{ $name }}-{{ . }}-node
              optional: {{ ge . 3 }}
              items: [{key: tls.crt, path: {{ $name }}-{{ . }}.crt}, {key: tls.key, path: {{ $name }}-{{ . }}.key}]
          {{- end }}
      {{- else }}
      secret: {secretName: {{ quote .Values.nodeCertificates.secret }}, defaultMode: 0440}
      {{- end }}
    {{- with .Values.tls.secret }}
    - {name: tls, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
    {{- end }}
    {{- with .Values.s3.credentialsSecret }}
    - {name: s3, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
    {{- end }}
    {{- with .Values.restore.identitySecret }}
    # Pods still start when the private key is deleted after the restore.
    - {name: identity, secret: {secretName: {{ quote . }}, defaultMode: 0440, optional: true}}
    {{- end }}
{{- end }}

{{/* Each pod has this digest as an annotation, which shows whether an upgrade would restart it. */}}
{{- define "streamd.digest" -}}
{{ include "streamd.podTemplate" . | fromYaml | toJson | sha256sum | trunc 16 }}
{{- end }}
