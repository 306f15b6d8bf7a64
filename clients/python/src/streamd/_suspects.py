"""Finds the messages that the network cannot carry."""

import time
from collections import defaultdict
from dataclasses import dataclass
from logging import WARNING

import redis

from ._group import Group
from ._link import Link

Orphan = tuple[str, str]  # an id and a receipt

_SILENCES = 2  # after so many, a message and its neighbours are tested
_MAX_MISSES = 2  # a single test may fall silent for other reasons
_TESTING_TIME = 1  # seconds of one search
_MAX_SUSPECTS = 10_000  # nothing else is forgotten, and forgetting only repeats tests


@dataclass
class _Suspect:
    silences: int = 0  # of reads
    misses: int = 0  # tests that fell silent
    arrived: bool = False  # in a test
    left: str = ""  # the receipt of the delivery that is left to VISIBILITY

    @property
    def large(self) -> bool:
        return self.misses >= _MAX_MISSES


class Suspects:
    """Leaves such messages to VISIBILITY, because they would be read first for ever, and block all others.

    Until each message of a lost reply is tested, all are given back together: the parts of a reply would hold up
    several workers.
    """

    def __init__(self) -> None:
        self.any_left = False
        self._messages: defaultdict[tuple[Group, str], _Suspect] = defaultdict(_Suspect)

    def is_left(self, group: Group, id: str, receipt: str) -> bool:
        return (group, id) in self._messages and self._messages[group, id].left == receipt

    def sift(self, link: Link, group: Group, lost: list[Orphan], may_test: bool) -> list[Orphan]:
        """Takes the deliveries that were lost in a silence, and returns those to give back."""
        if len(self._messages) > _MAX_SUSPECTS:
            self._messages.clear()
        suspects = [self._messages[group, id] for id, _ in lost]
        for suspect in suspects:
            suspect.silences += 1
        suspected = any(suspect.silences >= _SILENCES for suspect in suspects)
        untested = [
            id for (id, _), suspect in zip(lost, suspects, strict=True) if not suspect.arrived and not suspect.large
        ]
        if untested and not (suspected and may_test and self._test(link, group, lost, untested)):
            return lost
        rest = []
        for (id, receipt), suspect in zip(lost, suspects, strict=True):
            if suspect.large:
                suspect.left = receipt
                self.any_left = True
                fix = "check the MTU of the network"
                group.log(WARNING, "message never arrives, and is left to VISIBILITY", id=id, fix=fix)
            else:
                rest.append((id, receipt))
        return rest

    def _test(self, link: Link, group: Group, lost: list[Orphan], untested: list[str]) -> bool:
        """Fetches the untested messages one by one, and reports whether all have arrived in time."""
        words = [word for orphan in lost for word in orphan]
        (reply,) = link.send([["XDELIVERY", *group.where, "EXTEND", "IDS", len(lost), *words]])
        if isinstance(reply, Exception):
            return False  # the give-back reports it
        end = time.monotonic() + _TESTING_TIME
        for id in untested:
            (reply,) = link.send([["XRANGE", group.stream, id, id]])  # a claim would spend an attempt
            if isinstance(reply, redis.TimeoutError):
                self._messages[group, id].misses += 1
                return False
            if isinstance(reply, Exception):
                group.log(WARNING, "cannot test a message whose reply was lost", id=id, error=reply)
                return False
            self._messages[group, id].arrived = True
            if time.monotonic() > end:
                return False
        return True
