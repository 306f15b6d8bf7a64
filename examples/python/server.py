"""A connection to the server at EXAMPLE_ADDR, as EXAMPLE_USER with EXAMPLE_PASSWORD.

EXAMPLE_ADDR is host:port, or several nodes of a cluster with commas between them.
"""
import itertools
import logging
import os
import re
import threading
import time
from typing import Any

import redis
from redis import exceptions

ADDRS = os.environ.get("EXAMPLE_ADDR", "127.0.0.1:6379").split(",")
# redis-py removes the code from the errors for which it has a class. That depends on its version.
MOVED = re.compile(r"(?:MOVED )?\d+ (\S+:\d+)")
RETRY_CODES = ("TRYAGAIN", "CLUSTERDOWN", "INDOUBT", "UNBLOCKED", "BUSY ", "MISCONF")
RETRY_CLASSES = (exceptions.ConnectionError, exceptions.TimeoutError, exceptions.ReadOnlyError,
                 exceptions.TryAgainError, exceptions.ClusterDownError)


class Link:
    """A connection for one thread. It follows the leader through restarts and failovers."""

    def __init__(self) -> None:
        self.addrs = itertools.cycle(ADDRS)
        self.connection = connect(next(self.addrs))

    def call(self, *command: str | int, unless: threading.Event | None = None) -> Any:
        """Sends a command until it is answered, or `unless` is set. It must be safe to repeat."""
        for failures in itertools.count():
            if unless and unless.is_set():
                return None
            try:
                self.connection.send_command(*command)
                return self.connection.read_response()
            except exceptions.AuthenticationError:
                raise
            except redis.RedisError as error:
                moved = MOVED.fullmatch(str(error))
                if not (moved or isinstance(error, RETRY_CLASSES) or str(error).startswith(RETRY_CODES)):
                    raise
                if failures == 5:
                    logging.warning("waiting for the server: %s", error)
                self.connection.disconnect()
                self.connection = connect(moved[1] if moved else next(self.addrs))
                time.sleep(min(failures * 0.02, 0.25))


def connect(addr: str) -> Any:
    host, port = addr.rsplit(":", 1)
    return redis.Connection(  # for TLS, use redis.SSLConnection
        host=host, port=int(port), socket_timeout=5,
        username=os.environ.get("EXAMPLE_USER"), password=os.environ.get("EXAMPLE_PASSWORD"),
        decode_responses=True, encoding_errors="surrogateescape")  # keeps bytes that are no UTF-8


def pairs(reply: Any) -> dict[str, Any]:
    """Reads a map of RESP3, or a list of names and values."""
    return reply if isinstance(reply, dict) else dict(zip(reply[::2], reply[1::2]))


def entries(reply: Any) -> list[Any]:
    """Returns the entries in a reply of XREAD or XREADGROUP."""
    return [entry for of_stream in dict(reply or {}).values() for entry in of_stream]
