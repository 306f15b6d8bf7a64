"""The types that a handler uses."""

import copy
import math
import threading
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Literal, TypeVar, overload

from ._json import Validator, read
from ._limits import Limits
from ._values import Duration, Fields, entry_words, milliseconds, nonempty

T = TypeVar("T")

_NO_LIMITS = Limits()

Outcome = Literal["done", "failed", "postponed", "dead"]


class Permanent(Exception):
    """No retry can help: the message becomes a dead letter at once."""


class Later(Exception):
    """The message comes again after a delay, and this attempt does not count."""

    def __init__(self, delay: Duration) -> None:
        super().__init__(delay)
        self.delay_ms = milliseconds("Later", delay, -math.inf)


def decisive(error: BaseException) -> BaseException:
    """Returns the exception of a group that decides the outcome: a Permanent, a failure, or the longest Later."""
    leaves = list(_leaves(error))
    failures = [leaf for leaf in leaves if not isinstance(leaf, Later)]
    if failures:
        return next((leaf for leaf in failures if isinstance(leaf, Permanent)), failures[0])
    return max((leaf for leaf in leaves if isinstance(leaf, Later)), key=lambda later: later.delay_ms)


def _leaves(error: BaseException) -> Iterator[BaseException]:
    if isinstance(error, BaseExceptionGroup):
        for member in error.exceptions:
            yield from _leaves(member)
    else:
        yield error


def payload(fields: Mapping[str, str], kind: Any) -> Any:
    """Returns the JSON payload of a message. Raises Permanent if it does not fit."""
    if "data" not in fields:
        raise Permanent("the field data is missing")
    try:
        return read(fields["data"], kind)
    except (ValueError, OverflowError, RecursionError) as error:
        raise Permanent(f"the field data is not the expected JSON: {error}") from None


@dataclass
class _Run:
    """The state that a message shares with its copies and its worker."""

    recalled: bool = False  # by a stop or a loss
    limits: Limits = _NO_LIMITS  # a router sets those of the job
    job: str | None = None  # the name as it was delivered; None: there is no worker


@dataclass
class Message:
    """One delivery of an entry of a stream."""

    stream: str
    id: str
    fields: dict[str, str]
    attempt: int = 1
    cancelled: threading.Event = field(default_factory=threading.Event, repr=False, compare=False)
    """Is set if the delivery is lost, or `timeout` or `stop_timeout` is over. Raise an exception then."""
    last_attempt: bool = field(default=False, repr=False, compare=False)
    """A failure of this attempt makes a dead letter."""
    _result: tuple[str, list[bytes]] | None = field(default=None, init=False, repr=False)
    # dataclasses.replace copies only arguments.
    _run: _Run = field(default_factory=_Run, repr=False, compare=False, kw_only=True)

    @property
    def name(self) -> str:
        """The name of the job, or "" if the message has none."""
        return self.fields.get("job", "")

    def raw(self, name: str) -> bytes:
        """Returns the exact bytes of a field."""
        return self.fields[name].encode(errors="surrogateescape")

    @overload
    def json(self) -> Any: ...
    @overload
    def json(self, kind: type[T] | Validator[T]) -> T: ...
    def json(self, kind: Any = Any) -> Any:
        """Returns the JSON payload, for example as a dataclass. Raises Permanent if it does not fit."""
        return payload(self.fields, kind)

    def outcome(self, error: BaseException | None = None) -> Outcome:
        """Says what the worker does with the message if its handler raises this exception, or none."""
        if error is None:
            return "done"
        error = decisive(error)
        if self._run.recalled or isinstance(error, Later):
            return "postponed"
        return "dead" if self._is_last() or isinstance(error, Permanent) else "failed"

    def set_result(self, stream: str, fields: Fields) -> None:
        """Names a message that the server adds exactly once, as it acknowledges this one.

        In a cluster both streams must share a slot, as "orders" and "{orders}:invoices" do.
        """
        self._result = nonempty("stream", stream), entry_words(fields)

    def _is_last(self) -> bool:
        """Is `last_attempt`, also if the router has seen only a copy."""
        return self.last_attempt or self._run.limits.is_last(self.attempt)

    def __copy__(self) -> "Message":
        twin = object.__new__(type(self))
        vars(twin).update(vars(self))
        return twin

    def __deepcopy__(self, memo: dict[int, Any]) -> "Message":
        twin = copy.copy(self)
        twin.fields = copy.deepcopy(self.fields, memo)
        return twin

    def __reduce__(self) -> tuple[Any, ...]:
        """Lets multiprocessing copy a message, although an Event cannot be pickled."""
        return Message, (self.stream, self.id, self.fields, self.attempt), {"last_attempt": self.last_attempt}


Handler = Callable[[Message], object]
"""A function or `async def`. A return acknowledges the message, and an exception fails the attempt."""


def delivered(message: Message) -> Message:
    message._run.job = message.name
    return message


def apply_limits(message: Message, limits: Limits) -> None:
    """A copy shares them with the delivered message, unless it was made into another job."""
    message.last_attempt |= limits.is_last(message.attempt)
    run = getattr(message, "_run", None)
    if not isinstance(run, _Run):  # a unit test has passed an object of its own
        return
    if run.job not in (message.name, ""):
        message._run = copy.copy(run)
    message._run.limits = limits
