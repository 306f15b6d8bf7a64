"""The client of all examples. Several addresses in EXAMPLE_ADDR mean a cluster."""

import os
from datetime import timedelta
from typing import Any

import redis
from redis.cluster import ClusterNode

KEEP = timedelta(days=1)


def connect() -> Any:
    addresses = [address.rsplit(":", 1) for address in os.getenv("EXAMPLE_ADDR", "127.0.0.1:6379").split(",")]
    login: dict[str, Any] = {"username": os.getenv("EXAMPLE_USER"), "password": os.getenv("EXAMPLE_PASSWORD")}
    if len(addresses) > 1:
        nodes = [ClusterNode(host, int(port)) for host, port in addresses]
        return redis.RedisCluster(startup_nodes=nodes, decode_responses=True, **login)
    host, port = addresses[0]
    return redis.Redis(host, int(port), decode_responses=True, **login)


def partitions(client: Any) -> list[str]:
    """Returns the streams of "parcels". All programs must ask for the same number."""
    if isinstance(client, redis.RedisCluster):
        client = client.get_redis_connection(client.get_default_node())
    return list(client.execute_command("XPARTITIONS", "parcels", 8))
