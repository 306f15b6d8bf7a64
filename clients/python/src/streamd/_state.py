"""The state that the threads of a worker share."""

import os
import random
import secrets
import socket
import threading
import time
from collections import Counter
from collections.abc import Callable
from logging import ERROR, INFO, WARNING
from queue import SimpleQueue
from typing import Any, Literal, NamedTuple

from ._event import LazyEvent
from ._failure import describe, summary
from ._group import Group
from ._link import SILENCE, code
from ._message import Later, Message, Permanent, decisive, delivered
from ._options import Settings
from ._probe import Health
from ._values import pairs

TICK = 0.05  # seconds between looks at deadlines and at `stopping`
_MAX_NAME = 200  # the log shows no more of the field `job`

_ADVICE = {
    "NOGROUP": "the group or its stream was deleted",
    "MOVED": "the server is a node of a cluster, so use a cluster client",
    "CROSSSLOT": "the streams of a worker and of its results need the same hash tag, such as {mail}",
}


class WorkerError(Exception):
    """A worker has stopped because waiting cannot help, for example with a wrong password."""


class Outcome(NamedTuple):
    verb: Literal["ACK", "SILENT", "FAIL", "FATAL"]  # a mode of XDELIVERY
    delay_ms: int = 0
    error: str = ""


DONE = Outcome("ACK")
GIVE_BACK = Outcome("SILENT")


class Delivery:
    """A message that the worker has read and not yet settled. Times are time.monotonic()."""

    def __init__(self, group: Group, entry: list[Any], asked_at: float) -> None:
        self.group = group
        self.id, words, self.attempt, self.receipt = entry
        self.message = delivered(Message(group.stream, self.id, pairs(words), self.attempt, LazyEvent()))
        self._last_in_group = 0 < group.max_attempts <= self.attempt
        self.message.last_attempt = self._last_in_group
        self.started_at = time.monotonic()
        self.confirmed_at = asked_at  # when the read, or the last confirmed heartbeat, was sent
        self.timed_out_at: float | None = None
        self.refused_at: float | None = None  # when its result first found no room
        self.vacated = False  # its handler got stuck, so it counts against no slot
        self.lost = False
        self.long_run_logged = False
        self.cancelled_by: Literal["timeout", "loss", "stop"] | None = None
        self.on_cancel: Callable[[], None] | None = None
        self.outcome: Outcome | None = None

    def log(self, level: int, event: str, **details: Any) -> None:
        job: dict[str, Any] = {"job": self.message.name[:_MAX_NAME]} if self.message.name else {}
        self.group.log(level, event, id=self.id, attempt=self.attempt, **job, **details)

    def cancel(self, cause: Literal["timeout", "loss", "stop"]) -> None:
        if self.cancelled_by is None:
            self.cancelled_by = cause
            self.message._run.recalled = cause != "timeout"
            self.message.cancelled.set()
            if self.on_cancel:
                self.on_cancel()

    def outcome_of(self, error: BaseException) -> Outcome:
        """Interprets an exception, and logs a failure."""
        cause = decisive(error)
        if self.message._run.recalled:
            return GIVE_BACK
        if isinstance(cause, Later):
            return Outcome("SILENT", cause.delay_ms)
        dead = self.message.outcome(error) == "dead"
        self.log(WARNING, "message failed", error=summary(cause), exc_info=None if dead else error)
        if dead:
            self.log(ERROR, "message is dead", error=summary(cause), exc_info=error)
        if isinstance(cause, Permanent):
            return Outcome("FATAL", error=describe(cause))
        return self.failure(describe(cause), self.retry_delay_ms())

    def failure(self, error: str, delay_ms: int = 0) -> Outcome:
        """Returns the outcome of a failed attempt. The server enforces only the group's limit."""
        if self.message._run.limits.is_last(self.attempt) and not self._last_in_group:
            return Outcome("FATAL", error=error)
        return Outcome("FAIL", delay_ms, error)

    def retry_delay_ms(self) -> int:
        """Adds jitter to the backoff, so that messages that failed together come back apart."""
        own = self.message._run.limits.backoff_ms
        wait = (own or self.group.backoff_ms())[: max(self.attempt, 1)][-1]
        delay_ms = int(wait * random.uniform(1, 1.25))
        return max(delay_ms, 1) if own else delay_ms  # without a DELAY, the group's backoff applies


