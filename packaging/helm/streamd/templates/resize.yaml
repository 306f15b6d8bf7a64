{{- /*
The job "remove" takes nodes out of the cluster before their pods stop. The job "rebalance" gives
new nodes their share. An upgrade that keeps the number of nodes runs neither, so that it also works
on a cluster that is down. A rollback is not rendered again, and always runs both.
*/}}
{{- $name := .Release.Name }}
{{- $replicas := int .Values.replicas }}
{{- $before := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "replicas" 3 | int }}
{{- $hooks := dict
  "remove" (ternary "pre-upgrade,pre-rollback" "pre-rollback" (lt $replicas $before))
  "rebalance" (ternary "post-install,post-upgrade,post-rollback" "post-rollback" (ne $replicas $before)) }}
{{- range $job, $events := $hooks }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ $job }}
  labels: {{ include "streamd.labels" $ }}
  annotations:
    helm.sh/hook: {{ $events }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 10
  template:
    spec:
      {{- include "streamd.pod" $ | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: {{ $job }}
          {{- include "streamd.container" $ | nindent 10 }}
          resources:
            requests: {cpu: 10m, memory: 128Mi}
            limits: {memory: 128Mi}
          env:
            - {name: REDISCLI_AUTH, valueFrom: {{ include "streamd.password" $ }}}
          args:
            - cluster
            - resize
            {{- range until $replicas }}
            - {{ $name }}-{{ . }}
            {{- end }}
            - --addr={{ $name }}-0.{{ $name }}-nodes:6379
            {{- if eq $job "remove" }}
            - --remove-only
            {{- end }}
      {{- with $.Values.tls.secret }}
            - --tls
            - --sni={{ $name }}.{{ $.Release.Namespace }}.svc
            - --cacert=/tls/ca.crt
            - --cert=/tls/tls.crt
            - --key=/tls/tls.key
          volumeMounts:
            - {name: tls, mountPath: /tls, readOnly: true}
      volumes:
        - {name: tls, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
      {{- end }}
{{- end }}
