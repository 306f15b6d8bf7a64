"""The JSON payload, which the libraries of all languages keep in the field `data`.

`convert` reads every type that `json_fields` writes. Richer types are the work of pydantic, which
this module recognizes by its methods.
"""

import dataclasses
import functools
import json
import reprlib
from collections import defaultdict, deque
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from datetime import datetime, timezone
from enum import Enum
from types import NoneType, UnionType
from typing import (
    Annotated,
    Any,
    Literal,
    NotRequired,
    Protocol,
    Required,
    TypeVar,
    Union,
    get_args,
    get_origin,
    get_type_hints,
)

T = TypeVar("T")

_ADVICE = "use a model of pydantic, or a Job with its TypeAdapter"
_QUALIFIERS = "Final", "ReadOnly", "Required", "NotRequired"


class Validator(Protocol[T]):
    """The part of pydantic's TypeAdapter that this library calls."""

    def validate_json(self, data: str, /) -> T: ...
    def dump_python(self, value: T, /, *, mode: Literal["json"], by_alias: bool, round_trip: bool) -> Any: ...


def json_fields(value: object) -> dict[str, bytes]:
    """Returns the fields of a JSON payload. `value` may contain dataclasses and models of pydantic."""
    text = json.dumps(value, separators=(",", ":"), ensure_ascii=False, allow_nan=False, default=_members)
    return {"data": text.encode(errors="backslashreplace")}


def _members(value: Any) -> Any:
    if dataclasses.is_dataclass(value):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if hasattr(type(value), "model_dump"):
        return value.model_dump(mode="json", by_alias=True, round_trip=True)
    raise TypeError(f"JSON cannot express a value of type {type(value).__name__}: {_ADVICE}")


def write(value: object, kind: Any) -> str:
    """Returns the text of a payload, for which `kind` is a type or a Validator."""
    if hasattr(kind, "dump_python"):
        value = kind.dump_python(value, mode="json", by_alias=True, round_trip=True)
    return json_fields(value)["data"].decode()


def read(text: str, kind: Any) -> Any:
    """Is the reverse of `write`, with the errors of `convert`."""
    if hasattr(kind, "validate_json"):
        return kind.validate_json(text)
    return convert(json.loads(text), kind, "data")


def check_same(value: Any, read_back: Any, path: str) -> None:
    """Raises ValueError if a payload has changed on its way through JSON. A tuple may become a list."""
    kind: Any = type(read_back)
    parts: list[tuple[Any, Any, str]] = []
    if _is_record(kind) or hasattr(kind, "model_validate_json"):
        if isinstance(value, dict):  # it stands in for the record, and has passed its checks
            return
        same = isinstance(value, kind)
        names = _member_names(kind)
        parts = [(getattr(value, name), getattr(read_back, name), f"{path}.{name}") for name in names if same]
    elif isinstance(value, dict) and isinstance(read_back, dict):
        if value.keys() != read_back.keys():
            value = {_with_offsets(name): item for name, item in value.items()}
            read_back = {_with_offsets(name): item for name, item in read_back.items()}
        same = value.keys() == read_back.keys()
        parts = [(item, read_back[name], f"{path}.{name}") for name, item in value.items() if same]
    elif isinstance(value, list | tuple) and isinstance(read_back, list | tuple):
        same = len(value) == len(read_back)
        parts = [(item, read_back[i], f"{path}[{i}]") for i, item in enumerate(value) if same]
    else:
        compares = any("__eq__" in vars(base) for base in kind.__mro__[:-1])
        same = value == read_back or (type(value) is kind and not compares)
        same = same or _with_offsets(value) == _with_offsets(read_back)
    if not same:
        raise ValueError(f"{path} would be read back as {reprlib.repr(read_back)}, which differs")
    for part in parts:
        check_same(*part)


