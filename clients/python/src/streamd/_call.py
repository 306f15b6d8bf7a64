"""One call of a queue: how long it may take, and what its error says about its effect."""

import math
import time
from collections.abc import Callable
from contextvars import ContextVar
from typing import Any, NamedTuple

import redis

from ._link import Link, Retrier
from ._values import Command, Duration, milliseconds

RETRY_SECONDS = 30  # well below the default IDMP-DURATION, after which a retry would add a duplicate


class UnavailableError(redis.ConnectionError, redis.TimeoutError):
    """A call with a timeout got no certain answer. Its other errors mean that nothing was done."""

    may_exist = True
    """Is False if the call had no effect. Otherwise repeat it only with an `idempotency_key`."""

    __repr__ = Exception.__repr__  # that of redis-py leaves out the text


class Caller(NamedTuple):
    left: Callable[[], bool]  # reports whether the calling task was cancelled
    began_at: float | None  # the call may have waited for a thread since then


# AsyncQueue describes its calling task here.
caller: ContextVar[Caller | None] = ContextVar("caller", default=None)
_THREAD = Caller(lambda: False, None)


def seconds_of(timeout: Duration | None, default: float) -> float:
    return default if timeout is None else milliseconds("timeout", timeout, 1) / 1000


class Call:
    def __init__(self, timeout: float) -> None:
        self.caller = caller.get() or _THREAD
        self._began_at = time.monotonic()
        self._deadline = (self.caller.began_at or self._began_at) + timeout

    def restart(self) -> None:
        """Gives back the time that the caller's iterator and the encoding have taken."""
        self._deadline += time.monotonic() - self._began_at

    def retrier(self, link: Link) -> Retrier:
        """Returns the retrier for one pipeline."""
        end = time.monotonic() + RETRY_SECONDS
        return Retrier(link, lambda: time.monotonic() > end or self.caller.left(), deadline=self._deadline)

    def send(self, link: Link, command: Command) -> Any:
        """Returns the reply, or raises the error."""
        server = self.retrier(link)
        (reply,) = server.pipeline([command])
        if not isinstance(reply, Exception):
            return reply
        may_exist = bool(server.in_doubt) and command[0] != "XTRACE"
        if not may_exist and not server.retryable(reply):
            raise reply
        if command[0] == "XADD":
            effect = "the job may have been added" if may_exist else "nothing was added"
        else:
            effect = "it may have been done" if may_exist else "nothing was done"
        if self._deadline == math.inf:
            reply.add_note(effect)
            raise reply
        error = UnavailableError(f"{str(reply).rstrip('.')}; {effect}")
        error.may_exist = may_exist
        raise error from reply
