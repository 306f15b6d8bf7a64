"""Gives back orphans: messages that the server has delivered in a reply that never arrived."""

import dataclasses
import math
import time
from collections import Counter
from collections.abc import Iterator
from logging import INFO, WARNING
from typing import Any

import redis

from ._group import Group
from ._link import Retrier, code
from ._state import Delivery, State

_PAGE = 1000
_MAXCOUNT_AT = 5  # the index of the count in a read
_RECHECK = 1  # seconds for which a broken read may stay blocked at the server, and take more messages
# A message that the network cannot carry would be read first for ever, and block all others. So it is given back until
# its losses weigh _MAX_WEIGHT. Such a network falls silent, whereas a connection that is cut says little about it.
_CUT_WEIGHT = 1
_SILENCE_WEIGHT = 10
_MAX_WEIGHT = 3 * _SILENCE_WEIGHT
_MAX_LOSSES = 10_000  # messages that went to other workers stay in the counter until it has this size


class Orphans:
    """No read may be in flight during a search, because its messages would look like orphans."""

    def __init__(self, state: State) -> None:
        self._state = state
        self._due: list[float] = []  # the times of the searches that are owed
        self._weight = _CUT_WEIGHT  # of the last read that failed
        self._losses: Counter[tuple[Group, str]] = Counter()  # their weight for each message since it last arrived
        self._singles = 0  # reads that take one message, so that a large one does not take the others with it

    def read(self, server: Retrier, *words: Any) -> Any:
        """Sends a read after the searches that are due, and repeats both until the server answers."""
        command = list(words)

        def prepare() -> None:
            self.search_if_due(server)
            if self._singles:
                command[_MAXCOUNT_AT] = 1

        (reply,) = dataclasses.replace(server, observe=self.observe_read, before_try=prepare).pipeline([command])
        if isinstance(reply, Exception):
            raise reply
        self._singles = max(self._singles - 1, 0)
        return reply

    def arrived(self, batch: list[Delivery]) -> None:
        if self._losses:
            for delivery in batch:
                self._losses.pop((delivery.group, delivery.id), None)

    def observe_read(self, error: Exception | None, failures: int) -> None:
        if error:
            self._due = [-math.inf, time.monotonic() + _RECHECK]
            self._weight = _SILENCE_WEIGHT if isinstance(error, redis.TimeoutError) else _CUT_WEIGHT
        self._state.observe(error, failures)

    def search_if_due(self, server: Retrier) -> None:
        while self._due and time.monotonic() >= self._due[0]:
            self._search(server)
            self._due = self._due[1:]

    def _search(self, server: Retrier) -> None:
        if len(self._losses) > _MAX_LOSSES:
            self._losses.clear()
        try:
            for group in self._state.groups.values():
                if count := self._give_back(server, group):
                    group.log(INFO, "gave back messages whose reply was lost", count=count)
        except redis.ResponseError as error:
            if code(error) not in ("NOPERM", "ERR"):  # servers up to 0.7.0 answer ERR
                raise
            self._due = []
            self._state.log(WARNING, "cannot look for messages whose reply was lost", error=error)

    def _give_back(self, server: Retrier, group: Group) -> int:
        known = {(delivery.id, delivery.receipt) for delivery in self._state.unsettled() if delivery.group is group}
        count = 0
        for rows in self._pages(server, group):
            # A waiting retry has no receipt.
            running = [(row[0], row[4]) for row in rows if row[4]]
            if orphans := [pair for pair in running if pair not in known and self._may_give_back(group, pair[0])]:
                words = [word for pair in orphans for word in pair]
                replies = server.call("XDELIVERY", *group.where, "SILENT", "IDS", len(orphans), *words)
                count += sum(map(bool, replies))
                for id, _ in orphans:
                    self._count_loss(group, id)
        return count

    def _count_loss(self, group: Group, id: str) -> None:
        if self._losses[group, id]:
            self._singles += 1
        self._losses[group, id] = min(self._losses[group, id] + self._weight, _MAX_WEIGHT)

    def _may_give_back(self, group: Group, id: str) -> bool:
        if self._losses[group, id] == _MAX_WEIGHT:
            self._losses[group, id] += 1  # warns only once
            group.log(WARNING, "message never arrives, and is left to VISIBILITY", id=id)
        return self._losses[group, id] < _MAX_WEIGHT

    def _pages(self, server: Retrier, group: Group) -> Iterator[list[Any]]:
        head = "XPENDING", *group.where, "IDLE", 1  # leaves out the retries that are not due
        start = "-"
        while True:
            rows = server.call(*head, start, "+", _PAGE, self._state.consumer, "WITHRECEIPTS")
            yield rows
            if len(rows) < _PAGE:
                return
            start = f"({rows[-1][0]}"
