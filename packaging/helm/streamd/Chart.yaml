apiVersion: v2
name: streamd
description: A Redis Streams server and message broker, replicated with Raft
version: 0.5.0
kubeVersion: ">=1.27.0-0"
