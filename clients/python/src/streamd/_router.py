"""Passes each message to the handler for its name."""

import inspect
import json
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from ._limits import Limits
from ._message import Message, apply_limits, payload


@dataclass(frozen=True)
class Route:
    """A job with its handler, from `Job.handle`. A worker takes it inside a Router."""

    name: str
    _kind: Any = field(repr=False)
    _handler: Callable[[Message, Any], object] = field(repr=False)
    _limits: Limits | None = field(default=None, repr=False)


class Router:
    """A handler for many jobs. A message with another name fails its attempt, so it is retried."""

    def __init__(self, *routes: Route) -> None:
        if not routes or not all(isinstance(route, Route) for route in routes):
            raise TypeError(f"a Router takes one or more routes, such as bill.handle(charge), not {routes!r}")
        self._routes: dict[str, Route] = {}
        for route in routes:
            if route.name in self._routes:
                raise ValueError(f'the job "{route.name}" has two handlers')
            self._routes[route.name] = route
        self._on_loop = {route.name: is_async(route._handler) for route in routes}
        self._all_on_loop = all(self._on_loop.values())

    def __call__(self, message: Message) -> object:
        if route := self._routes.get(message.name):
            if route._limits:
                apply_limits(message, route._limits)
            return route._handler(message, payload(message.fields, route._kind))
        raise unknown_job(message)


def unknown_job(message: Message) -> LookupError:
    if not message.name:
        return LookupError("the message has no field job")
    return LookupError(f"no handler for the job {json.dumps(message.name, ensure_ascii=False)}")


def is_async(handler: object) -> bool:
    return inspect.iscoroutinefunction(handler) or inspect.iscoroutinefunction(type(handler).__call__)


def runs_on_loop(handler: object) -> Callable[[Message], bool]:
    """Returns a function that reports whether the handler of a message is an `async def`."""
    if isinstance(handler, Router):
        return lambda message: handler._on_loop.get(message.name, handler._all_on_loop)
    always = is_async(handler)
    return lambda _: always
