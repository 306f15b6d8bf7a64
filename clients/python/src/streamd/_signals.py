"""Stops workers on SIGINT and SIGTERM. The program's own signal handlers still run."""

import asyncio
import os
import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Any

from ._worker import Worker

_SIGNALS = signal.SIGINT, signal.SIGTERM
_workers: list[Worker] = []
_previous: dict[int, Any] = {}  # the handlers that _on_signal has replaced
_held: list[tuple[int, FrameType | None]] | None = None  # while a worker starts, the signals that have arrived
_forking = threading.local()


@contextmanager
def stop_on_signals(start: Callable[[], Worker]) -> Iterator[Worker]:
    """Holds signals back until `release_signals`, because an exception of a handler would lose the worker."""
    global _held
    if threading.current_thread() is not threading.main_thread():  # only that one may set handlers
        yield start()
        return
    _held = []
    if not _workers:
        for number in _SIGNALS:
            _previous[number] = signal.signal(number, _on_signal)
    worker = None
    try:
        worker = start()
        _workers.append(worker)
        yield worker
    finally:
        if worker in _workers:
            _workers.remove(worker)
        if not _workers:
            _restore()
        release_signals()


def release_signals() -> None:
    """Handles the signals that have arrived during the start. The program's own handlers may raise."""
    global _held
    if threading.current_thread() is threading.main_thread():
        held, _held = _held or [], None
        for number, frame in held:
            handler = signal.getsignal(number)
            if callable(handler):
                handler(number, frame)  # a new signal would run the callbacks of an event loop again
            else:
                signal.raise_signal(number)


def _on_signal(number: int, frame: FrameType | None) -> None:
    if _held is not None:
        _held.append((number, frame))
        return
    repeated = False
    for worker in _workers:
        if number == signal.SIGINT:
            repeated |= worker._interrupt()
        worker.stop()
    previous = _previous.get(number)
    if repeated and _is_of_asyncio_run(previous):  # it would end the loop before the jobs are given back
        return
    if callable(previous) and previous is not signal.default_int_handler:
        previous(number, frame)


def _is_of_asyncio_run(handler: object) -> bool:
    method = getattr(handler, "func", None)  # of a functools.partial
    return isinstance(getattr(method, "__self__", None), asyncio.Runner)


def _restore() -> None:
    while _previous:
        number, handler = _previous.popitem()
        if signal.getsignal(number) is _on_signal:
            signal.signal(number, handler or signal.SIG_DFL)


# multiprocessing ends its children with SIGTERM, so they must not inherit _on_signal. The signals
# are blocked during a fork, because one may arrive before the child has restored the handlers.
def _block() -> None:
    _forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, _SIGNALS)


def _unblock() -> None:
    signal.pthread_sigmask(signal.SIG_SETMASK, _forking.mask)


def _reset_child() -> None:
    global _held
    _held = None
    _workers.clear()
    _restore()
    _unblock()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_block, after_in_parent=_unblock, after_in_child=_reset_child)
