"""A worker for streamd. Copy it together with server.py, and call work().

A handler that returns acknowledges its message. An exception fails the attempt, and the server
retries. Heartbeats keep a message for as long as its handler runs.
"""
import logging
import math
import os
import random
import secrets
import signal
import socket
import threading
import time
import traceback
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field

from redis import exceptions

from server import Link, entries, pairs

LAST_WAIT = 4  # seconds for a cancelled handler to return, and again for the last replies


class Permanent(Exception):
    """No retry can help: the message becomes a dead letter at once."""


@dataclass
class Later(Exception):
    """The message comes again after some seconds, and this attempt does not count."""
    seconds: float


@dataclass
class Message:
    id: str
    fields: dict[str, str]  # value.encode(errors="surrogateescape") gives the exact bytes
    attempt: int
    # Set if the delivery is lost, or the timeout or stop_timeout is over. Raise an exception then.
    cancelled: threading.Event = field(default_factory=threading.Event)
    # A handler may set a stream and fields. The server adds them exactly once, as it acknowledges.
    result: tuple[str, dict[str, str]] | None = None


def work(streams: str | list[str], group: str, handler: Callable[[Message], None], *,
         concurrency: int = 1, timeout: float = math.inf, stop_timeout: float = 5) -> None:
    """Runs `concurrency` handlers for each stream, until SIGINT or SIGTERM. Times are seconds."""
    worker = _Worker(group, handler, timeout)
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, lambda *_: worker.stopping.set())
    slots = [_Slot(worker, stream) for stream in ([streams] if isinstance(streams, str) else streams)
             for _ in range(concurrency)]
    for slot in slots:
        slot.start()
    while not worker.stopping.is_set():
        time.sleep(0.1)  # wait() would take a lock that the signal handler needs
    worker.stop_at = time.monotonic() + stop_timeout
    for slot in slots:
        slot.join(worker.stop_at + 2 * LAST_WAIT - time.monotonic())
    if worker.error:
        raise worker.error
    if any(slot.is_alive() for slot in slots):
        raise TimeoutError("the server does not answer, and may deliver the last messages again")


@dataclass
class _Worker:
    group: str
    handler: Callable[[Message], None]
    timeout: float
    name: str = field(default_factory=lambda: f"{socket.gethostname()}-{os.getpid()}-{secrets.token_hex(3)}")
    stopping: threading.Event = field(default_factory=threading.Event)
    stop_at: float = math.inf  # when running handlers are cancelled
    error: Exception | None = None


