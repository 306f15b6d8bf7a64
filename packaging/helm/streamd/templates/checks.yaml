{{- /* The checks that values.schema.json cannot express. */}}
{{- $replicas := int .Values.replicas }}
{{- if lt $replicas (int .Values.replicasPerShard) }}
{{- fail "replicas must be at least replicasPerShard" }}
{{- end }}
{{- if and (eq .Values.zones "required") (semverCompare "<1.35.0-0" .Capabilities.KubeVersion.Version) }}
{{- fail "zones: required needs Kubernetes 1.35, which tells a pod its zone" }}
{{- end }}
{{- if and (or .Values.tls.issuerRef .Values.tls.dnsNames) (not .Values.tls.secret) }}
{{- fail "TLS for clients needs tls.secret, the name of the Secret that cert-manager fills" }}
{{- end }}
{{- if and (or .Values.backup.target .Values.restore.from) (not .Values.s3.credentialsSecret) (not .Values.s3.machineRole) }}
{{- fail "backup and restore need s3.credentialsSecret or s3.machineRole" }}
{{- end }}
{{- if and (or .Values.restore.identitySecret .Values.restore.flags) (not .Values.restore.from) }}
{{- fail "a restore needs restore.from" }}
{{- end }}
{{- if has (include "streamd.standalonePort" . | int) (list 6379 9121 16379) }}
{{- fail "settings.standalone-port cannot be 6379, 9121 or 16379, which the chart uses" }}
{{- end }}
{{- range $label, $_ := include "streamd.labels" . | fromYaml }}
{{- if hasKey ($.Values.podLabels | default dict) $label }}
{{- fail (printf "podLabels cannot set %s, by which the chart finds its pods" $label) }}
{{- end }}
{{- end }}
{{- if .Release.IsUpgrade }}
{{- $upgrade := dict "chart" . "name" (include "streamd.name" .) "live" (include "streamd.live" . | fromJson) }}
{{- $_ := set $upgrade "kubectl" (print "kubectl -n " .Release.Namespace) }}
{{- range list "Storage" "Removal" "Rollout" "Hold" }}{{ include (print "streamd.check" .) $upgrade }}{{ end }}
{{- end }}
{{- $certificates := .Values.nodeCertificates }}
{{- if not $certificates.certManager }}
{{- with lookup "v1" "Secret" .Release.Namespace $certificates.secret }}
{{- $files := .data }}
{{- range until $replicas }}
{{- $pod := printf "%s-%d" (include "streamd.name" $) . }}
{{- if not (hasKey $files (print $pod ".crt")) }}
{{- fail (printf "the Secret %s lacks %s.crt: make it with `streamd cluster certs %s`" $certificates.secret $pod $pod) }}
{{- end }}
{{- end }}
{{- end }}
{{- else if gt $replicas (int $certificates.maxReplicas) }}
{{- fail "raise nodeCertificates.maxReplicas to at least replicas" }}
{{- end }}
