# One server, or a cluster of three nodes:
#
#   export STREAMD_REQUIREPASS=secret
#   docker compose -f packaging/compose.yaml --profile single up -d --wait
#   docker compose -f packaging/compose.yaml --profile cluster up -d --wait
#
# Clients find them at ports 6379, or 7001 to 7003; /metrics and /readyz at 9121, or 9001 to 9003 of this machine alone.
name: streamd

x-server: &server
  image: ${STREAMD_IMAGE:-streamd}
  build: ..
  restart: unless-stopped
  stop_grace_period: 1m
  ulimits:
    nofile: 65536

x-settings: &settings
  STREAMD_REQUIREPASS: ${STREAMD_REQUIREPASS:?set a password for the clients}
  STREAMD_HTTP_PORT: "9121"
  # Old entries move to disk. Backups then need `streamd backup`: see docs/disk.md.
  # STREAMD_STREAM_MEMORY: auto

x-node: &node
  <<: *settings
  STREAMD_CLUSTER_ENABLED: "yes"
  STREAMD_CLUSTER_PEERS: a=a:16379,b=b:16379,c=c:16379
  # Clients without cluster support can use any node, and nobody has to reach the addresses inside.
  STREAMD_CLUSTER_FORWARD: "yes"
  # Only these containers are in their network. Elsewhere give the nodes certificates: docs/cluster.md.
  STREAMD_CLUSTER_INSECURE_PEERS: "yes"

services:
  streamd:
    <<: *server
    profiles: [single]
    environment: *settings
    ports: ["6379:6379", "127.0.0.1:9121:9121"]
    volumes: ["data:/data"]

  a:
    <<: *server
    profiles: [cluster]
    environment: {<<: *node, STREAMD_CLUSTER_NAME: a}
    ports: ["7001:6379", "127.0.0.1:9001:9121"]
    # Compose would read "a:/data" as a path on a Windows drive.
    volumes: [{type: volume, source: a, target: /data}]
  b:
    <<: *server
    profiles: [cluster]
    environment: {<<: *node, STREAMD_CLUSTER_NAME: b}
    ports: ["7002:6379", "127.0.0.1:9002:9121"]
    volumes: [{type: volume, source: b, target: /data}]
  c:
    <<: *server
    profiles: [cluster]
    environment: {<<: *node, STREAMD_CLUSTER_NAME: c}
    ports: ["7003:6379", "127.0.0.1:9003:9121"]
    volumes: [{type: volume, source: c, target: /data}]

volumes:
  data:
  a:
  b:
  c:
