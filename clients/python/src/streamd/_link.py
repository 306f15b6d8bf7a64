"""Sends commands to the leader of their stream, through restarts, failovers and splits."""

import itertools
import math
import random
import ssl
import threading
import time
from collections.abc import Callable, Iterator
from concurrent import futures
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

import redis

from ._late import LateRead
from ._server import Address, Server
from ._values import Command

SILENCE = 5.0  # seconds without a byte, after which a connection counts as dead

_RETRYABLE = {"LOADING", "TRYAGAIN", "CLUSTERDOWN", "INDOUBT", "UNBLOCKED", "READONLY", "BUSY", "MISCONF"}
_OTHER_CODES = {"MOVED", "CROSSSLOT", "OOM", "NOGROUP", "BUSYGROUP", "WRONGTYPE", "WRONGPASS", "DENIED", "DAMAGED"}
# redis-py removes the code from the errors for which it has a class. That depends on its version.
_CLASS_CODES = {
    "AuthenticationError": "WRONGPASS",
    "ClusterCrossSlotError": "CROSSSLOT",
    "ClusterDownError": "CLUSTERDOWN",
    "MovedError": "MOVED",
    "NoPermissionError": "NOPERM",
    "OutOfMemoryError": "OOM",
    "ReadOnlyError": "READONLY",
    "TryAgainError": "TRYAGAIN",
}
_CHUNK_BYTES = 1 << 16  # a socket's timeout applies to each write as a whole


def code(reply: object) -> str:
    """Returns the first word of an error reply, and "" for anything else."""
    known = _CLASS_CODES.get(type(reply).__name__, "")
    if known or not isinstance(reply, redis.ResponseError):
        return known
    word = str(reply).partition(" ")[0]
    return word if word in _RETRYABLE or word in _OTHER_CODES else "ERR"


def lacks_room(name: str, reply: object) -> bool:
    """Reports whether the server has no room for a result. Other outcomes must not wait for it."""
    return name == "XACKADD" and code(reply) in ("OOM", "MISCONF")


def _stream_of(command: Command) -> str:
    if command[0] == "XREADGROUP":
        return str(command[command.index("STREAMS", 4) + 1])
    return str(command[{"EVAL": 3, "XGROUP": 2, "XINFO": 2, "XPOLICY": 2, "XSCHEDULE": 2}.get(command[0], 1)])


def _seconds_left(deadline: float) -> float:
    left = deadline - time.monotonic()
    if left <= 0:
        raise redis.TimeoutError("the timeout of the call is over")
    return min(left, SILENCE)


def _is_refusal(error: BaseException) -> bool:
    """Reports whether an error that redis-py raises as one of the connection is a reply."""
    return isinstance(error, redis.BusyLoadingError | redis.AuthenticationError) or "max number of" in str(error)


