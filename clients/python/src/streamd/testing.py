"""Unit tests without a server.

fake = FakeClient()
bill.add(Queue(fake, "orders"), Order(1990))
(job,) = fake.added("orders")
fake.run(router, job)
"""

import asyncio
import contextvars
import functools
import inspect
import itertools
import time
from collections.abc import Callable, Coroutine, Iterator, Sequence
from concurrent.futures import Future
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, NoReturn, TypeVar
from unittest.mock import ANY

import redis

from ._failure import describe
from ._handlers import awaited, check_handler, check_result
from ._link import Link
from ._message import Handler, Message, decisive, delivered
from ._middleware import Middleware, around, around_async, checked
from ._producers import Producers, by_client
from ._router import runs_on_loop
from ._server import Server
from ._values import Command, pairs, parse_ms

__all__ = ["Added", "FakeClient", "Scheduled"]

T = TypeVar("T")

_EVENTS = {"done": "acked", "failed": "retry", "postponed": "retry", "dead": "dead-letter"}  # of XTRACE


@dataclass(frozen=True)
class Added:
    stream: str
    id: str
    fields: dict[str, str]
    delay: timedelta = timedelta()
    ttl: timedelta = timedelta()
    unique: str = ""
    """The name of `unique` or `debounce`."""


@dataclass(frozen=True)
class Scheduled:
    stream: str
    name: str
    fields: dict[str, str]


class FakeClient(redis.Redis):
    """Takes the place of a client in a Queue or an AsyncQueue, and records what they add.

    It has no clock, and removes no duplicates. It answers no commands of Redis.
    """

    def __init__(self) -> None:
        super().__init__()
        self._records = _Records()
        pool: Any = self.connection_pool
        by_client[pool] = Producers(_NoServer(pool), functools.partial(_Recorder, self._records))
        pool.connection_class = _refuse_connection

    def added(self, stream: str | None = None) -> list[Added]:
        """Returns the messages that were added and not cancelled, with the results of `run`."""
        return [job for job in list(self._records.added.values()) if stream in (None, job.stream)]

    def schedules(self, stream: str | None = None) -> list[Scheduled]:
        return [rule for rule in list(self._records.schedules.values()) if stream in (None, rule.stream)]

    def run(
        self,
        handler: Handler,
        job: Added,
        *,
        middleware: Sequence[Middleware] = (),
        attempt: int = 1,
        last_attempt: bool = False,
    ) -> None:
        """Runs a handler once, as a worker would, and raises its exception."""
        message = _message(handler, job, attempt, last_attempt)
        if runs_on_loop(handler)(message):
            options: dict[str, Any] = {"middleware": middleware, "attempt": attempt, "last_attempt": last_attempt}
            return _run_coroutine(lambda: self.run_async(handler, job, **options))

        def call() -> object:
            value = handler(message)
            value = value.result() if isinstance(value, Future) else value
            return _run_coroutine(lambda: awaited(value)) if inspect.isawaitable(value) else value

        with self._records.running(message):
            check_result(contextvars.copy_context().run(around, checked("middleware", middleware), message, call))

    async def run_async(
        self,
        handler: Handler,
        job: Added,
        *,
        middleware: Sequence[Middleware] = (),
        attempt: int = 1,
        last_attempt: bool = False,
    ) -> None:
        """Is `run` for a test that is a coroutine. An `async def` runs on the test's loop."""
        message = _message(handler, job, attempt, last_attempt)
        with self._records.running(message):
            running = around_async(checked("middleware", middleware), message, lambda: awaited(handler(message)))
            check_result(await asyncio.create_task(running))


class _Records:
    """Answers the commands of queues. The keys are a stream, and an id or a name."""

    def __init__(self) -> None:
        self.added: dict[tuple[str, str], Added] = {}
        self.schedules: dict[tuple[str, str], Scheduled] = {}
        self._ids = itertools.count(1)
        self._traces: dict[tuple[str, str], list[list[Any]]] = {}  # the rows of XTRACE

    @contextmanager
    def running(self, message: Message) -> Iterator[None]:
        """Records the state and the result of a run. The rows hold for any group."""
        key = message.stream, message.id
        self._traces[key] = [[0, "delivered", ANY, "", message.attempt]]
        try:
            yield
        except BaseException as error:
            outcome = message.outcome(error)
            self._traces[key] = [[0, _EVENTS[outcome], ANY, "", message.attempt]]
            if outcome != "postponed":
                self._traces[key].append([0, "error", ANY, describe(decisive(error)), 0])
            raise
        self._traces[key] = [[0, _EVENTS["done"], ANY, "", message.attempt]]
        if message._result:
            self._add(*message._result)

    def answer(self, command: Command) -> object:
        match command:
            case ["XADD", stream, "IDMP", _, _, *words]:
                return self._add(stream, words)
            case ["XTRACE", stream, id]:
                return self._traces.get((stream, id), [])
            case ["EVAL", _, _, stream, id]:  # cancel
                rows = self._traces.get((stream, id))
                if not rows or rows[0][1] not in ("added", "delayed", "retry"):
                    return 0
                del self.added[stream, id]
                self._traces[stream, id] = [[0, "deleted", "", "", 0]]
                return 1
            case ["XSCHEDULE", "SET", stream, name, *words]:
                self.schedules[stream, name] = Scheduled(stream, name, _fields(words))
                return _now_ms()
            case ["XSCHEDULE", "DEL", stream, name]:
                return self.schedules.pop((stream, name), None) is not None
        raise NotImplementedError(f"a FakeClient does not answer {command[0]}")

    def _add(self, stream: str, words: Command) -> str:
        given = words[: words.index(b"*")]
        if given[2:3] == ["REPLACE"]:
            del given[2]
        options = pairs(given)
        delay_ms = parse_ms(options.get("DELAY", "0"))
        ttl = timedelta(milliseconds=parse_ms(options.get("TTL", "0")))
        id = f"{next(self._ids)}-0"
        job = Added(stream, id, _fields(words), timedelta(milliseconds=delay_ms), ttl, options.get("UNIQUE", ""))
        self.added[stream, id] = job
        self._traces[stream, id] = [[_now_ms() + delay_ms, "delayed" if delay_ms else "added", "", "", 0]]
        return id


class _Recorder(Link):
    def __init__(self, records: _Records, server: Server) -> None:
        super().__init__(server)
        self._records = records

    def send(self, commands: list[Command], timeout: float = 0, deadline: float = 0) -> list[Any]:
        return [self._records.answer(command) for command in commands]


class _NoServer(Server):
    def leader(self, stream: str, timeout: float) -> NoReturn:
        raise TypeError("a worker needs a server: call run of the FakeClient instead")


def _refuse_connection(**_: object) -> NoReturn:
    raise TypeError("a FakeClient serves only queues, and answers no commands of Redis")


def _message(handler: Handler, job: Added, attempt: int, last_attempt: bool) -> Message:
    check_handler(handler)
    return delivered(Message(job.stream, job.id, dict(job.fields), attempt, last_attempt=last_attempt))


def _run_coroutine(start: Callable[[], Coroutine[Any, Any, T]]) -> T:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        pass
    else:
        raise TypeError("the test runs on an event loop: use `await fake.run_async(…)`")
    return asyncio.run(start())


def _fields(words: Command) -> dict[str, str]:
    return pairs([word.decode(errors="surrogateescape") for word in words[words.index(b"*") + 1 :]])


def _now_ms() -> int:
    return int(time.time() * 1000)
