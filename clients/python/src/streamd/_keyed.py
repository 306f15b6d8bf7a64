"""Lets a message of a batch carry the keys of its job, and finds them again after middleware."""

from collections import defaultdict, deque
from collections.abc import Hashable, Iterable, Mapping, Sequence
from typing import Any

from ._values import Fields, entry_words


class Keyed(dict[str, Any]):
    """A message with options of `add`. A field for them would be signed or encrypted with the others."""

    def __init__(self, fields: Fields, options: Mapping[str, Any]) -> None:
        super().__init__(fields)
        self.options = options


def keys_of(fields: Fields) -> Mapping[str, Any]:
    return fields.options if isinstance(fields, Keyed) else {}


class Origins:
    """Knows a batch with keys as it was before middleware."""

    def __init__(self, messages: Sequence[Fields], keys: Sequence[Mapping[str, Any]]) -> None:
        self._keys = keys
        self._messages = messages  # the references keep the ids taken
        self._payloads = list(map(_payload, messages))

    def restore(self, messages: Sequence[Fields]) -> Sequence[Fields]:
        """Gives the messages that middleware has passed on their keys back."""
        if len(messages) != len(self._keys):
            raise ValueError("a middleware must not add or remove jobs that have keys")
        copies = list(map(copy_of, messages))
        indexes = self._moves(messages) or range(len(messages))
        return [Keyed(fields, self._keys[index]) for fields, index in zip(copies, indexes, strict=True)]

    def _moves(self, messages: Sequence[Fields]) -> list[int] | None:
        """Keys move only if the batch still has all its messages, or all its payloads.

        Anything less may be a message that was built from another one.
        """
        payloads = list(map(_payload, messages))
        if payloads == self._payloads:
            return None
        return _indexes(map(id, self._messages), map(id, messages)) or _indexes(self._payloads, payloads)


def _indexes(before: Iterable[Hashable], after: Iterable[Hashable]) -> list[int] | None:
    """Returns the index that each mark had before, or None if a mark is new."""
    waiting: defaultdict[Hashable, deque[int]] = defaultdict(deque)
    for index, mark in enumerate(before):
        waiting[mark].append(index)
    try:
        return [waiting[mark].popleft() for mark in after]
    except IndexError:
        return None


def _payload(fields: Fields) -> str | None:
    data = fields.get("data")
    return data if isinstance(data, str) else None


def copy_of(fields: Fields) -> dict[str, Any]:
    if not isinstance(fields, Mapping) or not fields:
        entry_words(fields)  # raises the usual error
    return dict(fields)