class Link:
    """A connection to each leader that one thread uses."""

    def __init__(self, server: Server) -> None:
        self.server = server
        self.address: Address = server.dialer.address  # of the last request
        self.unanswered = 0  # so many commands at the end of the last request may have run without a reply
        self.late_read = LateRead()
        self._connections: dict[Address, Any] = {}

    def send(self, commands: list[Command], timeout: float = SILENCE, deadline: float = math.inf) -> list[Any]:
        """Tries a pipeline once, and returns a reply or a RedisError for each command.

        `timeout` limits a silence, and `deadline`, a time.monotonic(), the whole request.
        """
        replies: list[Any] = []
        written = 0  # the commands that the server may have received whole
        self.unanswered = 0

        def limit_wait() -> None:
            if deadline < math.inf:
                connection._sock.settimeout(_seconds_left(deadline))

        def chunks() -> Iterator[memoryview]:
            nonlocal written
            data = memoryview(b"".join(connection.pack_commands(commands)))
            for start in range(0, len(data), _CHUNK_BYTES):
                limit_wait()
                written = len(commands) - (start + _CHUNK_BYTES < len(data))
                yield data[start : start + _CHUNK_BYTES]

        try:
            stream = _stream_of(commands[0])
            connection = self._connected(stream, deadline) if deadline < math.inf else self._connection(stream, timeout)
            connection.send_packed_command(chunks())
            reads = commands[0][0] == "XREADGROUP"
            if (reads or timeout < connection.socket_timeout) and not connection.can_read(timeout):
                if reads:
                    self.late_read.keep(connection._sock)
                raise redis.TimeoutError(f"no reply within {timeout} seconds")
            for _ in commands:
                limit_wait()
                try:
                    replies.append(connection.read_response())
                except redis.ResponseError as error:
                    replies.append(error)
            if deadline < math.inf:
                connection._sock.settimeout(connection.socket_timeout)
        except BaseException as error:
            self._disconnect()  # the next request must not read these replies, also after Ctrl-C
            if not isinstance(error, redis.RedisError):
                raise
            missing = len(commands) - len(replies)
            if written > len(replies) + _is_refusal(error):
                self.unanswered = missing
            replies += [error] * missing
        if any(map(self.retryable, replies)):
            self._disconnect()
            self.server.forget_leaders()
        return replies

    def _connection(self, stream: str, timeout: float) -> Any:
        self.address = self.server.leader(stream, timeout)
        if self.address not in self._connections:
            self._connections[self.address] = self.server.dialer.dial(self.address, timeout)
        return self._connections[self.address]

    def _connected(self, stream: str, deadline: float) -> Any:
        """Returns an open connection. A thread makes a new one, because no timeout limits DNS."""
        _seconds_left(deadline)
        if (address := self.server.known_leader(stream)) in self._connections:
            with suppress(redis.ConnectionError):
                if not self._connections[address].can_read(0):  # else a request would end in doubt
                    return self._connections[address]
        opened: futures.Future[tuple[Address, Any]] = futures.Future()

        def connect() -> None:
            try:
                address = self.server.leader(stream, SILENCE)
                connection = self.server.dialer.dial(address, SILENCE)
                connection.connect()
                opened.set_result((address, connection))
            except Exception as error:
                opened.set_exception(error)

        threading.Thread(target=connect, name="streamd-connect", daemon=True).start()
        if not futures.wait([opened], deadline - time.monotonic()).done:
            raise redis.TimeoutError("no connection to the server")
        self.address, connection = opened.result()
        if old := self._connections.get(self.address):
            old.disconnect()
        self._connections[self.address] = connection
        return connection

    def retryable(self, reply: object) -> bool:
        """Reports whether a reply is an error that a restart, failover or split may end."""
        if not isinstance(reply, redis.RedisError):
            return False
        if word := code(reply):
            moved = word == "MOVED" and self.server.fails_over
            return moved or word in _RETRYABLE or str(reply).startswith(("this was not done", "max number of clients"))
        cause = reply.__context__
        if isinstance(cause, ssl.SSLError):
            return not isinstance(cause, ssl.SSLCertVerificationError) and "ALERT" not in str(cause)
        return isinstance(reply, redis.ConnectionError | redis.TimeoutError)

    def close(self) -> None:
        self.late_read.close()
        self._disconnect()

    def _disconnect(self) -> None:
        while self._connections:
            self._connections.popitem()[1].disconnect()


@dataclass
class Retrier:
    """Repeats commands until they are answered. Each must be safe to run twice."""

    link: Link
    give_up: Callable[[], bool]
    observe: Callable[[Exception | None, int], None] | None = None  # gets each try's error and number
    waits_for_memory: bool = False
    deadline: float = math.inf  # ends even a running try
    before_try: Callable[[], None] | None = None
    in_doubt: set[int] = field(default_factory=set)  # commands of the last pipeline that had a try without an answer

    def pipeline(self, commands: list[Command]) -> list[Any]:
        """Returns a reply or the last error for each command."""
        replies: dict[int, Any] = {}
        rest = list(range(len(commands)))
        self.in_doubt.clear()
        for failures in itertools.count():
            if self.before_try:
                self.before_try()
            replies.update(zip(rest, self.link.send([commands[i] for i in rest], SILENCE, self.deadline), strict=True))
            self.in_doubt.update(rest[len(rest) - self.link.unanswered :])
            rest = [i for i in rest if self.retryable(replies[i]) and not lacks_room(commands[i][0], replies[i])]
            self.in_doubt.update(i for i in rest if code(replies[i]) == "INDOUBT")
            if self.observe and (rest or failures):
                self.observe(replies[rest[0]] if rest else None, failures)
            if not rest:
                break
            pause = 0.5 if failures > 25 else 0.01 * 2 ** min(failures, 4)
            time.sleep(max(min(pause * random.uniform(1, 2), self.deadline - time.monotonic()), 0))
            if self.give_up() or time.monotonic() >= self.deadline:
                break
        return list(replies.values())

    def retryable(self, reply: object) -> bool:
        return self.link.retryable(reply) or (self.waits_for_memory and code(reply) == "OOM")

    def call(self, *command: Any) -> Any:
        """Returns the reply, or raises the error."""
        (reply,) = self.pipeline([list(command)])
        if isinstance(reply, Exception):
            raise reply
        return reply
