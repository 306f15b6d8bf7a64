"""Middleware is a context manager, so the same one serves threads and coroutines."""

import inspect
from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import AbstractAsyncContextManager, AbstractContextManager, ExitStack
from dataclasses import dataclass, field
from decimal import Decimal
from typing import Any, TypeVar

from ._keyed import copy_of, restore_keys
from ._message import Message
from ._values import Fields

M = TypeVar("M")


@dataclass
class Addition:
    """One call that adds messages."""

    stream: str
    messages: tuple[dict[str, str | bytes | float | Decimal], ...]
    """Middleware may change these copies of the fields."""
    ids: list[str] = field(default_factory=list)
    """Has the ids once all messages are added."""


AddMiddleware = Callable[[Addition], AbstractContextManager[object]]
"""A context manager around adding, such as a function with `@contextmanager`."""

Middleware = Callable[[Message], AbstractContextManager[object] | AbstractAsyncContextManager[object]]
"""A context manager around a handler. Only an `async def` handler can have an asynchronous one."""


class Misuse(TypeError):
    """Every message would fail, so the worker stops."""


def checked(option: str, middleware: Sequence[M]) -> tuple[M, ...]:
    if not isinstance(middleware, Sequence) or not all(map(callable, middleware)):
        raise TypeError(f"{option} takes a list of functions with @contextmanager, not {middleware!r}")
    for function in middleware:
        if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
            raise TypeError(f"the {option} {function!r} lacks @contextmanager or @asynccontextmanager")
    return tuple(middleware)


def _blocking(manager: Any, middleware: object) -> AbstractContextManager[object]:
    if hasattr(manager, "__enter__"):
        return manager  # type: ignore[no-any-return]
    if hasattr(manager, "__aenter__"):
        raise Misuse(f"the middleware {middleware!r} is asynchronous, which needs a handler with async def")
    raise Misuse(f"the middleware {middleware!r} returned no context manager: use @contextmanager and yield")


def around_adding(
    middleware: Sequence[AddMiddleware],
    stream: str,
    messages: Iterable[Fields],
    send: Callable[[Iterable[Fields]], list[str]],
) -> list[str]:
    if not middleware:
        return send(messages)
    pairs = [(fields, copy_of(fields)) for fields in messages]  # a generator may reuse one dict
    handed = tuple(own for _, own in pairs)
    addition = Addition(stream, handed)
    failure: BaseException = RuntimeError("a middleware has swallowed an exception, and nothing was added")
    with ExitStack() as stack:
        for function in middleware:
            stack.enter_context(_blocking(function(addition), function))
        try:
            ids = send(restore_keys([fields for fields, _ in pairs], handed, addition.messages))
        except BaseException as error:
            failure = error
            raise
        addition.ids = list(ids)
        return ids
    raise failure  # the caller has no ids, whatever a middleware has swallowed


def around(middleware: Sequence[Middleware], message: Message, call: Callable[[], object]) -> object:
    if not middleware:
        return call()
    with _blocking(middleware[0](message), middleware[0]):
        return around(middleware[1:], message, call)
    return None  # the middleware has swallowed the exception


async def around_async(
    middleware: Sequence[Middleware], message: Message, call: Callable[[], Awaitable[object]]
) -> object:
    if not middleware:
        return await call()
    manager: Any = middleware[0](message)
    if hasattr(manager, "__aenter__"):
        async with manager:
            return await around_async(middleware[1:], message, call)
    else:
        with _blocking(manager, middleware[0]):
            return await around_async(middleware[1:], message, call)
    return None  # the middleware has swallowed the exception
