"""SIGINT and SIGTERM."""

import asyncio
import os
import signal
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Any
from unittest import mock

from test_jobs import until
from test_streamd import PATIENCE, Case, client

from streamd import AsyncQueue, Handler, Message, Worker, WorkerError


class Signals(Case):
    def setUp(self) -> None:
        super().setUp()
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))

    def work(self, handler: Handler) -> None:
        self.queue.work("g", handler, stop_timeout=3600)

    def work_async(self, handler: Handler) -> None:
        with suppress(KeyboardInterrupt):
            asyncio.run(AsyncQueue(client, self.stream).work("g", handler, stop_timeout=3600))

    def repeat(self, work: Callable[[Handler], None], number: int, seconds: float) -> str:
        """Runs a job that sends a signal again and again for so long. Returns the record of the stop."""

        def stops() -> list[str]:
            return [line for line in logs.output if "worker is stopping" in line]

        def handle(m: Message) -> None:
            os.kill(os.getpid(), number)
            until(stops)
            end = time.monotonic() + seconds
            while time.monotonic() < end:
                os.kill(os.getpid(), number)
                if m.cancelled.wait(0.3):
                    raise InterruptedError

        self.queue.add({"n": 1})
        with self.assertLogs("streamd") as logs:
            work(handle)
        (stop,) = stops()
        return stop

    def test_a_second_sigint_gives_the_jobs_back(self) -> None:
        for work in self.work, self.work_async:
            self.assertRegex(self.repeat(work, signal.SIGINT, PATIENCE), "^WARNING.* running=1 .*Ctrl-C again")
            self.assertEqual(self.attempts(), [1])

    def test_sigint_ends_a_blocked_loop(self) -> None:
        interrupted = []

        async def block(m: Message) -> None:
            try:
                for _ in range(200):
                    signal.raise_signal(signal.SIGINT)
                    time.sleep(0.05)  # noqa: ASYNC251
            except KeyboardInterrupt:
                interrupted.append(m.id)

        id = self.queue.add({"n": 1})
        with mock.patch("streamd._worker._ECHO", 0), suppress(WorkerError):
            self.work_async(block)
        self.assertEqual(interrupted, [id])

    def test_an_early_sigint_changes_nothing(self) -> None:
        with mock.patch("streamd._worker._ECHO", 3600, create=True):
            self.repeat(self.work_async, signal.SIGINT, 0.3)
        self.assertEqual((client.xpending(self.stream, "g")["pending"], self.attempts()), (0, []))

    def test_a_second_sigterm_changes_nothing(self) -> None:
        with mock.patch("streamd._worker._ECHO", 0, create=True):
            self.assertRegex(self.repeat(self.work, signal.SIGTERM, 0.3), "^INFO")
        self.assertEqual(self.attempts(), [])

    def test_a_callback_runs_once_during_the_start(self) -> None:
        calls: list[int] = []

        class Interrupted(AsyncQueue):
            def start(self, *args: Any, **options: Any) -> Worker:
                signal.raise_signal(signal.SIGTERM)
                return super().start(*args, **options)

        async def main() -> None:
            loop = asyncio.get_running_loop()
            loop.add_signal_handler(signal.SIGTERM, calls.append, 1)
            await Interrupted(client, self.stream).work("g", print)
            flushed = asyncio.Event()  # the loop handles signals in their order
            loop.add_signal_handler(signal.SIGUSR1, flushed.set)
            signal.raise_signal(signal.SIGUSR1)
            await flushed.wait()

        asyncio.run(main())
        self.assertEqual(calls, [1])
