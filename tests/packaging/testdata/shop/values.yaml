global: {stage: test}
broker:
  enabled: true
  fullnameOverride: streamd
  imagePullPolicy: Never
  cpu: 10m
  memory: 256Mi
  replicas: 4
  shards: 4
  priorityClassName: high
  # Kubernetes 1.35 copies the label of the zone from the machine.
  podLabels: {team: orders, topology.kubernetes.io/zone: zone-a}
  affinity:
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms:
          - matchExpressions: [{key: kubernetes.io/os, operator: Exists}]
  monitoring: {prometheusOperator: true}
