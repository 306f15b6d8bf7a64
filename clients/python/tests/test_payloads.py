"""A payload that was written can be read back."""

import sys
import unittest
from collections import Counter, OrderedDict, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, make_dataclass
from datetime import datetime
from enum import IntEnum, StrEnum
from typing import Annotated, Any, Final, Generic, Literal, NamedTuple, NewType, NotRequired, TypedDict, TypeVar

from streamd import Job, Message, Permanent, json_fields

T = TypeVar("T")
UserID = NewType("UserID", int)


class Color(StrEnum):
    RED = "red"


class Level(IntEnum):
    HIGH = 3


class Point(NamedTuple):
    x: float
    color: Color


class Address(TypedDict):
    lines: tuple[str, ...]
    floor: "NotRequired[Level]"


class Name(str):
    pass


@dataclass
class Box(Generic[T]):
    items: list[T]


@dataclass
class Points(Box[Point]):
    pass


@dataclass
class Cash:
    cents: int


@dataclass
class Card:
    cents: int
    number: str


@dataclass
class Tree:
    children: "list[Tree]"


def read(data: str, kind: Any) -> Any:
    return Message("s", "1-0", {"data": data}).json(make_dataclass("Payload", [("member", kind)])).member


class RoundTrip(unittest.TestCase):
    def test_types(self) -> None:
        point = Point(1.5, Color.RED)
        cases: list[tuple[Any, object]] = [
            (Color, Color.RED),
            (Level | None, Level.HIGH),
            (Literal[Color.RED], Color.RED),
            (tuple[int, Color], (1, Color.RED)),
            (tuple[Level, ...], (Level.HIGH,) * 3),
            (tuple, (1, "a")),
            (Point, point),
            (Address, {"lines": ("a", "b")}),
            (Address, {"lines": (), "floor": Level.HIGH}),
            (dict[int, Color], {7: Color.RED}),
            (dict[Level, bool], {Level.HIGH: True}),
            (dict[Color, None], {Color.RED: None}),
            (dict[str, int], {"7": 7}),
            (Mapping[str, Point], {"a": point}),
            (Sequence[Point], [point]),
            (OrderedDict[str, int], OrderedDict(b=1, a=2)),
            (Counter[str], Counter("aab")),
            (defaultdict[str, int], defaultdict(None, a=1)),
            (UserID, 7),
            (Name, Name("ann")),
            (Annotated[Color, "a note"], Color.RED),
            (Final[int], 7),
            (object, [1]),
            (Box[Point], Box([point])),
            (Points, Points([point])),
            (Cash | Card, Card(1, "4242")),
            (Card | Cash, Cash(1)),
            (Tree, Tree([Tree([])])),
        ]
        if sys.version_info >= (3, 12):
            names: dict[str, Any] = {}
            exec("type Pair[T] = tuple[T, T]", names)
            cases.append((names["Pair"][Color], (Color.RED, Color.RED)))
        for kind, value in cases:
            with self.subTest(kind):
                self.assertEqual(repr(read(json_fields({"member": value})["data"].decode(), kind)), repr(value))
                payload = make_dataclass("Payload", [("member", kind)])
                self.assertIn("data", Job("j", payload).encode(payload(value)))

    def test_wrong_values(self) -> None:
        cases: list[tuple[Any, str, str]] = [
            (Color, '"blue"', "data.member is 'blue', not Color"),
            (tuple[int, int], "[1]", "has 1 items, not 2"),
            (Point, '[1,"blue"]', r"data.member\[1\] is 'blue'"),
            (Address, "{}", "data.member.lines is missing"),
            (dict[int, int], '{"a":1}', "a key of data.member is 'a', not int"),
            (Sequence[int], '"12"', "is '12'"),
            (UserID, "true", "is True, not int"),
            (bool, "1", "is 1, not bool"),
            (None, "1", "is 1, not NoneType"),
        ]
        for kind, text, error in cases:
            with self.subTest(kind):
                self.assertRaisesRegex(Permanent, error, read, f'{{"member":{text}}}', kind)

    def test_a_union_keeps_its_order(self) -> None:
        self.assertEqual(read('{"member":{"cents":1,"new":2}}', Cash | dict), Cash(1))

    def test_a_job_refuses_what_would_change(self) -> None:
        refund = make_dataclass("Refund", [("cents", int)])
        kinds: list[Any] = [Cash | refund, dict[str, Any], Box[Any]]
        for kind, value in zip(kinds, [refund(5), {"a": {1: 2}}, Box([Cash(1)])], strict=True):
            self.assertRaisesRegex(ValueError, "would be read back as", Job("j", kind).encode, value)

    def test_a_job_refuses_what_no_worker_could_read(self) -> None:
        wrong: Any = "1990"
        with self.assertRaisesRegex(ValueError, "does not fit the job \"bill\": data.cents is '1990'"):
            Job("bill", Cash).encode(Cash(wrong))
        with self.assertRaisesRegex(TypeError, "datetime: use a model of pydantic"):
            Job("remind", datetime).encode(datetime.now())
