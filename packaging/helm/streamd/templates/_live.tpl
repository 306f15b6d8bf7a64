{{/*
The state of the running release, as JSON. `helm template` sees none.

  set               the StatefulSet, or {}
  replicas          the number of its pods; a new cluster begins with 3
  releasedReplicas  the number that Helm set last, which differs after `kubectl scale`
  pods              name, ready and digest of each, in the order of their numbers
  disown            a JSON patch that ends kubectl's ownership of replicas and of the pods' spec, or []
*/}}
{{- define "streamd.live" -}}
{{- $name := include "streamd.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $set := lookup "apps/v1" "StatefulSet" $namespace $name }}
{{- $replicas := dig "spec" "replicas" 3 $set | int }}
{{- if and .Release.IsUpgrade (not $set) }}
  {{- /* The pods have no StatefulSet while their volumes grow. */}}
  {{- range (lookup "v1" "Pod" $namespace "").items }}
    {{- if eq (.spec.subdomain | default "") (print $name "-nodes") }}
      {{- $replicas = splitList "-" .metadata.name | last | add1 | max $replicas | int }}
    {{- end }}
  {{- end }}
{{- end }}
{{- $pods := list }}
{{- range until $replicas }}
  {{- $pod := lookup "v1" "Pod" $namespace (print $name "-" .) }}
  {{- $ready := false }}
  {{- range dig "status" "conditions" list $pod }}
    {{- if and (eq .type "Ready") (eq .status "True") }}{{ $ready = not $pod.metadata.deletionTimestamp }}{{ end }}
  {{- end }}
  {{- $digest := dig "metadata" "annotations" "streamd/template" "" $pod }}
  {{- $pods = append $pods (dict "name" (print $name "-" .) "ready" $ready "digest" $digest) }}
{{- end }}
{{- $disown := list }}
{{- range $i, $owner := dig "metadata" "managedFields" list $set }}
  {{- $fields := dig "fieldsV1" "f:spec" dict $owner }}
  {{- $byHand := or (hasPrefix "kubectl" $owner.manager) (eq (toString $owner.subresource) "scale") }}
  {{- if and $byHand (or (hasKey $fields "f:replicas") (dig "f:template" "f:spec" nil $fields)) }}
    {{- $path := print "/metadata/managedFields/" $i }}
    {{- $test := dict "op" "test" "path" (print $path "/manager") "value" $owner.manager }}
    {{- $disown = concat (list $test (dict "op" "remove" "path" $path)) $disown }}
  {{- end }}
{{- end }}
{{- $record := lookup "v1" "ConfigMap" $namespace (print $name "-revision") | dig "data" "revision" "{}" | fromJson }}
{{- dict "set" $set "replicas" $replicas "releasedReplicas" ($record.replicas | default $replicas)
  "pods" $pods "disown" $disown | toJson }}
{{- end }}

{{/* Not empty if this upgrade restarts no pod. */}}
{{- define "streamd.held" -}}
{{ if eq (int (.Values.rollout).hold) .Release.Revision }}yes{{ end }}
{{- end }}

{{/* This revision for the jobs of a rollback, as JSON. cmd/streamd/internal/pod reads it. */}}
{{- define "streamd.revision" -}}
{{- $live := include "streamd.live" . | fromJson }}
{{- $digest := include "streamd.digest" . }}
{{- if include "streamd.held" . }}
  {{- range $live.pods }}{{ if .ready }}{{ $digest = .digest }}{{ end }}{{ end }}
{{- end }}
{{- $bytes := include "streamd.bytes" .Values.storage.size | int64 }}
{{- dict "name" (include "streamd.name" .) "replicas" .Values.replicas "template" $digest "storageBytes" $bytes
  "release" .Release.Name "namespace" .Release.Namespace "changedByKubectl" (not (empty $live.disown)) | toJson }}
{{- end }}

{{/* The bytes of a quantity. Kubernetes changes its spelling: 1.5Gi comes back as 1536Mi. */}}
{{- define "streamd.bytes" -}}
{{- $units := dict "m" 0.001 "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15
  "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 }}
{{- $number := regexFind "^[0-9.]+" . }}
{{- trimPrefix $number . | get $units | mulf $number | int64 }}
{{- end }}
