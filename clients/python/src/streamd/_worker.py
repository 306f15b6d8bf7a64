"""A worker has four threads besides its handlers.

Three have a connection each: they read, send heartbeats, and settle deliveries. The fourth watches
the deadlines and leads the stop, so neither depends on the network.
"""

import asyncio
import dataclasses
import math
import threading
import time
from collections.abc import Callable, Generator
from concurrent import futures
from contextlib import closing
from logging import ERROR, INFO, WARNING
from typing import Any

from redis import RedisError

from ._handlers import Handlers
from ._heartbeat import send_heartbeats
from ._link import Link, Retrier
from ._message import Handler
from ._options import Settings
from ._orphans import Orphans
from ._server import Server
from ._settler import Settler
from ._state import GIVE_BACK, TICK, Delivery, State

_GRACE = 4  # seconds for a cancelled handler to return, and again for the last replies
_LONG_RUN = 900  # seconds after which a job without a timeout is logged
_ECHO = 1  # seconds in which a further SIGINT is the same Ctrl-C, passed on by a launcher
_READ_BYTES = 256 << 10  # a message gets no heartbeat before the whole reply has arrived


class Worker:
    """The handle of a running worker, from `start`. A coroutine awaits it in place of `wait`."""

    def __init__(
        self, server: Server, settings: Settings, handler: Handler, loop: asyncio.AbstractEventLoop | None = None
    ) -> None:
        self._server = server
        self._settings = settings
        self._state = State(settings)
        self._handlers = Handlers(self._state, handler, loop)
        if settings.probe:
            settings.probe._attach(self._state.health)
        self._orphans = Orphans(self._state)
        self._interrupted_at: float | None = None  # the first SIGINT
        self._hurried_at = math.inf  # when a second SIGINT ended stop_timeout
        self._emptied = False
        self._stop_timed_out = False
        self._end: futures.Future[None] = futures.Future()
        self._end.set_running_or_notify_cancel()  # so a cancelled `await` cannot cancel it
        self._reader = self._spawn("read", self._join_and_read)
        self._spawn("heartbeat", lambda link: send_heartbeats(self._state, link))
        self._spawn("settle", lambda link: Settler(self._state, link).run())
        threading.Thread(target=self._run, name="streamd-watch", daemon=True).start()

    def stop(self) -> None:
        """Begins a clean stop, and returns at once. Any thread or signal handler may call it."""
        self._state.stopping = True

    def wait(self, timeout: float | None = None) -> None:
        """Waits for the worker's end. Raises WorkerError if it failed, or TimeoutError."""
        while timeout is None and not self._end.done():
            futures.wait([self._end], 0.25)  # a signal that another thread receives ends no wait
        self._end.result(timeout)

    def __await__(self) -> Generator[Any, None, None]:
        end = asyncio.wrap_future(self._end)
        try:
            while not end.done():
                yield from asyncio.wait([end], timeout=0.25).__await__()  # for signals, as in wait
            end.result()
        finally:
            end.cancel()

    def _interrupt(self) -> bool:
        """Notes a SIGINT, and reports whether it is a repeat while jobs still have time to go back."""
        now = time.monotonic()
        if self._interrupted_at is None:
            self._interrupted_at = now
            return False
        if now >= self._interrupted_at + _ECHO:
            self._hurried_at = min(self._hurried_at, now)
        return now < self._hurried_at + _GRACE and not self._state.ended.is_set()

    def _spawn(self, name: str, job: Callable[[Link], None]) -> threading.Thread:
        def run() -> None:
            try:
                with closing(Link(self._server)) as link:
                    job(link)
            except Exception as error:
                self._state.fail(error)

        thread = threading.Thread(target=run, name=f"streamd-{name}", daemon=True)
        thread.start()
        return thread

    def _join_and_read(self, link: Link) -> None:
        state = self._state
        server = Retrier(link, lambda: state.stopping, state.observe, waits_for_memory=True)
        reads = dataclasses.replace(
            server, observe=self._orphans.observe_read, before_try=lambda: self._orphans.search_if_due(server)
        )
        try:
            for group in state.groups.values():
                group.join(server)
            state.answered_at = time.monotonic()
            state.joined = True
            host, port = link.address
            state.log(INFO, "worker started", server=f"{host}:{port}" if port else host)
            while not state.stopping:
                if link.late_read.collect():
                    self._orphans.note_failure()
                self._orphans.search_if_due(server)  # even if all slots are taken
                self._read(server, reads)
        except RedisError as error:
            if not server.retryable(error):  # else a stop has ended the retries
                raise

    def _read(self, server: Retrier, reads: Retrier) -> None:
        state = self._state
        streams, count = state.await_room()
        if not streams:
            return
        for group in state.groups.values():
            group.maintain(server)
        # A stop waits for the blocked read, because a closed connection could lose deliveries.
        block_ms = 50 if self._settings.until_empty or len(streams) < len(state.groups) else 500
        head = "XREADGROUP", "GROUP", self._settings.group, state.consumer, "MAXCOUNT", count, "MAXSIZE", _READ_BYTES
        asked_at = time.monotonic()
        reply = reads.call(*head, "BLOCK", block_ms, "WITHRECEIPTS", "STREAMS", *streams, *">" * len(streams))
        batch = [Delivery(state.groups[name], entry, asked_at) for name, entries in reply or [] for entry in entries]
        state.admit(batch)
        if state.stopping:
            for delivery in batch:
                state.finish(delivery, GIVE_BACK)
        elif batch:
            self._handlers.start(batch)
        elif self._settings.until_empty and all(group.is_empty(server) for group in state.groups.values()):
            self._emptied = True
            self.stop()

    def _run(self) -> None:
        state = self._state
        try:
            self._watch(lambda: state.stopping, math.inf)
            self._log_stop()
            self._drain()
            if self._settings.until_empty and not self._emptied:
                raise InterruptedError("stopped before the group was empty")
            if state.joined and not state.error:
                self._leave()
        except Exception as error:
            state.fail(error)
        state.ended.set()
        self._handlers.close()
        if state.error:
            self._end.set_exception(state.error)
        else:
            self._end.set_result(None)

    def _watch(self, done: Callable[[], bool], seconds: float) -> bool:
        """Enforces deadlines for some time, and reports whether `done` ended that early."""
        end = time.monotonic() + seconds
        while not done():
            now = time.monotonic()
            if now >= end:
                return False
            for delivery in self._state.unsettled():
                if not delivery.outcome:
                    self._check_deadlines(delivery, now)
            time.sleep(TICK)
        return True

    def _check_deadlines(self, delivery: Delivery, now: float) -> None:
        lease_end = max(delivery.confirmed_at, delivery.started_at) + delivery.group.lease
        timeout = delivery.message._run.limits.timeout or self._settings.timeout
        if now >= delivery.started_at + _LONG_RUN and timeout == math.inf and not delivery.long_run_logged:
            delivery.long_run_logged = True
            delivery.log(WARNING, "job has run for 15 minutes, and has no time limit")
        if delivery.timed_out_at:
            if now >= delivery.timed_out_at + _GRACE:
                self._watch_stuck(delivery, now - delivery.timed_out_at - _GRACE)
        elif now >= delivery.started_at + timeout:
            delivery.timed_out_at = now
            delivery.cancel("timeout")
        elif self._settings.cancel_when_cut_off and now >= lease_end:
            self._state.lose(delivery)

    def _watch_stuck(self, delivery: Delivery, seconds: float) -> None:
        """Frees the slot. The handler keeps its message for one VISIBILITY, so that no retry runs beside it."""
        state = self._state
        if stuck := state.vacate(delivery):
            delivery.log(ERROR, "handler is stuck")
            if stuck > self._settings.max_stuck:
                state.fail(TimeoutError(f"too many stuck handlers: {stuck} ignore their timeout"))
        left_ms = delivery.group.visibility_ms() - int(seconds * 1000)
        if left_ms <= 0 or delivery.lost or self._stop_timed_out or len(state.stuck) > self._settings.max_stuck:
            # The handler may outlive a worker that stops.
            delay_ms = max(delivery.retry_delay_ms(), left_ms)
            error = TimeoutError("the handler ignores its timeout")
            first = state.finish(delivery, delivery.failure(str(error), delay_ms), abandon=True)
            if first and not delivery.lost and delivery.message._is_last():
                delivery.log(ERROR, "message is dead", error=error, exc_info=error)

    def _log_stop(self) -> None:
        state = self._state
        if state.error or self._emptied:
            return
        running = state.health().running
        if running and self._interrupted_at is not None:  # Python shows only warnings unless logging is set up
            state.log(WARNING, "worker is stopping", running=running, hint="press Ctrl-C again to cancel the jobs")
        else:
            state.log(INFO, "worker is stopping", running=running)

    def _drain(self) -> None:
        """Finishes or gives back the unsettled deliveries."""
        state = self._state

        def idle() -> bool:
            return not self._reader.is_alive() and not state.unsettled()

        self._watch(lambda: idle() or self._hurried_at < math.inf, self._settings.stop_timeout)
        if idle():
            return
        self._stop_timed_out = True
        for delivery in state.unsettled():
            delivery.cancel("stop")
        if self._watch(idle, _GRACE):
            return
        for delivery in state.unsettled():
            if state.finish(delivery, GIVE_BACK, abandon=True):
                state.fail(TimeoutError(f"the handler of message {delivery.id} was cancelled, and still runs"))
        if not self._watch(lambda: not state.unsettled(), _GRACE):
            raise TimeoutError("the server did not confirm the last messages, and may deliver them again")

    def _leave(self) -> None:
        """Lets the next consumer of SINGLE take over at once. A failure loses nothing."""
        groups = self._state.groups.values()
        with closing(Link(self._server)) as link:
            link.send([["XGROUP", "DELCONSUMER", *group.where, self._state.consumer] for group in groups], 1)
