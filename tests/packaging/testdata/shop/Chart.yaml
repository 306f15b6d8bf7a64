apiVersion: v2
name: shop
version: 1.0.0
dependencies:
  - {name: streamd, version: "*", alias: broker, condition: broker.enabled}
