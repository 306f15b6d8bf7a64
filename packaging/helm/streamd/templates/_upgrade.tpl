{{/* The checks of an upgrade against the running release. They fail before anything has changed. */}}

{{/* The volumeClaimTemplates of a StatefulSet are immutable. */}}
{{- define "streamd.checkStorage" -}}
{{- $storage := .chart.Values.storage }}
{{- range dig "spec" "volumeClaimTemplates" list .live.set }}
  {{- $class := .spec.storageClassName | default "" }}
  {{- $size := .spec.resources.requests.storage }}
  {{- $growth := sub (include "streamd.bytes" $storage.size) (include "streamd.bytes" $size) }}
  {{- if ne $class $storage.className }}
    {{- fail (printf "volumes cannot change their class: set storage.className=%q, or restore into a new release" $class) }}
  {{- else if lt $growth 0 }}
    {{- fail (printf "volumes cannot shrink: set storage.size=%s, or restore into a new release" $size) }}
  {{- else if gt $growth 0 }}
    {{- $claims := printf "%s get pvc -o name -l app.kubernetes.io/name=streamd,app.kubernetes.io/instance=%s" $.kubectl $.name }}
    {{- list
      "a StatefulSet cannot grow its volumes. Run these commands, which stop no pod, and repeat the upgrade:"
      (printf `  %s patch $(%s) -p '{"spec":{"resources":{"requests":{"storage":%q}}}}' &&` $.kubectl $claims $storage.size)
      (printf "  %s delete statefulset %s --cascade=orphan" $.kubectl $.name)
      | join "\n" | fail }}
  {{- end }}
{{- end }}
{{- end }}

{{/*
The job "remove" runs before Helm changes the StatefulSet, and cannot be undone. So the removal must
be meant, and the change must not conflict with a field that kubectl owns.
*/}}
{{- define "streamd.checkRemoval" -}}
{{- $running := int .live.replicas }}
{{- $replicas := int .chart.Values.replicas }}
{{- if and .live.set (lt $replicas $running) }}
  {{- with .live.disown }}
    {{- list
      (printf "kubectl has changed the StatefulSet, and this upgrade would remove %d of its %d nodes." (sub $running $replicas) $running)
      (printf "To keep them, add --set replicas=%d. To remove them, give the StatefulSet back to Helm, and repeat the upgrade:" $running)
      (printf "  %s patch statefulset %s --type=json -p '%s'" $.kubectl $.name (toJson .))
      | join "\n" | fail }}
  {{- end }}
  {{- $hasTLS := false }}
  {{- range .live.set.spec.template.spec.volumes }}{{ $hasTLS = or $hasTLS (eq .name "tls") }}{{ end }}
  {{- if eq $hasTLS (empty .chart.Values.tls.secret) }}
    {{- fail "one upgrade cannot both remove nodes and switch TLS: change replicas first, then tls.secret" }}
  {{- end }}
{{- end }}
{{- end }}

{{/*
A StatefulSet with parallel pods replaces them from the last to the first. It ignores the state of
the pods that it has not reached yet, and its PodDisruptionBudget.
*/}}
{{- define "streamd.checkRollout" -}}
{{- $revision := .chart.Release.Revision }}
{{- if not (or (include "streamd.held" .chart) (eq (int (.chart.Values.rollout).force) $revision)) }}
  {{- $digest := include "streamd.digest" .chart }}
  {{- $broken := "" }}
  {{- range slice .live.pods 0 (min .live.replicas .chart.Values.replicas) }}
    {{- if not .ready }}
      {{- $broken = .name }}
    {{- else if and $broken (ne .digest $digest) }}
      {{- list
        (printf "%s is not ready, and this upgrade would stop %s too, which may take the majority. Repair %[1]s first." $broken .name)
        (printf "If the new values repair it, add --set rollout.hold=%d, and then delete that pod." $revision)
        (printf "To accept an outage, add --set rollout.force=%d." $revision)
        | join "\n" | fail }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{/*
Version 0.1.0 of the chart left updateStrategy to Kubernetes. A server-side apply cannot remove the
default rollingUpdate, which OnDelete forbids.
*/}}
{{- define "streamd.checkHold" -}}
{{- if and (include "streamd.held" .chart) (dig "spec" "updateStrategy" "rollingUpdate" nil .live.set) }}
  {{- range .live.set.metadata.managedFields }}
    {{- $fields := dig "fieldsV1" "f:spec" dict . }}
    {{- if and (eq .operation "Apply") (hasKey $fields "f:serviceName") (not (hasKey $fields "f:updateStrategy")) }}
      {{- list
        "rollout.hold needs a change to this older StatefulSet. Run this command, which stops no pod, and repeat the upgrade:"
        (printf `  %s patch statefulset %s -p '{"spec":{"updateStrategy":{"rollingUpdate":null}}}'` $.kubectl $.name)
        | join "\n" | fail }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
