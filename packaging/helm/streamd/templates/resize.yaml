{{- /*
The job "remove" takes nodes out of the cluster before their pods stop. The job "rebalance" gives
new nodes their share. An upgrade that keeps the number of nodes runs neither, so that it also works
on a cluster that is down.

A rollback is not rendered again, and always runs both. They compare their own revision with the one
in a ConfigMap, and leave the cluster alone if the number of nodes is the same.

kustomize needs unique names. A rollback's job gets a name of its own only if it must: under the
usual name, it replaces the job of an upgrade that has timed out.
*/}}
{{- $name := include "streamd.name" . }}
{{- $replicas := int .Values.replicas }}
{{- $live := include "streamd.live" . | fromJson }}
{{- $revision := include "streamd.revision" . }}
{{- $shrinks := lt $replicas (int $live.replicas) }}
{{- $resizes := or (ne $replicas (int $live.replicas)) (ne $replicas (int $live.releasedReplicas)) }}
{{- $hooks := list
  (dict "job" "remove" "events" "pre-rollback" "record" "revision" "name" (ternary "pre-undo" "" $shrinks))
  (dict "job" "rebalance" "events" "post-rollback" "record" "finished-revision" "name" (ternary "post-undo" "" $resizes)) }}
{{- if $shrinks }}
{{- $hooks = append $hooks (dict "job" "remove" "events" "pre-upgrade") }}
{{- end }}
{{- if $resizes }}
{{- $hooks = append $hooks (dict "job" "rebalance" "events" "post-install,post-upgrade") }}
{{- end }}
{{- range $hook := $hooks }}
{{- $job := $hook.job }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ $hook.name | default $job }}
  labels: {{ include "streamd.labels" $ }}
  annotations:
    helm.sh/hook: {{ $hook.events }}
    helm.sh/hook-output-log-policy: hook-failed
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 10
  # Exit code 2 is a refusal, which a retry does not change.
  podFailurePolicy:
    rules:
      - {action: FailJob, onExitCodes: {operator: In, values: [2]}}
  template:
    spec:
      {{- include "streamd.pod" $ | nindent 6 }}
      {{- with ($.Values.affinity).nodeAffinity }}
      affinity: {nodeAffinity: {{ toJson . }}}
      {{- end }}
      restartPolicy: Never
      containers:
        - name: {{ $job }}
          {{- include "streamd.container" $ | nindent 10 }}
          resources:
            requests: {cpu: 10m, memory: 128Mi}
            limits: {memory: 128Mi}
          env:
            - {name: REDISCLI_AUTH, valueFrom: {{ include "streamd.password" $ }}}
            {{- with $hook.record }}
            - {name: HELM_ROLLBACK_TO, value: {{ quote $revision }}}
            - name: HELM_ROLLBACK_FROM
              valueFrom: {configMapKeyRef: {name: {{ $name }}-{{ . }}, key: revision, optional: true}}
            {{- end }}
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
