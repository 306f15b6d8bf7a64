"""The types that a handler uses."""

import json
import math
import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, TypeVar, overload

from ._json import convert
from ._values import Duration, Fields, entry_words, milliseconds, nonempty

T = TypeVar("T")


class Permanent(Exception):
    """No retry can help: the message becomes a dead letter at once."""


class Later(Exception):
    """The message comes again after a delay, and this attempt does not count."""

    def __init__(self, delay: Duration) -> None:
        super().__init__(delay)
        self.delay_ms = milliseconds("Later", delay, -math.inf)


@dataclass
class Message:
    """One delivery of an entry of a stream."""

    stream: str
    id: str
    fields: dict[str, str]
    attempt: int = 1
    cancelled: threading.Event = field(default_factory=threading.Event, repr=False, compare=False)
    """Is set if the delivery is lost, or `timeout` or `stop_timeout` is over. Raise an exception then."""
    _result: tuple[str, list[bytes]] | None = field(default=None, init=False, repr=False)

    def raw(self, name: str) -> bytes:
        """Returns the exact bytes of a field."""
        return self.fields[name].encode(errors="surrogateescape")

    @overload
    def json(self) -> Any: ...
    @overload
    def json(self, kind: type[T]) -> T: ...
    def json(self, kind: Any = Any) -> Any:
        """Returns the JSON payload, for example as a dataclass. Raises Permanent if it does not fit."""
        if "data" not in self.fields:
            raise Permanent("the field data is missing")
        try:
            return convert(json.loads(self.fields["data"]), kind, "data")
        except (ValueError, OverflowError, RecursionError) as error:
            raise Permanent(f"the field data is not the expected JSON: {error}") from None

    def set_result(self, stream: str, fields: Fields) -> None:
        """Names a message that the server adds exactly once, as it acknowledges this one.

        In a cluster both streams must share a slot, as "orders" and "{orders}:invoices" do.
        """
        self._result = nonempty("stream", stream), entry_words(fields)

    def __reduce__(self) -> tuple[Any, ...]:
        """Lets multiprocessing copy a message, although an Event cannot be pickled."""
        return Message, (self.stream, self.id, self.fields, self.attempt)


Handler = Callable[[Message], object]
"""A function or `async def`. A return acknowledges the message, and an exception fails the attempt."""
