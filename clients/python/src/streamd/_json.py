"""The JSON payload, which the libraries of all languages keep in the field `data`."""

import dataclasses
import functools
import json
import reprlib
from contextlib import suppress
from types import NoneType, UnionType
from typing import Any, Literal, Union, get_args, get_origin, get_type_hints


def json_fields(value: object) -> dict[str, bytes]:
    """Returns the fields of a JSON payload. `value` may contain dataclasses."""
    text = json.dumps(value, separators=(",", ":"), ensure_ascii=False, allow_nan=False, default=_members)
    return {"data": text.encode(errors="backslashreplace")}


def _members(value: Any) -> dict[str, Any]:
    if not dataclasses.is_dataclass(value):
        raise TypeError(f"JSON cannot express a value of type {type(value).__name__}")
    return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}


def convert(value: Any, kind: Any, path: str) -> Any:
    """Gives decoded JSON a type. ValueError means a wrong value, TypeError an unsupported type."""
    origin: Any = get_origin(kind) or kind
    args = get_args(kind)
    if kind is Any or (value is None and NoneType in args):
        return value
    if origin in (Union, UnionType):
        for choice in args:
            with suppress(ValueError):
                return convert(value, choice, path)
    elif origin is Literal:
        if value in args:
            return value
    elif origin in (list, dict) and value is None:
        return origin()  # Go writes null for a nil slice or map
    elif origin is list and args:
        return [convert(item, args[0], f"{path}[{i}]") for i, item in enumerate(convert(value, list, path))]
    elif origin is dict and args[:1] == (str,):
        return {name: convert(item, args[1], f"{path}.{name}") for name, item in convert(value, dict, path).items()}
    elif dataclasses.is_dataclass(kind):
        if isinstance(value, dict):
            return _build(value, kind, path)
    elif kind not in (str, int, float, bool, list, dict, NoneType):
        raise TypeError(f"{path} has the type {kind}, which JSON cannot express")
    elif type(value) is kind:
        return value
    elif kind is float and type(value) is int:
        return float(value)
    raise ValueError(f"{path} is {reprlib.repr(value)}, not {kind if args else kind.__name__}")


_hints = functools.lru_cache(get_type_hints)


def _build(members: dict[str, Any], kind: Any, path: str) -> Any:
    """Ignores unknown members, so that a producer can add some before the workers know them."""
    values = {}
    for field in dataclasses.fields(kind):
        if not field.init:
            continue
        if field.name in members:
            values[field.name] = convert(members[field.name], _hints(kind)[field.name], f"{path}.{field.name}")
        elif field.default is dataclasses.MISSING and field.default_factory is dataclasses.MISSING:
            raise ValueError(f"{path}.{field.name} is missing")
    return kind(**values)
