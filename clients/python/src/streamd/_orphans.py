"""Gives back orphans: messages that the server has delivered in a reply that never arrived."""

import math
import time
from collections import deque
from collections.abc import Iterator
from logging import INFO, WARNING
from typing import Any

import redis

from ._group import Group
from ._link import Retrier, code
from ._state import State
from ._suspects import Suspects

_PAGE = 1000
_MIN_PAGE = 8
_RECHECK = 1  # seconds for which a broken read may stay blocked at the server, and take more messages


class Orphans:
    """No read may be in flight during a search, because its messages would look like orphans."""

    def __init__(self, state: State) -> None:
        self._state = state
        self._due: list[float] = []  # the times of the searches that are owed
        self._silent = False  # the last read that failed timed out
        self._silences = 0  # of all reads
        self._suspects = Suspects()

    def observe_read(self, error: Exception | None, failures: int) -> None:
        if error:
            self._due = [-math.inf, time.monotonic() + _RECHECK]
            self._silent = isinstance(error, redis.TimeoutError)
            self._silences += self._silent
        self._state.observe(error, failures)

    def search_if_due(self, server: Retrier) -> None:
        while self._due and time.monotonic() >= self._due[0]:
            self._search(server)
            self._due = self._due[1:]

    def _search(self, server: Retrier) -> None:
        # The messages of later streams would wait for a test. So only the last may test, and streams take turns there.
        groups = deque(self._state.groups.values())
        groups.rotate(-self._silences)
        try:
            for group in groups:
                if count := self._give_back(server, group, may_test=group is groups[-1]):
                    group.log(INFO, "gave back messages whose reply was lost", count=count)
        except redis.ResponseError as error:
            if code(error) not in ("NOPERM", "ERR"):  # servers up to 0.7.0 answer ERR
                raise
            self._due = []
            self._state.log(WARNING, "cannot look for messages whose reply was lost", error=error)

    def _give_back(self, server: Retrier, group: Group, may_test: bool) -> int:
        known = {(delivery.id, delivery.receipt) for delivery in self._state.unsettled() if delivery.group is group}
        # A waiting retry has no receipt.
        running = [(row[0], row[4]) for rows in self._pages(server, group) for row in rows if row[4]]
        orphans = [pair for pair in running if pair not in known and not self._suspects.is_left(group, *pair)]
        if self._silent and not self._state.stopping:
            orphans = self._suspects.sift(server.link, group, orphans, may_test)
        if not orphans:
            return 0
        words = [word for pair in orphans for word in pair]
        replies = server.call("XDELIVERY", *group.where, "SILENT", "IDS", len(orphans), *words)
        return sum(map(bool, replies))

    def _pages(self, server: Retrier, group: Group) -> Iterator[list[Any]]:
        head = "XPENDING", *group.where, "IDLE", 1  # leaves out the retries that are not due
        page = _PAGE
        if self._suspects.any_left:  # these must not make the reply longer, because the network may drop it too
            page = min(max(self._state.settings.concurrency, _MIN_PAGE), _PAGE)
        start = "-"
        while True:
            rows = server.call(*head, start, "+", page, self._state.consumer, "WITHRECEIPTS")
            yield rows
            if len(rows) < page:
                return
            start = f"({rows[-1][0]}"