def _with_offsets(value: Any) -> Any:
    """Makes datetimes compare as instants. In an hour that its zone repeats, one equals none of another zone."""
    kind: Any = type(value)
    if isinstance(value, datetime) and (offset := value.utcoffset()) is not None:
        return value.replace(tzinfo=timezone(offset))
    if isinstance(value, set | frozenset):
        return frozenset(map(_with_offsets, value))
    if isinstance(value, tuple):
        return tuple(map(_with_offsets, value))
    if isinstance(value, deque | list):
        return kind, *map(_with_offsets, value)
    if isinstance(value, dict):
        return kind, *map(_with_offsets, value.items())
    if _is_record(kind) or hasattr(kind, "model_validate_json"):
        return kind, *(_with_offsets(getattr(value, name)) for name in _member_names(kind))
    return value


def _member_names(kind: Any) -> Iterable[str]:
    return _layout(kind) if _is_record(kind) else kind.model_fields


def convert(value: Any, kind: Any, path: str) -> Any:
    """Gives decoded JSON a type. ValueError means a wrong value, TypeError an unsupported type."""
    if type(value) is kind or kind is Any or kind is object:
        return value
    if type(value) is dict and type(kind) is type and hasattr(kind, "__dataclass_fields__"):  # most payloads
        return _record(value, kind, kind, path)
    origin: Any = get_origin(kind) or kind
    args = get_args(kind)
    if origin in (Union, UnionType):
        if value is None and NoneType in args:
            return None
        for choice in _choices(value, args):
            with suppress(ValueError):
                return convert(value, choice, path)
    elif origin is Literal:
        if value in args:
            return args[args.index(value)]
    elif origin is Annotated or not isinstance(origin, type):
        return convert(value, _meaning(origin, args, path), path)
    elif _is_record(origin):
        if isinstance(value, dict):
            return _record(value, kind, origin, path)
    elif hasattr(origin, "model_validate_json"):
        return origin.model_validate_json(json.dumps(value))  # a strict model takes a date as text only so
    elif issubclass(origin, Enum):
        with suppress(ValueError):
            return origin(value)
    elif issubclass(origin, tuple):
        return _tuple(convert(value, list, path), kind, origin, path)
    elif issubclass(origin, list) or issubclass(list, origin):
        if isinstance(value, list | None):  # Go writes null for a nil slice or map
            items = [convert(item, args[0] if args else Any, f"{path}[{i}]") for i, item in enumerate(value or [])]
            return origin(items) if issubclass(origin, list) else items
    elif issubclass(origin, dict) or issubclass(dict, origin):
        if isinstance(value, dict | None):
            return _mapping(value or {}, origin, (*args, Any, Any), path)
    elif issubclass(origin, str | int | float):
        if _is_scalar_of(value, origin):
            return origin(value)
    elif origin is not NoneType:
        raise TypeError(f"{path} has the type {kind}, which JSON cannot express: {_ADVICE}")
    raise ValueError(f"{path} is {reprlib.repr(value)}, not {kind if args else kind.__name__}")


def _is_scalar_of(value: object, kind: type) -> bool:
    if issubclass(kind, float):
        return type(value) in (int, float)
    return kind is not bool and type(value) in (str, int) and issubclass(kind, type(value))


def _meaning(origin: Any, args: tuple[Any, ...], path: str) -> Any:
    """Returns the type for which an alias, a NewType or the like stands."""
    if origin is None:
        return NoneType
    if origin is Annotated or getattr(origin, "_name", None) in _QUALIFIERS:
        return args[0] if args else Any
    if isinstance(origin, TypeVar):
        return origin.__bound__ or Any
    if hasattr(origin, "__supertype__"):
        return origin.__supertype__
    if hasattr(origin, "__value__"):
        return _substitute(origin.__value__, dict(zip(origin.__type_params__, args, strict=False)))
    raise TypeError(f"{path} has the type {origin!r}, which JSON cannot express: {_ADVICE}")


