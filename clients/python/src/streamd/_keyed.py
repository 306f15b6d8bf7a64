"""Lets a message of a batch carry the keys of its job.

A field for the keys would be signed or encrypted with the others, and a copy such as `{**fields}`
would drop an attribute of the dict. So the keys go with the values, which each copy shares.
"""

from collections import Counter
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


def keys_in(fields: Fields, name: str) -> Mapping[str, Any]:
    value = fields.get(name) if isinstance(fields, Mapping) else None
    return value.options if isinstance(value, _Keyed) else {}


def keys_of(fields: Fields) -> Mapping[str, Any]:
    return keys_in(fields, "data") or keys_in(fields, "job")


class Origins:
    """Takes the keys off the messages for middleware, and knows each again by the identity of its parts.

    So middleware sees plain strings, and a message that it adds elsewhere has no key.
    """

    def __init__(self, messages: Sequence[dict[str, Any]], keys: Sequence[Mapping[str, Any]]) -> None:
        self._keys = keys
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
        marked = list(map(self._index_of, messages))
        claims = Counter(marked)  # one message may be the template of others
        indexes = [place if index < 0 or claims[index] > 1 else index for place, index in enumerate(marked)]
        if len(set(indexes)) < len(indexes):
            raise ValueError("a middleware must pass on each job with a key once, and a rebuilt one in its place")
        return [(fields, self._keys[index]) for fields, index in zip(messages, indexes, strict=True)]

    def _index_of(self, fields: Fields) -> int:
        parts = map(id, (fields, fields.get("data"), *fields.values()))
        return next((self._parts[part][0] for part in parts if part in self._parts), -1)
