"""Keeps the keys of jobs whose messages an override of `add_many` builds anew, as JSON would."""

import inspect
from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar

from ._keyed import keys_of, with_keys
from ._values import Fields

_running: ContextVar["Batch | None"] = ContextVar("streamd_batch", default=None)


class Batch:
    """The messages that one call has given to an override."""

    def __init__(self, stream: str) -> None:
        self.stream = stream
        self.messages: list[Fields] = []
        self.by_data: dict[str, Fields] = {}

    def pass_to(self, add_many: Callable[[Iterable[Fields]], object], messages: Iterable[Fields]) -> object:
        with running(self):
            result = add_many(map(self._note, messages))
        return self._await(result) if inspect.iscoroutine(result) else result

    async def _await(self, result: Awaitable[object]) -> object:
        with running(self):
            return await result

    def _note(self, fields: Fields) -> Fields:
        self.messages.append(fields)
        self.by_data[str(fields.get("data"))] = fields
        return fields


@contextmanager
def running(batch: Batch | None) -> Iterator[None]:
    token = _running.set(batch)
    try:
        yield
    finally:
        _running.reset(token)


def rekeyed(stream: str, messages: Iterable[Fields], *, whole: bool) -> Iterable[Fields]:
    """Finds the job of each message by its data, or else by its place in the whole batch."""
    batch = _running.get()
    if not batch or batch.stream != stream:
        return messages
    passed = list(messages)
    if any(map(keys_of, passed)):
        return passed
    by_place = whole and len(passed) == len(batch.messages)
    for place, fields in enumerate(passed):
        origin = batch.messages[place] if by_place else {}
        if origin.get("data") != fields.get("data"):
            origin = batch.by_data.get(str(fields.get("data")), origin)
        if origin and origin.get("job") == fields.get("job"):
            passed[place] = with_keys(fields, keys_of(origin))
    return passed