def _substitute(kind: Any, variables: Mapping[Any, Any]) -> Any:
    if isinstance(kind, TypeVar):
        return variables.get(kind, kind)
    if get_origin(kind) and getattr(kind, "__parameters__", None):
        return kind[tuple(variables.get(variable, variable) for variable in kind.__parameters__)]
    return kind


def _variables(kind: Any) -> dict[Any, Any]:
    """Returns the values of the type variables of a class and of its bases."""
    origin = get_origin(kind) or kind
    own = dict(zip(getattr(origin, "__parameters__", ()), get_args(kind), strict=False))
    inherited: dict[Any, Any] = {}
    for base in getattr(origin, "__orig_bases__", ()):
        inherited |= {name: _substitute(value, own) for name, value in _variables(base).items()}
    return inherited | own


@functools.lru_cache(1024)
def _layout(kind: Any) -> dict[str, tuple[Any, bool]]:
    """Returns the type of each member of a dataclass, TypedDict or NamedTuple, and whether it is required."""
    origin = get_origin(kind) or kind
    hints = get_type_hints(origin, include_extras=True)
    if dataclasses.is_dataclass(origin):
        fields = [field for field in dataclasses.fields(origin) if field.init]
        required = {f.name: f.default is dataclasses.MISSING is f.default_factory for f in fields}
    elif issubclass(origin, tuple):
        required = dict.fromkeys(origin._fields, True)
    else:  # __required_keys__ misses the qualifiers of annotations that are strings
        marks: dict[Any, bool] = {Required: True, NotRequired: False}
        required = {name: marks.get(get_origin(hint), name in origin.__required_keys__) for name, hint in hints.items()}
    variables = _variables(kind)
    return {name: (_substitute(hints.get(name, Any), variables), needed) for name, needed in required.items()}


def _is_record(kind: Any) -> bool:
    return dataclasses.is_dataclass(kind) or hasattr(kind, "__required_keys__")


def _choices(value: object, union: tuple[Any, ...]) -> Sequence[Any]:
    """Orders the records of a union, so that one is not read as another with fewer members."""
    if not isinstance(value, dict):
        return union
    records = iter(sorted(filter(_is_record, union), key=lambda kind: len(value.keys() - _layout(kind).keys())))
    return [next(records) if _is_record(kind) else kind for kind in union]


def _record(members: dict[str, Any], kind: Any, origin: Any, path: str) -> Any:
    """Ignores unknown members, so that a producer can add some before the workers know them."""
    values = {}
    for name, (hint, required) in _layout(kind).items():
        if name in members:
            member = members[name]
            values[name] = member if type(member) is hint else convert(member, hint, f"{path}.{name}")
        elif required:
            raise ValueError(f"{path}.{name} is missing")
    return origin(**values)


def _tuple(items: list[Any], kind: Any, origin: Any, path: str) -> Any:
    named = hasattr(origin, "_fields")
    hints = [hint for hint, _ in _layout(kind).values()] if named else list(get_args(kind) or (Any, ...))
    if hints[1:] == [...]:
        hints = hints[:1] * len(items)
    if len(hints) != len(items):
        raise ValueError(f"{path} has {len(items)} items, not {len(hints)}")
    values = [convert(item, hints[i], f"{path}[{i}]") for i, item in enumerate(items)]
    return origin(*values) if named else origin(values)


def _mapping(members: dict[str, Any], origin: Any, args: tuple[Any, ...], path: str) -> Any:
    values = {_key(name, args[0], path): convert(item, args[1], f"{path}.{name}") for name, item in members.items()}
    if issubclass(origin, defaultdict):
        return origin(None, values)
    return origin(values) if issubclass(origin, dict) else values


def _key(name: str, kind: Any, path: str) -> Any:
    """JSON has the keys that are numbers as texts."""
    try:
        return convert(name, kind, f"a key of {path}")
    except ValueError:
        with suppress(ValueError):
            return convert(json.loads(name), kind, path)
        raise
