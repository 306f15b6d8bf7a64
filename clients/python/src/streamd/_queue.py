"""The queue, with calls that block."""

import math
import time
from collections.abc import Callable, Iterable, Iterator
from contextvars import ContextVar
from datetime import UTC, datetime
from typing import Any, TypedDict, Unpack

import redis

from ._cancel import CANCEL_SCRIPT
from ._json import json_fields
from ._link import Retrier
from ._message import Handler
from ._options import Settings, WorkOptions
from ._producers import Producer, producers_of
from ._server import Client
from ._signals import stop_on_signals
from ._values import Command, Duration, Fields, entry_words, milliseconds, nonempty
from ._worker import Worker

RETRY_SECONDS = 30  # well below the default IDMP-DURATION, after which a retry would add a duplicate
_BATCH = 100  # the default IDMP-MAXSIZE
_BATCH_BYTES = 1 << 20

# AsyncQueue sets this function, which reports whether the calling task was cancelled.
caller_left: ContextVar[Callable[[], bool]] = ContextVar("caller_left", default=lambda: False)


class AddOptions(TypedDict, total=False):
    delay: Duration
    """Hides the message from workers for so long."""
    ttl: Duration
    """No worker gets the message after it has been due for so long."""
    unique: str | None
    """While a message of this name waits, nothing is added, and the call returns its id."""
    debounce: tuple[str, Duration] | None
    """A name and a delay. The message replaces a waiting one of that name."""
    idempotency_key: str | None
    """All calls with this key add one message, within the stream's IDMP-DURATION."""


class AddManyError(redis.RedisError):
    """Some messages were not confirmed. `ids` has "" for these, and the ids of the others."""

    ids: list[str]


class Queue:
    """A stream on the server, Sentinel master or cluster of a client. Threads may share a queue.

    While the server is unavailable, calls retry for 30 seconds, and then raise redis-py's error.
    """

    def __init__(self, client: Client, stream: str) -> None:
        self.stream = nonempty("stream", stream)
        self._producers = producers_of(client)

    def add(self, fields: Fields, **options: Unpack[AddOptions]) -> str:
        """Adds a message once, and returns its id. If the call gives up, the message may exist."""
        words = _add_options(**options) + entry_words(fields)
        key = options.get("idempotency_key")
        with self._producers.borrow() as producer:
            token = (key, 0) if key else (producer.name, next(producer.tokens))
            return str(_retrier(producer).call("XADD", self.stream, "IDMP", *token, *words))

    def add_json(self, value: object, **options: Unpack[AddOptions]) -> str:
        """Adds a message with a JSON payload, which `Message.json` reads."""
        return self.add(json_fields(value), **options)

    def add_many(self, messages: Iterable[Fields], *, delay: Duration = 0, ttl: Duration = 0) -> list[str]:
        """Adds messages in few round trips, each once. It is not atomic: see AddManyError."""
        options = _add_options(delay=delay, ttl=ttl)
        entries = [entry_words(fields) for fields in messages]
        ids: list[str] = []
        with self._producers.borrow() as producer:
            head = ["XADD", self.stream, "IDMP", producer.name]
            for batch in _batches(entries):
                if caller_left.get()():
                    break
                replies = _retrier(producer).pipeline([[*head, next(producer.tokens), *options, *e] for e in batch])
                ids += [reply if isinstance(reply, str) else "" for reply in replies]
                for reply in replies:
                    if isinstance(reply, Exception):
                        error = AddManyError(f"{sum(map(bool, ids))} of {len(entries)} messages are confirmed: {reply}")
                        error.ids = ids + [""] * (len(entries) - len(ids))
                        raise error from reply
        return ids

    def cancel(self, id: str) -> bool:
        """Deletes a message that is delayed, unread or waiting for a retry, and reports whether it did."""
        return bool(self._call("EVAL", CANCEL_SCRIPT, 1, self.stream, nonempty("id", id)))

    def schedule(
        self,
        name: str,
        fields: Fields,
        *,
        every: Duration | None = None,
        cron: str | None = None,
        tz: str | None = None,
        no_overlap: bool = False,
    ) -> datetime:
        """Makes or replaces a schedule, and returns the time of its next message.

        `no_overlap` leaves a run out while the last one is not finished.
        """
        if every is not None and cron is None and tz is None:
            rule = ["EVERY", f"{milliseconds('every', every, 1)}ms"]
        elif cron is not None and every is None:
            rule = ["CRON", cron, "TZ", tz] if tz else ["CRON", cron]
        else:
            raise ValueError("a schedule takes either every, or cron with an optional tz")
        if no_overlap:
            rule += "OVERLAP", "no"
        next_ms = self._call("XSCHEDULE", "SET", self.stream, nonempty("name", name), *rule, *entry_words(fields))
        return datetime.fromtimestamp(next_ms / 1000, UTC)

    def unschedule(self, name: str) -> bool:
        """Deletes a schedule, and reports whether it existed."""
        return bool(self._call("XSCHEDULE", "DEL", self.stream, nonempty("name", name)))

    def start(self, group: str, handler: Handler, **options: Unpack[WorkOptions]) -> Worker:
        """Starts a worker of a consumer group in the background. It ignores signals."""
        return Worker(self._producers.server, Settings(self.stream, group, **options), handler)

    def work(self, group: str, handler: Handler, **options: Unpack[WorkOptions]) -> None:
        """Runs a worker until it ends. In the main thread, SIGINT and SIGTERM stop it."""
        with stop_on_signals(lambda: self.start(group, handler, **options)) as worker:
            try:
                worker.wait()
            except (KeyboardInterrupt, SystemExit):  # from the program's own signal handler
                worker.stop()
                worker.wait()
                raise

    def _call(self, *command: Any) -> Any:
        with self._producers.borrow() as producer:
            return _retrier(producer).call(*command)


def _retrier(producer: Producer) -> Retrier:
    deadline = time.monotonic() + RETRY_SECONDS
    return Retrier(producer.link, lambda: time.monotonic() > deadline or caller_left.get()())


def _add_options(
    *,
    delay: Duration = 0,
    ttl: Duration = 0,
    unique: str | None = None,
    debounce: tuple[str, Duration] | None = None,
    idempotency_key: str | None = None,
) -> Command:
    words: Command = []
    delay_ms = milliseconds("delay", delay, -math.inf)
    if idempotency_key is not None and not isinstance(idempotency_key, str):
        raise TypeError(f"idempotency_key takes a str, not {idempotency_key!r}")
    if debounce is not None:
        if unique is not None or delay_ms or not isinstance(debounce, tuple) or len(debounce) != 2:
            raise ValueError('debounce takes a name and a delay, such as ("doc-7", 10), and neither unique nor delay')
        words += "UNIQUE", nonempty("debounce", debounce[0]), "REPLACE"
        delay_ms = milliseconds("debounce", debounce[1], 1)
    if unique is not None:
        words += "UNIQUE", nonempty("unique", unique)
    if delay_ms > 0:
        words += "DELAY", f"{delay_ms}ms"
    if ttl_ms := milliseconds("ttl", ttl):
        words += "TTL", f"{ttl_ms}ms"
    return words


def _batches(entries: list[list[bytes]]) -> Iterator[list[list[bytes]]]:
    start = size = 0
    for end, entry in enumerate(entries, 1):
        size += sum(map(len, entry))
        if end - start == _BATCH or size >= _BATCH_BYTES or end == len(entries):
            yield entries[start:end]
            start = end
            size = 0
