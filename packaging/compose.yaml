# One server, or a cluster of three nodes:
#
#   export STREAMD_REQUIREPASS=secret
#   docker compose -f packaging/compose.yaml --profile single up -d --wait
#   docker compose -f packaging/compose.yaml --profile cluster up -d --wait
#
# The single server has port 6379. The cluster is one Redis server at each of the ports 7101 to 7103,
# and at cluster:6380 inside its network. Ports 7001 to 7003 lead to the nodes themselves.
# /metrics and /readyz are at 9121, or 9001 to 9003, of this machine alone.
#
# If you add a worker or a tool with this image, give its service "healthcheck: {disable: true}".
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
  STREAMD_STANDALONE_PORT: "6380"
  # Port 6379 redirects no client to the addresses inside the network.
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
    networks: {default: {aliases: [cluster]}}
    ports: ["7101:6380", "7001:6379", "127.0.0.1:9001:9121"]
    # Compose would read "a:/data" as a path on a Windows drive.
    volumes: [{type: volume, source: a, target: /data}]
  b:
    <<: *server
    profiles: [cluster]
    environment: {<<: *node, STREAMD_CLUSTER_NAME: b}
    networks: {default: {aliases: [cluster]}}
    ports: ["7102:6380", "7002:6379", "127.0.0.1:9002:9121"]
    volumes: [{type: volume, source: b, target: /data}]
  c:
    <<: *server
    profiles: [cluster]
    environment: {<<: *node, STREAMD_CLUSTER_NAME: c}
    networks: {default: {aliases: [cluster]}}
    ports: ["7103:6380", "7003:6379", "127.0.0.1:9003:9121"]
    volumes: [{type: volume, source: c, target: /data}]

volumes:
  data:
  a:
  b:
  c:
