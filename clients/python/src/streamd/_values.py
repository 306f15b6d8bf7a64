"""Checks the caller's values, and converts them to and from the words of commands."""

import math
import re
from collections.abc import Mapping, Sequence
from datetime import timedelta
from decimal import Decimal
from typing import Any

Duration = float | timedelta
Fields = Mapping[str, str | bytes | float | Decimal]
Command = list[Any]

_UNIT_MS = {"": 0, "ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000, "d": 86_400_000}


def milliseconds(name: str, value: Duration, least: float = 0) -> int:
    """Rounds a duration up, so that no wait ends early."""
    seconds = value.total_seconds() if isinstance(value, timedelta) else value
    if isinstance(seconds, bool) or not isinstance(seconds, int | float) or not math.isfinite(seconds):
        raise TypeError(f"{name} takes seconds or a timedelta, not {value!r}")
    ms = math.ceil(round(seconds * 1000, 6))
    if ms < least:
        raise ValueError(f"{name} must be {'above 0' if least else '0 or more'}, not {value!r}")
    return ms


def backoff_ms(waits: Sequence[Duration]) -> tuple[int, ...]:
    if isinstance(waits, str) or not isinstance(waits, Sequence) or not 1 <= len(waits) <= 64:
        raise ValueError(f"backoff takes a list of 1 to 64 durations, not {waits!r}")
    return tuple(milliseconds("backoff", wait) for wait in waits)


def parse_ms(text: str) -> int:
    """Reads a duration in a reply: a number with one unit."""
    unit = text.lstrip("0123456789")
    return int(text.removesuffix(unit)) * _UNIT_MS[unit]


def whole(name: str, value: int, least: int) -> int:
    if isinstance(value, bool) or not isinstance(value, int) or value < least:
        raise ValueError(f"{name} takes a whole number from {least} up, not {value!r}")
    return value


def nonempty(name: str, value: str) -> str:
    if not isinstance(value, str) or not value:
        raise ValueError(f"{name} takes a str that is not empty, not {value!r}")
    return value


def entry_id(id: str, stream: str) -> str:
    """Drops the queue's name, or its hash, from the id of a Django task. The id of another queue stays invalid."""
    entry, _, name = nonempty("id", id).partition("@")
    return entry if stream.endswith(name) or re.fullmatch("[0-9a-f]{16}", name) else id


def entry_words(fields: Fields) -> list[bytes]:
    """Returns the last arguments of XADD. A stream stores names only once if their order repeats."""
    if not isinstance(fields, Mapping) or not fields:
        raise ValueError("a message needs a dict with at least one field; add_json takes other values")
    words = [b"*"]
    for name in sorted(fields):
        value = fields[name]
        if isinstance(value, bool) or not isinstance(value, str | bytes | int | float | Decimal):
            kind = type(value).__name__
            raise TypeError(f"the field {name} takes str, bytes or a number, not {kind}: use add_json or json_fields")
        words += _encode(name), _encode(value)
    return words


def _encode(value: object) -> bytes:
    if isinstance(value, bytes):
        return value
    text = value if isinstance(value, str) else str(value)  # str() gives the name of an enum of strings
    return text.encode(errors="surrogateescape")


def pairs(reply: list[Any]) -> dict[str, Any]:
    return dict(zip(reply[::2], reply[1::2], strict=True))


def quote_word(word: str) -> str:
    """Quotes a name for the prompt of redis-cli. A shell reads it the same way, unless it needs escapes."""
    if re.fullmatch(r"[\w.:/-]+", word, re.ASCII):
        return word
    if word.isprintable() and not re.search(r"['\\]", word):
        return f"'{word}'"
    escaped = re.sub(rb'[^ -~]|["\\$`!]', lambda match: rb"\x%02x" % match[0][0], _encode(word))
    return f'"{escaped.decode()}"'
