"""Finds the messages that the network cannot carry."""

import time
from collections import defaultdict
from dataclasses import dataclass
from logging import WARNING

import redis

from ._group import Group
from ._link import Link

Orphan = tuple[str, str]  # an id and a receipt

_SILENCES = 3  # after so many, a message and its neighbours are tested
_TESTING_TIME = 1  # seconds of one search; a test that falls silent takes longer
_MAX_SUSPECTS = 10_000  # nothing else is forgotten, and forgetting only repeats tests


@dataclass
class _Suspect:
    silences: int = 0
    tested: bool = False
    large: bool = False  # its test fell silent
    left: str = ""  # the receipt of the delivery that is left to VISIBILITY


class Suspects:
    """Leaves such messages to VISIBILITY, because they would be read first for ever, and block all others.

    Until each message of a lost reply is tested, all are given back together: the parts of a reply would hold up
    several workers.
    """

    def __init__(self) -> None:
        self._messages: defaultdict[tuple[Group, str], _Suspect] = defaultdict(_Suspect)

    def is_left(self, group: Group, id: str, receipt: str) -> bool:
        return (group, id) in self._messages and self._messages[group, id].left == receipt

    def sift(self, link: Link, group: Group, lost: list[Orphan]) -> list[Orphan]:
        """Takes the deliveries that were lost in a silence, and returns those to give back."""
        if len(self._messages) > _MAX_SUSPECTS:
            self._messages.clear()
        suspects = [self._messages[group, id] for id, _ in lost]
        for suspect in suspects:
            suspect.silences += 1
        suspected = any(suspect.large or suspect.silences >= _SILENCES for suspect in suspects)
        if not suspected or not self._test(link, group, lost):
            return lost
        rest = []
        for (id, receipt), suspect in zip(lost, suspects, strict=True):
            if suspect.large:
                suspect.left = receipt
                fix = "check the MTU of the network"
                group.log(WARNING, "message never arrives, and is left to VISIBILITY", id=id, fix=fix)
            else:
                rest.append((id, receipt))
        return rest

    def _test(self, link: Link, group: Group, lost: list[Orphan]) -> bool:
        """Fetches the untested messages one by one, and reports whether it has finished in time."""
        words = [word for orphan in lost for word in orphan]
        (reply,) = link.send([["XDELIVERY", *group.where, "EXTEND", "IDS", len(lost), *words]])
        if isinstance(reply, Exception):
            return False  # the give-back reports it
        end = time.monotonic() + _TESTING_TIME
        for id, _ in lost:
            suspect = self._messages[group, id]
            if suspect.tested:
                continue
            (reply,) = link.send([["XRANGE", group.stream, id, id]])  # a claim would spend an attempt
            silent = isinstance(reply, redis.TimeoutError)
            if isinstance(reply, Exception) and not silent:
                group.log(WARNING, "cannot test a message whose reply was lost", id=id, error=reply)
                return False
            suspect.tested = True
            suspect.large = silent
            if silent or time.monotonic() > end:
                return False
        return True
