"""Lets a message of a batch carry the keys of its job.

A field for the keys would be signed or encrypted with the others, and a copy such as `{**fields}`
would drop an attribute of the dict. So the keys go with the values, which each copy shares.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from ._values import Fields

Outgoing = tuple[Fields, Mapping[str, Any]]  # a message and its keys


class _Keyed(str):
    options: Mapping[str, Any]


def with_keys(fields: Fields, keys: Mapping[str, Any]) -> Fields:
    """Returns a copy of a message that carries these options of `add`."""
    message = dict(fields)
    for name, value in fields.items():
        if isinstance(value, str):
            keyed = _Keyed(str.__str__(value))  # str() gives the name of an enum of strings
            keyed.options = keys
            message[name] = keyed
    return message


def keys_of(fields: Fields) -> Mapping[str, Any]:
    if isinstance(fields, Mapping):
        for value in fields.get("data"), *fields.values():
            if isinstance(value, _Keyed):
                return value.options
    return {}


class Origins:
    """Takes the keys off the messages for middleware, and knows each again by the identity of its parts.

    So middleware sees plain strings, and a message that it adds elsewhere has no key.
    """

    def __init__(self, messages: Sequence[dict[str, Any]]) -> None:
        self._keys = [keys_of(fields) for fields in messages]
        self._parts: dict[int, tuple[int, object]] = {}  # by id; the reference keeps the id taken
        for index, fields in enumerate(messages):
            plain = {name: str(value) for name, value in fields.items() if isinstance(value, _Keyed)}
            fields.update(plain)
            self._parts.update({id(part): (index, part) for part in (fields, *plain.values())})

    def restore(self, messages: Sequence[Fields]) -> list[Outgoing]:
        """Returns each message that middleware has passed on, with its keys."""
        if not any(self._keys):
            return [(fields, {}) for fields in messages]
        if len(messages) != len(self._keys):
            raise ValueError("a middleware must not add or remove jobs that have keys")
        indexes = [self._index_of(fields, place) for place, fields in enumerate(messages)]
        if len(set(indexes)) == 1:  # all are built from a part of one
            return list(zip(messages, self._keys, strict=True))
        if len(set(indexes)) < len(indexes):
            raise ValueError("a middleware must pass on each job with a key once, and a rebuilt one in its place")
        return [(fields, self._keys[index]) for fields, index in zip(messages, indexes, strict=True)]

    def _index_of(self, fields: Fields, place: int) -> int:
        parts = map(id, (fields, fields.get("data"), *fields.values()))
        return next((self._parts[part][0] for part in parts if part in self._parts), place)
