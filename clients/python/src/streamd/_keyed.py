"""Lets a message of a batch carry the keys of its job, and finds them again after middleware."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from ._values import Fields, entry_words


class Keyed(dict[str, Any]):
    """A message with options of `add`. A field for them would be signed or encrypted with the others."""

    def __init__(self, fields: Fields, options: Mapping[str, Any]) -> None:
        super().__init__(fields)
        self.options = options


def keys_of(fields: Fields) -> Mapping[str, Any]:
    return fields.options if isinstance(fields, Keyed) else {}


class Trail:
    """Knows a batch with keys as a middleware has got it."""

    def __init__(self, messages: Sequence[Fields], keys: Sequence[Mapping[str, Any]]) -> None:
        self._keys = keys
        self._messages = list(messages)  # the references keep the ids taken
        self._payloads = list(map(_payload, messages))

    def follow(self, messages: Iterable[Fields]) -> "Trail":
        """Returns the trail of the messages that the middleware has passed on.

        A message keeps its keys. Copies get those of their payloads if these are unchanged, or else
        the rest in their order.
        """
        if not isinstance(messages, Sequence) or len(messages) != len(self._keys):
            return self  # an iterator belongs to the next middleware, which may also restore the number
        places = {id(fields): place for place, fields in enumerate(self._messages)}
        origins = [places.pop(id(fields), -1) for fields in messages]
        copies = [place for place, origin in enumerate(origins) if origin < 0]
        missing = sorted(set(range(len(origins))) - set(origins))
        after = sorted((_payload(messages[place]), place) for place in copies)
        before = sorted((self._payloads[place], place) for place in missing)
        if [payload for payload, _ in after] == [payload for payload, _ in before]:
            copies = [place for _, place in after]
            missing = [place for _, place in before]
        for place, origin in zip(copies, missing, strict=True):
            origins[place] = origin
        return Trail(messages, [self._keys[origin] for origin in origins])

    def restore(self, messages: Sequence[Fields]) -> Sequence[Fields]:
        """Gives the messages that the last middleware has passed on their keys back."""
        if len(messages) != len(self._keys):
            raise ValueError("a middleware must not add or remove jobs that have keys")
        return list(map(Keyed, map(copy_of, messages), self.follow(messages)._keys))


def _payload(fields: object) -> str:
    data = fields.get("data") if isinstance(fields, Mapping) else None
    return data if isinstance(data, str) else repr(data)


def copy_of(fields: Fields) -> dict[str, Any]:
    if not isinstance(fields, Mapping) or not fields:
        entry_words(fields)  # raises the usual error
    return dict(fields)