class _Slot(threading.Thread):
    """Holds one message at a time, and sends its heartbeats while another thread handles it."""

    def __init__(self, worker: _Worker, stream: str) -> None:
        super().__init__(daemon=True)
        self.worker, self.stream, self.link = worker, stream, Link()
        self.where = stream, worker.group
        self.options: dict[str, str] = {}
        self.options_at = -math.inf

    def run(self) -> None:
        w = self.worker
        try:
            try:
                self.link.call("XGROUP", "CREATE", *self.where, 0, "MKSTREAM", "RETRY", "yes", unless=w.stopping)
            except exceptions.ResponseError as error:
                if str(error).lower().startswith("unknown"):
                    raise RuntimeError("workers need streamd, newer than 0.4.0") from error
                if not str(error).startswith("BUSYGROUP"):
                    raise
            # A worker that may not acknowledge must fail before it runs a handler.
            self.link.call("XDELIVERY", *self.where, "EXTEND", "IDS", 1, "0-0", "1:1", unless=w.stopping)
            while not w.stopping.is_set():
                self.refresh_options()
                reply = self.link.call("XREADGROUP", "GROUP", w.group, w.name, "COUNT", 1, "BLOCK", 500,
                                       "WITHRECEIPTS", "STREAMS", self.stream, ">", unless=w.stopping)
                for entry, fields, attempt, receipt in entries(reply):
                    self.delivery = entry, receipt
                    if w.stopping.is_set():
                        self.send("SILENT")
                    else:
                        self.handle(Message(entry, pairs(fields), attempt))
        except Exception as error:  # waiting cannot help: a wrong password, a deleted group, Redis
            w.error = w.error or error
            w.stopping.set()

    def refresh_options(self) -> None:
        if time.monotonic() < self.options_at + 0.5:
            return
        for _ in range(2):
            self.options = pairs(self.link.call("XGROUP", "CFGGET", *self.where))
            if self.options["VISIBILITY"] != "0":
                self.options_at = time.monotonic()
                return
            self.link.call("XGROUP", "CFGSET", *self.where, "RETRY", "yes")
        raise ValueError("the group or its policy sets VISIBILITY 0, so no message would be retried")

    def handle(self, message: Message) -> None:
        failures: list[BaseException] = []

        def run_handler() -> None:
            try:
                self.worker.handler(message)
            except BaseException as error:
                failures.append(error)

        job = threading.Thread(target=run_handler, daemon=True)
        job.start()
        deadline = time.monotonic() + self.worker.timeout
        while time.monotonic() < self.worker.stop_at + LAST_WAIT:
            job.join(min(4, *(_seconds(self.options[o]) or 4 for o in ("VISIBILITY", "SINGLE"))) / 4)
            if not job.is_alive():
                return self.fail(message, failures[0]) if failures else self.acknowledge(message)
            if time.monotonic() > deadline or not self.send("EXTEND") or time.monotonic() > self.worker.stop_at:
                message.cancelled.set()
            with suppress(exceptions.ResponseError, ValueError):  # run() reports it after this job
                self.refresh_options()
        self.send("SILENT")
        raise TimeoutError(f"the handler of message {message.id} still runs")

    def acknowledge(self, message: Message) -> None:
        if not message.result:
            self.send("ACK")
            return
        (entry, receipt), (stream, fields) = self.delivery, message.result
        try:
            self.link.call("XACKADD", *self.where, self.worker.name, entry, stream, "RECEIPT", receipt,
                           "*", *(word for pair in fields.items() for word in pair))
        except (exceptions.ResponseError, exceptions.DataError) as error:
            if (isinstance(error, (exceptions.NoPermissionError, exceptions.ClusterCrossSlotError))
                    or str(error).startswith(("CROSSSLOT", "WRONGTYPE"))):  # every message would fail
                self.send("SILENT")
                raise
            self.fail(message, error)

    def fail(self, message: Message, error: BaseException) -> None:
        if time.monotonic() > self.worker.stop_at:
            self.send("SILENT")
        elif isinstance(error, Later):
            self.send("SILENT", *_delay(error.seconds))
        else:
            logging.warning("message %s failed: %r", message.id, error)
            # The server counts dead letters by the first line.
            text = f"{type(error).__name__}: {error}\n" + "".join(traceback.format_tb(error.__traceback__))
            text = text[:4096].encode(errors="backslashreplace").decode()
            backoff = _seconds(self.options["BACKOFF"].split(",")[:message.attempt][-1])
            if isinstance(error, Permanent):
                self.send("FATAL", "ERROR", text)
            else:
                self.send("FAIL", *_delay(backoff * random.uniform(1, 1.25)), "ERROR", text)

    def send(self, verb: str, *options: str) -> bool:
        """Reports whether the delivery was still ours. If not, the server changes nothing."""
        return bool(self.link.call("XDELIVERY", *self.where, verb, "IDS", 1, *self.delivery, *options)[0])


def _seconds(duration: str) -> float:
    unit = duration.lstrip("0123456789")
    return int(duration.removesuffix(unit)) * {"ms": 0.001, "m": 60, "h": 3600, "d": 86400}.get(unit, 1)


def _delay(seconds: float) -> list[str]:
    return ["DELAY", f"{math.ceil(seconds * 1000)}ms"] if seconds > 0 else []
