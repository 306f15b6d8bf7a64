"""The queue for asyncio. Requests run in threads, so that a blocked loop delays no heartbeat."""

import asyncio
import contextvars
import functools
import math
import os
import threading
import time
from collections.abc import Callable, Coroutine, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Concatenate, ParamSpec, TypeVar, Unpack, cast

import redis

from ._call import RETRY_SECONDS, Caller, caller, seconds_of
from ._message import Handler
from ._middleware import AddMiddleware
from ._options import Settings, WorkOptions
from ._producers import producers_of
from ._queue import Queue
from ._server import Client
from ._signals import release_signals, stop_on_signals
from ._values import Duration
from ._worker import Worker

P = ParamSpec("P")
T = TypeVar("T")


@functools.cache
def _threads(pid: int) -> ThreadPoolExecutor:
    """Returns the pool of a process. An outage would fill the loop's pool, which others need."""
    return ThreadPoolExecutor(16, "streamd-call")


def _awaitable(
    method: Callable[Concatenate[Queue, P], T],
) -> Callable[Concatenate["AsyncQueue", P], Coroutine[Any, Any, T]]:
    @functools.wraps(method)
    async def call(self: "AsyncQueue", /, *args: P.args, **kwargs: P.kwargs) -> T:
        left = threading.Event()
        timeout = seconds_of(cast(Duration | None, kwargs.get("timeout")), self._queue._timeout)

        def run(began_at: float) -> T:
            if timeout == math.inf and time.monotonic() > began_at + RETRY_SECONDS:
                raise redis.TimeoutError(f"nothing was sent: earlier calls took more than {RETRY_SECONDS} seconds")
            caller.set(Caller(left.is_set, began_at))
            return method(self._queue, *args, **kwargs)

        context = contextvars.copy_context()  # middleware sees the caller's trace
        running = _threads(os.getpid()).submit(context.run, run, time.monotonic())
        result = asyncio.wrap_future(running)
        try:
            if timeout < math.inf:
                await asyncio.wait([result], timeout=timeout)
                if running.cancel():  # no thread was free; a call whose time is over fails without I/O
                    return context.run(run, -math.inf)
            return await result
        finally:
            result.cancel()
            left.set()

    return call


class AsyncQueue:
    """Has the methods of Queue as coroutines. An `async def` handler runs on the caller's loop."""

    def __init__(
        self,
        client: Client,
        stream: str,
        *,
        timeout: Duration | None = None,
        add_middleware: Sequence[AddMiddleware] = (),
    ) -> None:
        self.stream = stream
        self._queue = Queue(client, stream, timeout=timeout, add_middleware=add_middleware)
        self._server = producers_of(client).server

    add = _awaitable(Queue.add)
    add_json = _awaitable(Queue.add_json)
    add_many = _awaitable(Queue.add_many)
    _own_add_many = add_many
    cancel = _awaitable(Queue.cancel)
    status = _awaitable(Queue.status)
    schedule = _awaitable(Queue.schedule)
    unschedule = _awaitable(Queue.unschedule)

    def start(self, group: str, handler: Handler, **options: Unpack[WorkOptions]) -> Worker:
        """Starts a worker in the background. Stop and await it before the loop ends."""
        return Worker(self._server, Settings(self.stream, group, **options), handler, asyncio.get_running_loop())

    async def work(self, group: str, handler: Handler, **options: Unpack[WorkOptions]) -> None:
        """Runs a worker until it ends. SIGINT, SIGTERM and the cancellation of the task stop it."""
        with stop_on_signals(lambda: self.start(group, handler, **options)) as worker:
            try:
                release_signals()
                await worker
            except (asyncio.CancelledError, KeyboardInterrupt, SystemExit):
                worker.stop()
                await worker
                raise
