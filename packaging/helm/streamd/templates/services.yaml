apiVersion: v1
kind: Service
metadata:
  name: {{ include "streamd.name" . }}
  labels: {{ include "streamd.labels" . }}
spec:
  selector: {{ include "streamd.labels" . }}
  ports:
    - {name: redis, port: 6379}
    {{- with include "streamd.standalonePort" . }}
    # With a name as its target, the port skips the pods that a rollout has not given it yet.
    - {name: standalone, port: {{ . }}, targetPort: standalone}
    {{- end }}
---
# The nodes' own names, by which they find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "streamd.name" . }}-nodes
  labels: {{ include "streamd.labels" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "streamd.labels" . }}
  ports:
    - {name: redis, port: 6379}
    - {name: peers, port: 16379}
    - {name: http, port: 9121}
