"""Lets a message of a batch carry the keys of its job, and finds them again after middleware."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Any

from ._values import Fields, entry_words


class Keyed(dict[str, Any]):
    """A message with options of `add`. A field for them would be signed or encrypted with the others."""

    def __init__(self, fields: Fields, options: Mapping[str, Any]) -> None:
        super().__init__(fields)
        self.options = options


def keys_of(fields: Fields) -> Mapping[str, Any]:
    return fields.options if isinstance(fields, Keyed) else {}


def restore_keys(originals: Sequence[Fields], passed: Iterable[Fields]) -> Iterable[Fields]:
    """Gives the messages that middleware has passed on their keys back.

    A key follows its payload. If any payload is new, a message may be built from another one, and
    all keys stay in their places.
    """
    if not any(map(keys_of, originals)):
        return passed
    messages = list(map(copy_of, passed))
    if len(messages) != len(originals):
        raise ValueError("a middleware must not add or remove jobs that have keys")
    waiting: defaultdict[str | None, list[Fields]] = defaultdict(list)
    for fields in reversed(originals):
        waiting[_payload(fields)].append(fields)
    with suppress(IndexError):
        originals = [waiting[_payload(fields)].pop() for fields in messages]
    return [Keyed(fields, keys_of(original)) for fields, original in zip(messages, originals, strict=True)]


def _payload(fields: Fields) -> str | None:
    data = fields.get("data")
    return data if isinstance(data, str) else None


def copy_of(fields: Fields) -> dict[str, Any]:
    if not isinstance(fields, Mapping) or not fields:
        entry_words(fields)  # raises the usual error
    return dict(fields)
