"""Lets a message of a batch carry the keys of its job, and finds them again after middleware."""

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any

from ._values import Fields


class Keyed(dict[str, Any]):
    """A message with options of `add`. A field for them would be signed or encrypted with the others."""

    def __init__(self, fields: Fields, options: Mapping[str, Any]) -> None:
        super().__init__(fields)
        self.options = options


def keys_of(fields: Fields) -> Mapping[str, Any]:
    return fields.options if isinstance(fields, Keyed) else {}


class _Text(str):
    """str() of a subclass makes a new object, even of one character."""


class Origins:
    """Knows the messages of a batch by the identity of their parts, which a copy such as `{**fields}` shares."""

    def __init__(self, originals: Sequence[Fields], copies: Sequence[dict[str, Any]]) -> None:
        """Gives each of the copies, which middleware gets, strings of its own."""
        self._keys = list(map(keys_of, originals))
        # By the name of the field, and the id. The reference keeps the id taken.
        self._parts: dict[tuple[object, int], tuple[int, object]] = {}
        if not any(self._keys):
            return
        for index, fields in enumerate(copies):
            own = {name: str(_Text(value)) for name, value in fields.items() if type(value) is str}
            fields.update(own)
            self._parts.update({(name, id(part)): (index, part) for name, part in [(None, fields), *own.items()]})

    def restore(self, messages: Sequence[Fields]) -> Sequence[Fields]:
        """Gives the messages that middleware has passed on their keys back."""
        if not any(self._keys):
            return messages
        if len(messages) != len(self._keys):
            raise ValueError("a middleware must not add or remove jobs that have keys")
        marked = list(map(self._index_of, messages))
        claims = Counter(marked)  # one message may be the template of others
        indexes = [place if index < 0 or claims[index] > 1 else index for place, index in enumerate(marked)]
        if len(set(indexes)) < len(indexes):
            raise ValueError("a middleware must pass on each job with a key once, and a rebuilt one in its place")
        return [Keyed(fields, self._keys[index]) for fields, index in zip(messages, indexes, strict=True)]

    def _index_of(self, fields: Fields) -> int:
        named = [(None, fields), ("data", fields.get("data")), *fields.items()]
        parts = ((name, id(part)) for name, part in named)
        return next((self._parts[part][0] for part in parts if part in self._parts), -1)
