"""Lets a message of a batch carry the keys of its job, and finds them again after middleware."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from ._values import Fields, entry_words


class Keyed(dict[str, Any]):
    """A message with options of `add`. A field for them would be signed or encrypted with the others."""

    def __init__(self, fields: Fields, options: Mapping[str, Any]) -> None:
        super().__init__(copy_of(fields))
        self.options = options


def keys_of(fields: Fields) -> Mapping[str, Any]:
    return fields.options if isinstance(fields, Keyed) else {}


def restore_keys(originals: Sequence[Fields], handed: Sequence[Fields], passed: Iterable[Fields]) -> Iterable[Fields]:
    """Gives the messages that middleware has passed on their keys back.

    Only a key for debouncing follows a message that was moved. Others stay in their places, because
    they refuse a message: if a repetition of the batch gave them to other messages, it would lose jobs.
    """
    if not any(map(keys_of, originals)):
        return passed
    messages = list(passed)
    if len(messages) != len(originals):
        raise ValueError("a middleware must not add or remove jobs that have keys")
    if all(keys_of(fields).keys() == {"debounce"} for fields in originals):
        originals = _originals_of(originals, handed, messages) or originals
    return [Keyed(fields, keys_of(original)) for fields, original in zip(messages, originals, strict=True)]


def _originals_of(originals: Sequence[Fields], handed: Sequence[Fields], passed: Sequence[Fields]) -> list[Fields]:
    """Returns the original of each message, if these are the very copies, with their payloads."""
    sources = dict(zip(map(id, handed), originals, strict=True))
    found = []
    for fields in passed:
        original = sources.pop(id(fields), None)
        if original is None or original.get("data") != fields.get("data"):
            return []
        found.append(original)
    return found


def copy_of(fields: Fields) -> dict[str, Any]:
    if not isinstance(fields, Mapping) or not fields:
        entry_words(fields)  # raises the usual error
    return dict(fields)
