{{- $name := include "streamd.name" . }}
{{- if .Values.nodeCertificates.certManager }}
# The nodes get an authority of their own: a shared issuer would let others make a node's certificate.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {name: {{ $name }}-self-signed}
spec: {selfSigned: {}}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: {{ $name }}-node-ca}
spec:
  isCA: true
  commonName: {{ $name }}-node-ca
  secretName: {{ $name }}-node-ca
  duration: 87600h
  privateKey: {algorithm: ECDSA, rotationPolicy: Never}
  issuerRef: {name: {{ $name }}-self-signed}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {name: {{ $name }}-node-ca}
spec: {ca: {secretName: {{ $name }}-node-ca}}
{{- range until (int .Values.replicas) }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: {{ $name }}-{{ . }}-node}
spec:
  secretName: {{ $name }}-{{ . }}-node
  commonName: {{ $name }}-{{ . }}
  uris: ["streamd://{{ $name }}/{{ $name }}-{{ . }}"]
  duration: 8760h
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA}
  issuerRef: {name: {{ $name }}-node-ca}
{{- end }}
{{- end }}
{{- with .Values.tls.issuerRef }}
{{- $service := printf "%s.%s" $name $.Release.Namespace }}
{{- $pods := printf "*.%s-nodes.%s.svc" $name $.Release.Namespace }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: {{ $name }}}
spec:
  secretName: {{ quote $.Values.tls.secret }}
  dnsNames: {{ concat (list $name $service (print $service ".svc") (print $service ".svc.cluster.local") $pods) $.Values.tls.dnsNames | toJson }}
  usages: [digital signature, key encipherment, server auth, client auth]
  issuerRef: {{ toJson . }}
{{- end }}