class State:
    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self.groups = {stream: Group(stream, settings) for stream in settings.streams}
        self.log = self.groups[settings.streams[0]].log
        self.consumer = f"{socket.gethostname()}-{os.getpid()}-{secrets.token_hex(3)}"
        self.stopping = False  # no Event, because a signal handler must take no lock
        self.joined = False
        self.answered_at = 0.0  # when the server last answered a heartbeat, or the join
        self.ended = threading.Event()
        self.error: WorkerError | None = None
        self.finished: SimpleQueue[Delivery] = SimpleQueue()
        self.stuck: set[Delivery] = set()  # their handlers still run, with or without their messages
        self._changed = threading.Condition()  # guards the fields below, `stuck` and first outcomes
        self._unsettled: set[Delivery] = set()
        self._counts: Counter[Group] = Counter()  # of _unsettled, but for the vacated ones
        self._in_slots: set[Delivery] = set()  # the same, but for results that wait for room
        self.offline = False
        self._failed_at = 0.0

    def fail(self, error: BaseException) -> None:
        """Stops the worker. The first error counts."""
        self.stopping = True
        if self.error:
            return
        advice = _ADVICE.get(code(error))
        if code(error) == "ERR" and str(error).lower().startswith(("unknown", "syntax")):
            advice = "workers need streamd, newer than 0.4.0 on all nodes"
        text = f"{advice}: {error}" if advice else str(error)
        self.error = WorkerError(f"stream {self.settings.streams[0]}, group {self.settings.group}: {text}")
        self.error.__cause__ = error
        self.log(ERROR, "worker stops", error=text)

    def observe(self, error: Exception | None, failures: int) -> None:
        """Logs the beginning and the end of an outage."""
        with self._changed:
            if error:
                self._failed_at = time.monotonic()
            if not failures or self.offline == bool(error):
                return
            self.offline = bool(error)
        if error:
            self.log(WARNING, "waiting for the server", error=error)
        else:
            self.log(INFO, "the server answers again")

    def health(self) -> Health:
        ended = self.ended.is_set()
        if self.error:
            reason = str(self.error)
        elif self.stopping:
            reason = "stopped" if ended else "stopping"
        elif self.offline or (self.joined and time.monotonic() > self.answered_at + SILENCE):
            reason = "waiting for the server"
        else:
            reason = "" if self.joined else "starting"
        running = sum(not delivery.outcome and not delivery.vacated for delivery in self.unsettled())
        return Health(not ended, not reason, reason, running, len(self.stuck))

    def await_room(self) -> tuple[list[str], int]:
        """Returns the streams to read and a number of messages, or no streams at a stop or after a while."""
        slots = self.settings.concurrency
        deadline = time.monotonic() + TICK
        with self._changed:
            while not self.stopping and time.monotonic() < deadline:
                counts = {name: self._counts[g] for name, g in self.groups.items() if self._counts[g] < slots}
                if counts and len(self._in_slots) < slots:
                    return list(counts), slots - max(len(self._in_slots), *counts.values())
                self._changed.wait(TICK)
        return [], 0

    def admit(self, batch: list[Delivery]) -> None:
        with self._changed:
            self._unsettled.update(batch)
            self._in_slots.update(batch)
            self._counts.update(delivery.group for delivery in batch)

    def unsettled(self) -> list[Delivery]:
        with self._changed:
            return list(self._unsettled)

    def finish(self, delivery: Delivery, outcome: Outcome, *, abandon: bool = False) -> bool:
        """Passes a delivery to the settler, and reports whether this is its first outcome."""
        with self._changed:
            if not abandon:
                self.stuck.discard(delivery)
            if delivery.outcome:
                return False
            delivery.outcome = outcome
        if attempts := delivery.message._run.limits.attempts:
            delivery.group.check_attempts(delivery.message.name, attempts)
        self.finished.put(delivery)
        return True

    def vacate(self, delivery: Delivery) -> int:
        """Frees the slot of a stuck handler. Returns the number of stuck ones, or 0 if this is no new one."""
        with self._changed:
            if delivery.outcome or delivery.vacated:
                return 0
            delivery.vacated = True
            self.stuck.add(delivery)
            self._counts[delivery.group] -= 1
            if len(self.stuck) <= self.settings.max_stuck:  # else the worker is about to stop
                self._in_slots.discard(delivery)
                self._changed.notify()
            return len(self.stuck)

    def release(self, settled: list[Delivery], waiting: list[Delivery]) -> None:
        """Frees slots. Deliveries whose results are waiting keep their heartbeats."""
        with self._changed:
            self._in_slots.difference_update(settled, waiting)
            self._unsettled.difference_update(settled)
            self._counts.subtract(delivery.group for delivery in settled if not delivery.vacated)
            self._changed.notify()

    def lose(self, delivery: Delivery) -> None:
        """Logs once that another worker may have the message, and cancels its handler."""
        with self._changed:
            if delivery.lost:
                return
            delivery.lost = True
        if self._failed_at > delivery.confirmed_at:
            cause = "the server was unreachable"
        elif time.monotonic() - delivery.confirmed_at >= delivery.group.lease:
            cause = "the process was paused or blocked, perhaps by a call that keeps the GIL"
        else:
            cause = "another client took or ended it"
        delivery.log(WARNING, "delivery lost", cause=cause)
        delivery.cancel("loss")
