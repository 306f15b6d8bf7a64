"""The queue, with calls that block."""

import math
from collections.abc import Iterable, Iterator, Sequence
from datetime import UTC, datetime
from typing import Any, TypedDict, Unpack

import redis

from ._call import Call, seconds_of
from ._cancel import CANCEL_SCRIPT
from ._json import json_fields
from ._keyed import keys_of
from ._message import Handler
from ._middleware import AddMiddleware, around_adding, checked
from ._options import Settings, WorkOptions
from ._producers import producers_of
from ._server import Client
from ._signals import release_signals, stop_on_signals
from ._status import Status, status_of
from ._values import Command, Duration, Fields, entry_id, entry_words, milliseconds, nonempty
from ._worker import Worker

_BATCH = 100  # the default IDMP-MAXSIZE
_BATCH_BYTES = 1 << 20

_Entry = tuple[str | None, Command, list[bytes]]  # the idempotency key, the other options, and the fields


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
    timeout: Duration | None
    """The call ends after so long, with UnavailableError. The default is the timeout of the queue."""


class ScheduleOptions(TypedDict, total=False):
    """The options of Queue.schedule."""

    every: Duration | None
    cron: str | None
    tz: str | None
    no_overlap: bool
    timeout: Duration | None


class AddManyError(redis.RedisError):
    """Some messages were not confirmed. `ids` has "" for these, and the ids of the others."""

    ids: list[str]
    may_exist = True
    """Is False if none of the unconfirmed messages was added."""


class Queue:
    """A stream on the server, Sentinel master or cluster of a client. Threads may share a queue.

    While the server is unavailable, calls retry for 30 seconds, and then raise redis-py's error.
    With a `timeout`, of the queue or of a call, they raise UnavailableError after so long at most.
    """

    def __init__(
        self,
        client: Client,
        stream: str,
        *,
        timeout: Duration | None = None,
        add_middleware: Sequence[AddMiddleware] = (),
    ) -> None:
        self.stream = nonempty("stream", stream)
        self._producers = producers_of(client)
        self._timeout = seconds_of(timeout, math.inf)
        self._middleware = checked("add_middleware", add_middleware)

    def add(self, fields: Fields, **options: Unpack[AddOptions]) -> str:
        """Adds a message once, and returns its id. If the call gives up, the message may exist."""
        call = self._begin(options.get("timeout"))
        words = _add_options(**options)
        key = options.get("idempotency_key")

        def send(messages: Iterable[Fields]) -> list[str]:
            (entry,) = map(entry_words, messages)
            with self._producers.borrow() as producer:
                return [str(call.send(producer.link, producer.xadd(self.stream, key, words, entry)))]

        return around_adding(self._middleware, self.stream, [fields], send)[0]

    def add_json(self, value: object, **options: Unpack[AddOptions]) -> str:
        """Adds a message with a JSON payload, which `Message.json` reads."""
        return self.add(json_fields(value), **options)

    def add_many(
        self, messages: Iterable[Fields], *, delay: Duration = 0, ttl: Duration = 0, timeout: Duration | None = None
    ) -> list[str]:
        """Adds messages in few round trips, each once. It is not atomic: see AddManyError."""
        words = _add_options(delay=delay, ttl=ttl)
        call = self._begin(timeout)

        def encode(fields: Fields) -> _Entry:
            keys = keys_of(fields)
            own = _add_options(delay=delay, ttl=ttl, **keys) if keys else words
            return keys.get("idempotency_key"), own, entry_words(fields)

        def send(messages: Iterable[Fields]) -> list[str]:
            return self._send_many(call, list(map(encode, messages)))

        return around_adding(self._middleware, self.stream, messages, send)

    _own_add_many = add_many  # for jobs with keys: an override that builds its messages anew would lose those

    def _send_many(self, call: Call, entries: list[_Entry]) -> list[str]:
        call.restart()
        ids: list[str] = []
        with self._producers.borrow() as producer:
            for batch in _batches(entries):
                if call.caller.left():
                    break
                server = call.retrier(producer.link)
                replies = server.pipeline([producer.xadd(self.stream, *entry) for entry in batch])
                ids += [reply if isinstance(reply, str) else "" for reply in replies]
                for reply in replies:
                    if isinstance(reply, Exception):
                        error = AddManyError(f"{sum(map(bool, ids))} of {len(entries)} messages are confirmed: {reply}")
                        error.ids = ids + [""] * (len(entries) - len(ids))
                        error.may_exist = any(isinstance(replies[i], Exception) for i in server.in_doubt)
                        error.add_note("the others may have been added" if error.may_exist else "no other was added")
                        raise error from reply
        return ids

    def cancel(self, id: str, *, timeout: Duration | None = None) -> bool:
        """Deletes a message that is delayed, unread or waiting for a retry, and reports whether it did."""
        return bool(self._call(timeout, "EVAL", CANCEL_SCRIPT, 1, self.stream, entry_id(id, self.stream)))

    def status(self, id: str, group: str, *, timeout: Duration | None = None) -> Status:
        """Returns the state of a message in a consumer group."""
        nonempty("group", group)
        try:
            return status_of(self._call(timeout, "XTRACE", self.stream, entry_id(id, self.stream)), group)
        except redis.ResponseError as error:
            if str(error).startswith(("no such key", "Invalid stream ID")):
                return Status("unknown")
            raise

    def schedule(
        self,
        name: str,
        fields: Fields,
        *,
        every: Duration | None = None,
        cron: str | None = None,
        tz: str | None = None,
        no_overlap: bool = False,
        timeout: Duration | None = None,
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
        words = nonempty("name", name), *rule, *entry_words(fields)
        return datetime.fromtimestamp(self._call(timeout, "XSCHEDULE", "SET", self.stream, *words) / 1000, UTC)

    def unschedule(self, name: str, *, timeout: Duration | None = None) -> bool:
        """Deletes a schedule, and reports whether it existed."""
        return bool(self._call(timeout, "XSCHEDULE", "DEL", self.stream, nonempty("name", name)))

    def start(self, group: str, handler: Handler, **options: Unpack[WorkOptions]) -> Worker:
        """Starts a worker of a consumer group in the background. It ignores signals."""
        return Worker(self._producers.server, Settings(self.stream, group, **options), handler)

    def work(self, group: str, handler: Handler, **options: Unpack[WorkOptions]) -> None:
        """Runs a worker until it ends. In the main thread, SIGINT and SIGTERM stop it."""
        with stop_on_signals(lambda: self.start(group, handler, **options)) as worker:
            try:
                release_signals()
                worker.wait()
            except (KeyboardInterrupt, SystemExit):  # from the program's own signal handler
                worker.stop()
                worker.wait()
                raise

    def _begin(self, timeout: Duration | None) -> Call:
        return Call(seconds_of(timeout, self._timeout))

    def _call(self, timeout: Duration | None, *command: Any) -> Any:
        with self._producers.borrow() as producer:
            return self._begin(timeout).send(producer.link, list(command))


def _add_options(
    *,
    delay: Duration = 0,
    ttl: Duration = 0,
    unique: str | None = None,
    debounce: tuple[str, Duration] | None = None,
    idempotency_key: str | None = None,
    timeout: Duration | None = None,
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


def _batches(entries: list[_Entry]) -> Iterator[list[_Entry]]:
    start = size = 0
    for end, (_, _, words) in enumerate(entries, 1):
        size += sum(map(len, words))
        if end - start == _BATCH or size >= _BATCH_BYTES or end == len(entries):
            yield entries[start:end]
            start = end
            size = 0
