"""Finds the leader of a stream, with the addresses, login and TLS of the caller's client.

The library opens its own connections. Those of the client may have no timeout, belong to an event
loop that a handler blocks, or all be in use when a heartbeat is due.
"""

import itertools
import re
from typing import Any

import redis
import redis.asyncio
from redis.crc import key_slot

Client = redis.Redis | redis.RedisCluster | redis.asyncio.Redis | redis.asyncio.RedisCluster
Address = tuple[str, int]  # a host and a port, or a path and 0

_COPIED = ("db", "username", "password", "credential_provider", "client_name")
_PASSWORD_IN_ADDRESS = re.compile(r"[,;?&\s](password|passwd|pass|pwd)\s*=|^[\w-]*:.*@", re.IGNORECASE)


class _Dialer:
    """Makes blocking connections with the settings of a client's pool."""

    def __init__(self, pool: Any) -> None:
        given = pool.connection_kwargs
        if any(base.__module__.startswith("fakeredis") for base in getattr(pool.connection_class, "__mro__", ())):
            raise TypeError("a queue would bypass fakeredis, and reach a real server: use streamd.testing.FakeClient")
        if any(_PASSWORD_IN_ADDRESS.search(str(given.get(part))) for part in ("host", "port", "path")):
            # redis-py would repeat it in every error
            raise ValueError("the address of the client has a password in it: give it as password=, or use from_url")
        self.address: Address = given.get("host", "localhost"), int(given.get("port", 6379))
        self._options = {name: given[name] for name in _COPIED if name in given}
        self._options.update(decode_responses=True, encoding_errors="surrogateescape")
        if redis.VERSION >= (5,):
            self._options["protocol"] = 2
        self._kind: Any = redis.Connection
        if given.get("path"):
            self.address = given["path"], 0
            self._kind = redis.UnixDomainSocketConnection
        elif given.get("ssl") or issubclass(pool.connection_class, redis.SSLConnection | redis.asyncio.SSLConnection):
            self._kind = redis.SSLConnection
            self._options.update({name: given[name] for name in given if name.startswith("ssl_")})

    def dial(self, address: Address, timeout: float) -> Any:
        host, port = address
        if not port:
            return self._kind(path=host, socket_timeout=timeout, **self._options)
        return self._kind(host=host, port=port, socket_timeout=timeout, socket_connect_timeout=timeout, **self._options)

    def ask(self, address: Address, timeout: float, *command: str) -> Any:
        connection = self.dial(address, timeout)
        try:
            connection.send_command(*command)
            return connection.read_response()
        finally:
            connection.disconnect()


class Server:
    """A single server. Subclasses look for a leader."""

    fails_over = False

    def __init__(self, pool: Any) -> None:
        self.dialer = _Dialer(pool)
        self._leaders: list[tuple[int, int, Address]] = []  # with their first and last slots
        self._turns = itertools.count()

    def leader(self, stream: str, timeout: float) -> Address:
        leaders = self._leaders or self._discover(timeout)
        self._leaders = leaders
        if address := _leader_among(leaders, stream):
            return address
        raise redis.ConnectionError(f"the stream {stream} has no leader")

    def known_leader(self, stream: str) -> Address | None:
        """Never waits for the network."""
        return _leader_among(self._leaders, stream)

    def forget_leaders(self) -> None:
        self._leaders = []

    def _discover(self, timeout: float) -> list[tuple[int, int, Address]]:
        return [(0, 16383, self.dialer.address)]


def _leader_among(leaders: list[tuple[int, int, Address]], stream: str) -> Address | None:
    slot = key_slot(stream.encode(errors="surrogateescape"))
    for first, last, address in leaders:
        if first <= slot <= last:
            return address
    return None


class _Sentinels(Server):
    fails_over = True

    def __init__(self, pool: Any) -> None:
        super().__init__(pool)
        self._name = pool.service_name
        self._sentinels = [_Dialer(sentinel.connection_pool) for sentinel in pool.sentinel_manager.sentinels]

    def _discover(self, timeout: float) -> list[tuple[int, int, Address]]:
        sentinel = self._sentinels[next(self._turns) % len(self._sentinels)]
        master = sentinel.ask(sentinel.address, timeout, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", self._name)
        if not master:
            raise redis.ConnectionError(f"Sentinel knows no master named {self._name}")
        return [(0, 16383, (master[0], int(master[1])))]


class _Cluster(Server):
    fails_over = True

    def __init__(self, client: Any) -> None:
        nodes = [*client.get_nodes(), *client.nodes_manager.startup_nodes.values()]
        if isinstance(client, redis.RedisCluster):
            super().__init__(client.get_redis_connection(nodes[0]).connection_pool)
        else:
            super().__init__(nodes[0])  # with asyncio, a node is its own pool
        self._remap = getattr(client.nodes_manager, "address_remap", None) or (lambda address: address)
        self._seeds = {(node.host, int(node.port)) for node in nodes}
        self._nodes = sorted(self._seeds)

    def _discover(self, timeout: float) -> list[tuple[int, int, Address]]:
        nodes = self._nodes
        asked = nodes[next(self._turns) % len(nodes)]
        leaders = []
        known = set(self._seeds)
        for first, last, *replicas in self.dialer.ask(asked, timeout, "CLUSTER", "SLOTS"):
            addresses = [self._remap((host or asked[0], port)) for host, port, *_ in replicas]
            leaders.append((first, last, addresses[0]))
            known.update(addresses)
        if leaders:
            self._nodes = sorted(known)
        return leaders


def server_of(client: Client) -> Server:
    if isinstance(client, redis.RedisCluster | redis.asyncio.RedisCluster):
        return _Cluster(client)
    pool = client.connection_pool
    return _Sentinels(pool) if hasattr(pool, "sentinel_manager") else Server(pool)
