"""Runs functions in threads, and coroutines on an event loop, each in its own copy of the context.

That is the context of the worker's own thread. A copy of the caller's would share its mutable values,
such as Django's cache clients and Sentry's scopes, among all threads.
"""

import asyncio
import contextvars
import inspect
import sys
import threading
from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from contextlib import AbstractContextManager, nullcontext, suppress
from queue import SimpleQueue

from ._message import Handler
from ._middleware import Misuse, around, around_async
from ._router import Route, runs_on_loop
from ._state import DONE, GIVE_BACK, Delivery, State

_GENERATOR = "the handler is a generator, so its code would never run: remove its yield"
_NO_SCOPE = nullcontext()


def check_handler(handler: Callable[..., object], *parameters: str) -> None:
    """Refuses a handler that could not run. With `parameters` it also checks their number."""
    if isinstance(handler, Route):
        raise TypeError(f"a route needs a router: pass Router({handler.name}.handle(…))")
    if not callable(handler):
        raise TypeError(f"the handler must be a function, not {handler!r}")
    if inspect.isgeneratorfunction(handler) or inspect.isasyncgenfunction(handler):
        raise TypeError(_GENERATOR)
    if parameters:
        try:
            with suppress(ValueError):  # some built-in functions have no signature
                inspect.signature(handler, follow_wrapped=False).bind(*parameters)
        except TypeError as error:
            raise TypeError(f"the handler must take ({', '.join(parameters)}): {error}") from None


def check_result(value: object) -> None:
    if value is not None and (inspect.isgenerator(value) or inspect.isasyncgen(value)):
        raise Misuse(_GENERATOR)


async def awaited(value: object) -> object:
    """Also awaits what a coroutine returns without an await."""
    while value is not None and inspect.isawaitable(value):
        value = await value
    return value


def _own_sentry_scope() -> AbstractContextManager[object]:
    """Sentry changes its scope in place, so a copy of the context does not keep a job's user from the next job."""
    sentry = sys.modules.get("sentry_sdk")
    active = sentry and hasattr(sentry, "isolation_scope") and sentry.is_initialized() is True  # and not a mock
    return sentry.isolation_scope() if sentry and active else _NO_SCOPE


class Handlers:
    def __init__(self, state: State, handler: Handler, loop: asyncio.AbstractEventLoop | None) -> None:
        check_handler(handler)
        self._state = state
        self._handler = handler
        self._middleware = state.settings.middleware
        self._runs_on_loop = runs_on_loop(handler)
        self._ready: SimpleQueue[Delivery | None] = SimpleQueue()
        self._threads = 0
        self._tasks: set[asyncio.Task[None]] = set()  # a loop has only weak references
        self._lock = threading.Lock()  # guards _loop
        self._loop = loop

    def start(self, batch: list[Delivery]) -> None:
        coroutines = []
        for delivery in batch:
            if self._runs_on_loop(delivery.message):
                coroutines.append(delivery)
            else:
                self._ready.put(delivery)
        if coroutines:
            self._to_loop(coroutines, self._start_tasks, coroutines)
        if len(coroutines) == len(batch):
            return
        # ThreadPoolExecutor cannot replace a stuck thread, and waits for it when the program ends.
        while self._threads < self._state.settings.concurrency + len(self._state.stuck):
            threading.Thread(target=self._serve, name="streamd-handler", daemon=True).start()
            self._threads += 1

    def close(self) -> None:
        for _ in range(self._threads):
            self._ready.put(None)

    def _serve(self) -> None:
        while delivery := self._ready.get():
            contextvars.copy_context().run(self._run, delivery)

    def _run(self, delivery: Delivery) -> None:
        with _own_sentry_scope():
            try:
                check_result(around(self._middleware, delivery.message, lambda: self._call(delivery)))
            except BaseException as error:
                self._raised(delivery, error)
            else:
                self._state.finish(delivery, DONE)

    def _call(self, delivery: Delivery) -> object:
        value = self._handler(delivery.message)
        if isinstance(value, Future):  # an executor has the job
            value = value.result()
        if value is None or not inspect.isawaitable(value):
            return value
        # A lambda or decorator hid an async def. The thread waits, because its middleware must end here.
        result: Future[object] = Future()

        async def relay() -> None:
            try:
                self._begin(delivery)
                result.set_result(await self._await(delivery, value))
            except BaseException as error:
                result.set_exception(error)

        self._to_loop([delivery], lambda: self._keep(asyncio.create_task(relay())))
        return result.result()

    def _raised(self, delivery: Delivery, error: BaseException) -> None:
        if isinstance(error, Misuse):
            self._state.fail(error)
            self._state.finish(delivery, GIVE_BACK)
        else:
            self._state.finish(delivery, delivery.outcome or delivery.outcome_of(error))

    def _to_loop(self, batch: list[Delivery], start: Callable[..., None], *args: object) -> None:
        with self._lock:
            if self._loop is None:
                self._loop = asyncio.new_event_loop()
                threading.Thread(target=self._run_loop, args=[self._loop], name="streamd-loop", daemon=True).start()
        try:
            self._loop.call_soon_threadsafe(start, *args)
        except RuntimeError as error:  # the loop is closed
            self._state.fail(error)
            for delivery in batch:
                self._state.finish(delivery, GIVE_BACK)

    def _run_loop(self, loop: asyncio.AbstractEventLoop) -> None:
        with asyncio.Runner(loop_factory=lambda: loop) as runner:
            while not self._state.ended.is_set():
                runner.run(asyncio.sleep(0.5))

    def _start_tasks(self, batch: list[Delivery]) -> None:
        for delivery in batch:
            self._keep(asyncio.create_task(self._run_async(delivery)))

    def _keep(self, task: asyncio.Task[None]) -> None:
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _run_async(self, delivery: Delivery) -> None:
        with _own_sentry_scope():
            try:
                self._begin(delivery)
                check_result(await around_async(self._middleware, delivery.message, lambda: self._await(delivery)))
            except BaseException as error:
                self._raised(delivery, self._explain(delivery, error))
            else:
                self._state.finish(delivery, DONE)

    def _begin(self, delivery: Delivery) -> None:
        """Lets the delivery cancel the running task."""
        task = asyncio.current_task()
        assert task

        def cancel() -> None:
            with suppress(RuntimeError):  # the loop is closed
                task.get_loop().call_soon_threadsafe(task.cancel)

        delivery.on_cancel = cancel
        if delivery.cancelled_by:  # while the loop was blocked
            delivery.message._run.recalled = True
            raise asyncio.CancelledError

    async def _await(self, delivery: Delivery, pending: Awaitable[object] | None = None) -> object:
        try:
            return await awaited(self._handler(delivery.message) if pending is None else pending)
        except asyncio.CancelledError as error:
            raise self._explain(delivery, error) from None

    def _explain(self, delivery: Delivery, error: BaseException) -> BaseException:
        """Turns the cancellation of the running task into a timeout, or recalls its message."""
        task = asyncio.current_task()
        if not task or not isinstance(error, asyncio.CancelledError):
            return error
        if delivery.cancelled_by == "timeout":
            return TimeoutError("the handler exceeded its timeout").with_traceback(error.__traceback__)
        if task.cancelling() and self._state.stopping:  # asyncio.run cancels all tasks at its end
            delivery.message._run.recalled = True
        return error
