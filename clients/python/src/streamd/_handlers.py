"""Runs functions in threads, and coroutines on an event loop."""

import asyncio
import inspect
import threading
from collections.abc import Awaitable
from concurrent.futures import Future
from contextlib import suppress
from queue import SimpleQueue

from ._message import Handler
from ._state import DONE, GIVE_BACK, Delivery, State

_GENERATOR = "the handler is a generator, so its code would never run: remove its yield"


class Handlers:
    def __init__(self, state: State, handler: Handler, loop: asyncio.AbstractEventLoop | None) -> None:
        if not callable(handler):
            raise TypeError(f"the handler must be a function, not {handler!r}")
        if inspect.isgeneratorfunction(handler) or inspect.isasyncgenfunction(handler):
            raise TypeError(_GENERATOR)
        self._state = state
        self._handler = handler
        self._is_async = inspect.iscoroutinefunction(handler)
        self._ready: SimpleQueue[Delivery | None] = SimpleQueue()
        self._threads = 0
        self._tasks: set[asyncio.Task[None]] = set()  # a loop has only weak references
        self._lock = threading.Lock()  # guards _loop
        self._loop = loop

    def start(self, batch: list[Delivery]) -> None:
        if self._is_async:
            self._to_loop(batch)
            return
        # ThreadPoolExecutor cannot replace a stuck thread, and waits for it when the program ends.
        while self._threads < self._state.settings.concurrency + len(self._state.stuck):
            threading.Thread(target=self._serve, name="streamd-handler", daemon=True).start()
            self._threads += 1
        for delivery in batch:
            self._ready.put(delivery)

    def close(self) -> None:
        for _ in range(self._threads):
            self._ready.put(None)

    def _serve(self) -> None:
        while delivery := self._ready.get():
            try:
                value = self._handler(delivery.message)
                if isinstance(value, Future):  # an executor has the job
                    value = value.result()
            except BaseException as error:
                self._raised(delivery, error)
                continue
            if value is not None and inspect.isawaitable(value):  # a lambda or decorator hid an async def
                self._to_loop([delivery], value)
            else:
                self._returned(delivery, value)

    def _returned(self, delivery: Delivery, value: object) -> None:
        if inspect.isgenerator(value) or inspect.isasyncgen(value):
            self._state.fail(TypeError(_GENERATOR))
            self._state.finish(delivery, GIVE_BACK)
        else:
            self._state.finish(delivery, DONE)

    def _raised(self, delivery: Delivery, error: BaseException) -> None:
        self._state.finish(delivery, delivery.outcome or delivery.outcome_of(error))

    def _to_loop(self, batch: list[Delivery], pending: Awaitable[object] | None = None) -> None:
        with self._lock:
            if self._loop is None:
                self._loop = asyncio.new_event_loop()
                threading.Thread(target=self._run_loop, args=[self._loop], name="streamd-loop", daemon=True).start()
        try:
            self._loop.call_soon_threadsafe(self._create_tasks, batch, pending)
        except RuntimeError as error:  # the loop is closed
            self._state.fail(error)
            for delivery in batch:
                self._state.finish(delivery, GIVE_BACK)

    def _run_loop(self, loop: asyncio.AbstractEventLoop) -> None:
        with asyncio.Runner(loop_factory=lambda: loop) as runner:
            while not self._state.ended.is_set():
                runner.run(asyncio.sleep(0.5))

    def _create_tasks(self, batch: list[Delivery], pending: Awaitable[object] | None) -> None:
        for delivery in batch:
            task = asyncio.create_task(self._await(delivery, pending))
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)

    async def _await(self, delivery: Delivery, pending: Awaitable[object] | None) -> None:
        task = asyncio.current_task()
        assert task

        def cancel() -> None:
            with suppress(RuntimeError):  # the loop is closed
                task.get_loop().call_soon_threadsafe(task.cancel)

        delivery.on_cancel = cancel
        if delivery.cancelled_by:  # while the loop was blocked
            self._state.finish(delivery, GIVE_BACK)
            return
        try:
            value = self._handler(delivery.message) if pending is None else pending
            while value is not None and inspect.isawaitable(value):
                value = await value
        except asyncio.CancelledError as error:
            if delivery.cancelled_by == "timeout":
                timeout = TimeoutError("the handler exceeded its timeout")
                self._raised(delivery, timeout.with_traceback(error.__traceback__))
            elif task.cancelling() and self._state.stopping:  # asyncio.run cancels all tasks at its end
                self._state.finish(delivery, GIVE_BACK)
            else:
                self._raised(delivery, error)
        except BaseException as error:
            self._raised(delivery, error)
        else:
            self._returned(delivery, value)
