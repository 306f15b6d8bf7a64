# A cluster of three nodes. Make the password and the certificates by which nodes know each other, then apply this:
#
#   kubectl create secret generic streamd --from-literal=password=secret
#   streamd cluster certs streamd-0 streamd-1 streamd-2
#   mv certs/ca.key .                                    # keep it for further certificates, off the nodes
#   kubectl create secret generic streamd-certs --from-file=certs
#   kubectl apply -f packaging/kubernetes.yaml
#
# Clients connect to the service streamd at port 6380, where the cluster is one Redis server. Cluster
# clients connect to port 6379.
#
# Apply a change only while all pods are ready: Kubernetes restarts the last pod even if the first
# one is down. docs/kubernetes.md has the command, and shows how to change the number of nodes.
apiVersion: v1
kind: Service
metadata:
  name: streamd
  labels: {app: streamd}
spec:
  selector: {app: streamd}
  ports:
    - {name: redis, port: 6379}
    - {name: standalone, port: 6380, targetPort: standalone}
---
# The nodes' own names, by which they find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: streamd-nodes
  labels: {app: streamd}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: streamd}
  ports:
    - {name: redis, port: 6379}
    - {name: peers, port: 16379}
    - {name: http, port: 9121}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: streamd
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: streamd}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: streamd
  labels: {app: streamd}
spec:
  serviceName: streamd-nodes
  replicas: 3
  # After a start of all of them the nodes wait for each other.
  podManagementPolicy: Parallel
  minReadySeconds: 5
  selector:
    matchLabels: {app: streamd}
  template:
    metadata:
      labels: {app: streamd}
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "9121"
    spec:
      terminationGracePeriodSeconds: 60
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: streamd}
      containers:
        - name: streamd
          image: streamd
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: STREAMD_CLUSTER_MACHINE
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            - name: STREAMD_REQUIREPASS
              valueFrom: {secretKeyRef: {name: streamd, key: password}}
            - {name: STREAMD_STANDALONE_PORT, value: "6380"}
            - {name: STREAMD_HTTP_PORT, value: "9121"}
            # Scrapers that follow the annotations above do not log in. "streams" shows them the names of streams and groups, too.
            - {name: STREAMD_METRICS_WITHOUT_LOGIN, value: totals}
            # Old entries move to disk. Backups then need `streamd backup`: see docs/disk.md.
            # - {name: STREAMD_STREAM_MEMORY, value: auto}
            - {name: STREAMD_CLUSTER_ENABLED, value: "yes"}
            - {name: STREAMD_CLUSTER_NAME, value: $(POD_NAME)}
            - {name: STREAMD_CLUSTER_PEERS, value: "streamd-0=streamd-0.streamd-nodes:16379,streamd-1=streamd-1.streamd-nodes:16379,streamd-2=streamd-2.streamd-nodes:16379"}
            - {name: STREAMD_CLUSTER_ANNOUNCE_IP, value: $(POD_IP)}
            - {name: STREAMD_CLUSTER_FORWARD, value: "yes"}
            - {name: STREAMD_CLUSTER_TLS_CA_FILE, value: /certs/ca.crt}
            - {name: STREAMD_CLUSTER_TLS_CERT_FILE, value: /certs/$(POD_NAME).crt}
            - {name: STREAMD_CLUSTER_TLS_KEY_FILE, value: /certs/$(POD_NAME).key}
          ports:
            - {name: redis, containerPort: 6379}
            - {name: peers, containerPort: 16379}
            - {name: http, containerPort: 9121}
            - {name: standalone, containerPort: 6380}
          readinessProbe:
            httpGet: {path: "/readyz?scope=node", port: http}
            periodSeconds: 2
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          resources:
            requests: {cpu: 500m, memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: certs, mountPath: /certs, readOnly: true}
      volumes:
        - {name: tmp, emptyDir: {}}
        - name: certs
          secret: {secretName: streamd-certs, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
