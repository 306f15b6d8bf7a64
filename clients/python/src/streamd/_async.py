"""The queue for asyncio. Requests run in threads, so that a blocked loop delays no heartbeat."""

import asyncio
import functools
import os
import threading
import time
from collections.abc import Callable, Coroutine
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Concatenate, ParamSpec, TypeVar, Unpack

import redis

from ._message import Handler
from ._options import Settings, WorkOptions
from ._producers import producers_of
from ._queue import RETRY_SECONDS, Queue, caller_left
from ._server import Client
from ._signals import stop_on_signals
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
        deadline = time.monotonic() + RETRY_SECONDS

        def run() -> T:
            if time.monotonic() > deadline:
                raise redis.TimeoutError(f"nothing was sent: earlier calls took more than {RETRY_SECONDS} seconds")
            caller_left.set(left.is_set)
            return method(self._queue, *args, **kwargs)

        try:
            return await asyncio.wrap_future(_threads(os.getpid()).submit(run))
        finally:
            left.set()

    return call


class AsyncQueue:
    """Has the methods of Queue as coroutines. An `async def` handler runs on the caller's loop."""

    def __init__(self, client: Client, stream: str) -> None:
        self.stream = stream
        self._queue = Queue(client, stream)
        self._server = producers_of(client).server

    add = _awaitable(Queue.add)
    add_json = _awaitable(Queue.add_json)
    add_many = _awaitable(Queue.add_many)
    cancel = _awaitable(Queue.cancel)
    schedule = _awaitable(Queue.schedule)
    unschedule = _awaitable(Queue.unschedule)

    def start(self, group: str, handler: Handler, **options: Unpack[WorkOptions]) -> Worker:
        """Starts a worker in the background. Stop and await it before the loop ends."""
        return Worker(self._server, Settings(self.stream, group, **options), handler, asyncio.get_running_loop())

    async def work(self, group: str, handler: Handler, **options: Unpack[WorkOptions]) -> None:
        """Runs a worker until it ends. SIGINT, SIGTERM and the cancellation of the task stop it."""
        with stop_on_signals(lambda: self.start(group, handler, **options)) as worker:
            try:
                await worker
            except asyncio.CancelledError:
                worker.stop()
                await worker
                raise
