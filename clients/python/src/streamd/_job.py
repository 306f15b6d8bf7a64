"""A job with a name and a type."""

from collections.abc import Callable, Coroutine, Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any, Generic, TypedDict, TypeVar, Unpack, overload

from ._async import AsyncQueue
from ._handlers import check_handler
from ._json import Validator, check_same, read, write
from ._keyed import Keyed
from ._keys import KeyFunction, Keys
from ._limits import Limits, limits_of
from ._message import Message, payload
from ._queue import AddOptions, Queue, ScheduleOptions
from ._router import Route
from ._values import Duration, nonempty

T = TypeVar("T")


class AddManyOptions(TypedDict, total=False):
    """The options of Queue.add_many."""

    delay: Duration
    ttl: Duration
    timeout: Duration | None


class Job(Generic[T]):
    """The definition of a job, which producers and workers share.

    `kind` is a type that `Message.json` reads, such as a dataclass or a model of pydantic, or a
    TypeAdapter. With an AsyncQueue, await the calls.

    `idempotency_key`, `unique` and `debounce` work as the options of `add`, but take a function of
    the payload, and its key counts only among jobs of this name.

    `attempts`, `backoff` and `timeout` replace the worker's options for this job. The group's
    MAXDELIVER stays the ceiling.
    """

    # A job that 0.7.0 has pickled lacks these, and a subclass may use the plain names.
    __keys: Keys[Any] = Keys("", None, None, None)
    __limits: Limits | None = None

    def __init__(
        self,
        name: str,
        kind: type[T] | Validator[T],
        *,
        idempotency_key: KeyFunction[T] | None = None,
        unique: KeyFunction[T] | None = None,
        debounce: tuple[KeyFunction[T], Duration] | None = None,
        attempts: int | None = None,
        backoff: Sequence[Duration] | None = None,
        timeout: Duration | None = None,
    ) -> None:
        self.name = nonempty("name", name)
        self._kind = kind
        self.__keys = Keys(name, idempotency_key, unique, debounce)
        self.__limits = limits_of(attempts, backoff, timeout)

    def encode(self, value: T) -> dict[str, str]:
        """Returns the fields of a message. Refuses a value that a worker would not get back."""
        text = write(value, self._kind)
        try:
            check_same(value, read(text, self._kind), "data")
        except ValueError as error:
            raise ValueError(f'the payload does not fit the job "{self.name}": {error}') from None
        return {"job": self.name, "data": text}

    def decode(self, fields: Mapping[str, str]) -> T:
        """Returns the payload in the fields of a message. Raises Permanent if it does not fit."""
        value: T = payload(fields, self._kind)
        return value

    def handle(self, handler: Callable[[Message, T], object]) -> Route:
        """Returns the route to a function or `async def`, for a Router."""
        check_handler(handler, "m", "payload")
        return Route(self.name, self._kind, handler, self.__limits)

    @overload
    def add(self, queue: Queue, value: T, **options: Unpack[AddOptions]) -> str: ...
    @overload
    def add(self, queue: AsyncQueue, value: T, **options: Unpack[AddOptions]) -> Coroutine[Any, Any, str]: ...
    def add(self, queue: Queue | AsyncQueue, value: T, **options: Unpack[AddOptions]) -> object:
        """Adds a job as `Queue.add` does, and returns its id."""
        return _checked(queue).add(self.encode(value), **self.__keys.options(value, options))

    @overload
    def add_many(self, queue: Queue, values: Iterable[T], **options: Unpack[AddManyOptions]) -> list[str]: ...
    @overload
    def add_many(
        self, queue: AsyncQueue, values: Iterable[T], **options: Unpack[AddManyOptions]
    ) -> Coroutine[Any, Any, list[str]]: ...
    def add_many(self, queue: Queue | AsyncQueue, values: Iterable[T], **options: Unpack[AddManyOptions]) -> object:
        """Adds jobs as `Queue.add_many` does, and returns their ids."""
        if self.__keys.declared:
            keyed = (Keyed(self.encode(value), self.__keys.options(value, {})) for value in values)
            return _checked(queue)._own_add_many(keyed, **options)
        return _checked(queue).add_many(map(self.encode, values), **options)

    @overload
    def schedule(self, queue: Queue, name: str, value: T, **options: Unpack[ScheduleOptions]) -> datetime: ...
    @overload
    def schedule(
        self, queue: AsyncQueue, name: str, value: T, **options: Unpack[ScheduleOptions]
    ) -> Coroutine[Any, Any, datetime]: ...
    def schedule(self, queue: Queue | AsyncQueue, name: str, value: T, **options: Unpack[ScheduleOptions]) -> object:
        """Makes or replaces the schedule `name` as `Queue.schedule` does, and returns the time of its next job."""
        return _checked(queue).schedule(name, self.encode(value), **options)


def _checked(queue: Queue | AsyncQueue) -> Queue | AsyncQueue:
    if not isinstance(queue, Queue | AsyncQueue):
        raise TypeError(f"the first argument must be a Queue or an AsyncQueue, not {type(queue).__name__}")
    return queue
