"""Keeps the keys of jobs whose messages an override of `add_many` builds anew, as JSON would."""

import inspect
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any

from ._keyed import Outgoing, keys_in, keys_of
from ._values import Fields

_running: ContextVar["Batch | None"] = ContextVar("streamd_batch", default=None)
_open: set["Batch"] = set()  # a thread lacks the context of its call, and a task may outlive it


class Batch:
    """The jobs that one call has given to an override."""

    def __init__(self, stream: str | None, name: str) -> None:
        self.stream = stream
        self._name = name
        self._keys: list[Mapping[str, Any]] = []
        self._by_data: dict[str, Mapping[str, Any]] = {}

    def note(self, fields: Fields) -> Fields:
        keys, data = keys_of(fields), _text(fields, "data")
        self._keys.append(keys)
        if self._by_data.setdefault(data, keys) != keys:
            self._by_data[data] = {}
        return fields

    def run(self, add_many: Callable[[], object]) -> object:
        with self._opened():
            result = add_many()
        return self._await(result) if inspect.iscoroutine(result) else result

    async def _await(self, result: Awaitable[object]) -> object:
        with self._opened():
            return await result

    @contextmanager
    def _opened(self) -> Iterator[None]:
        _open.add(self)
        try:
            with running(self):
                yield
        finally:
            _open.remove(self)

    def keys_by_data(self, fields: Fields) -> Mapping[str, Any]:
        return self._by_data.get(_text(fields, "data"), {}) if _text(fields, "job") == self._name else {}

    def match(self, stream: str, messages: list[Fields], whole: bool) -> Iterator[Outgoing]:
        """Knows a job by its data, by its own string for the name, or by its place in the whole batch."""
        claims = Counter(id(keys_in(fields, "job")) for fields in messages if keys_in(fields, "job"))
        for place, fields in enumerate(messages):
            keys = keys_in(fields, "data") or self.keys_by_data(fields)
            if not keys and claims[id(keys_in(fields, "job"))] == 1:
                keys = keys_in(fields, "job")
            if not keys and self in _open and stream == self.stream and _text(fields, "job") in (self._name, ""):
                if not whole or len(messages) != len(self._keys):
                    raise ValueError("an override of add_many must pass on rebuilt jobs with keys in one call")
                keys = self._keys[place]
            yield fields, keys


def _text(fields: Fields, name: str) -> str:
    value = fields.get(name, "")
    return value.decode(errors="replace") if isinstance(value, bytes) else str(value)


@contextmanager
def running(batch: Batch | None) -> Iterator[None]:
    token = _running.set(batch)
    try:
        yield
    finally:
        _running.reset(token)


def find_keys(stream: str, messages: Iterable[Fields], *, whole: bool) -> Iterable[Outgoing]:
    """Pairs each message with the keys of its job. `whole` says that they may be all of their batch."""
    if batch := _running.get():
        return list(batch.match(stream, list(messages), whole))
    batches = [batch for batch in _open.copy() if batch.stream == stream]
    return ((fields, keys_of(fields) or _keys_among(batches, fields)) for fields in messages)


def _keys_among(batches: list[Batch], fields: Fields) -> Mapping[str, Any]:
    for batch in batches:
        if keys := batch.keys_by_data(fields):
            return keys
    return {}
