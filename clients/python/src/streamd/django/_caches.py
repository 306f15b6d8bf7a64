"""Django keeps its cache clients in a context variable, so each job would connect anew."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any

from django.core.cache import BaseCache, caches


class _Kept(threading.local):
    def __init__(self) -> None:
        self.settings: object = None  # a test may override CACHES
        self.idle: list[dict[str, Any]] = []  # sets of clients by alias


_kept = _Kept()


@contextmanager
def kept_caches() -> Iterator[None]:
    """Lends a job the clients of its thread. Running coroutines share none, because not all are thread-safe."""
    if _kept.settings is not caches.settings:
        _kept.settings = caches.settings
        _kept.idle = []
    idle = _kept.idle
    clients = idle.pop() if idle else _new_clients()
    for alias, client in clients.items():
        if not hasattr(caches._connections, alias):  # else it is that of a unit test, or of outer middleware
            caches[alias] = client
    try:
        yield
    finally:
        idle.append(clients)


def _new_clients() -> dict[str, Any]:
    """Makes all in advance, because one made in a job's subtask would be lost. They connect at their first use."""
    clients = {}
    for alias in caches:
        with suppress(Exception):  # only a job that uses this cache gets its error
            client = caches.create_connection(alias)
            if not _is_asynchronous(type(client)):
                clients[alias] = client
    return clients


def _is_asynchronous(backend: Any) -> bool:
    """Such a backend may be bound to an event loop that ends with its job."""
    return backend.aget is not BaseCache.aget or backend.aset is not BaseCache.aset
