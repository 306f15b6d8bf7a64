"""Lends each running call a connection and a name for IDMP."""

import itertools
import os
import secrets
import weakref
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from ._link import Link
from ._server import Client, Server, server_of
from ._values import Command

_MAX_IDLE = 64


class Producer:
    """A stream remembers only the last tokens of each producer, so running calls share none."""

    def __init__(self, link: Link) -> None:
        self.link = link
        self._name = secrets.token_urlsafe(16)
        self._tokens = itertools.count()
        self.pid = os.getpid()

    def xadd(self, stream: str, key: str | None, options: Command, entry: list[bytes]) -> Command:
        """Returns a command that is safe to repeat. `key` is the caller's idempotency key."""
        token = (key, 0) if key else (self._name, next(self._tokens))
        return ["XADD", stream, "IDMP", *token, *options, *entry]


class Producers:
    """Reuses producers for all queues of a client, because each takes memory on the server."""

    def __init__(self, server: Server, new_link: Callable[[Server], Link] = Link) -> None:
        self.server = server
        self._new_link = new_link
        self._idle: list[Producer] = []

    @contextmanager
    def borrow(self) -> Iterator[Producer]:
        producer = self._take()
        try:
            yield producer
        finally:
            if len(self._idle) < _MAX_IDLE:
                self._idle.append(producer)
            else:
                producer.link.close()

    def _take(self) -> Producer:
        while True:
            try:
                producer = self._idle.pop()
            except IndexError:
                return Producer(self._new_link(self.server))
            if producer.pid == os.getpid():  # else the server would take a child's adds for repeats
                return producer


by_client: weakref.WeakKeyDictionary[object, Producers] = weakref.WeakKeyDictionary()


def producers_of(client: Client) -> Producers:
    if not isinstance(client, Client):
        raise TypeError(f"a queue takes a client of redis-py, such as redis.Redis(), not {type(client).__name__}")
    owner = getattr(client, "connection_pool", client)  # a program may make a client for each request
    return by_client.get(owner) or by_client.setdefault(owner, Producers(server_of(client)))
