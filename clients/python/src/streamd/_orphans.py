"""Gives back orphans: messages that the server has delivered in a reply that never arrived."""

import math
import time
from collections.abc import Iterator
from logging import INFO, WARNING
from typing import Any

from redis import ResponseError

from ._group import Group
from ._link import Retrier, code
from ._state import State

_PAGE = 1000
_RECHECK = 1  # seconds for which a broken read may stay blocked at the server, and take more messages


class Orphans:
    """No read may be in flight during a search, because its messages would look like orphans."""

    def __init__(self, state: State) -> None:
        self._state = state
        self._due: list[float] = []  # the times of the searches that are owed

    def observe_read(self, error: Exception | None, failures: int) -> None:
        if error:
            self.note_failure()
        self._state.observe(error, failures)

    def note_failure(self) -> None:
        self._due = [-math.inf, time.monotonic() + _RECHECK]

    def search_if_due(self, server: Retrier) -> None:
        while self._due and time.monotonic() >= self._due[0]:
            self._search(server)
            self._due = self._due[1:]

    def _search(self, server: Retrier) -> None:
        try:
            for group in self._state.groups.values():
                if count := self._give_back(server, group):
                    group.log(INFO, "gave back messages whose reply was lost", count=count)
        except ResponseError as error:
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
            if orphans := [pair for pair in running if pair not in known]:
                words = [word for pair in orphans for word in pair]
                replies = server.call("XDELIVERY", *group.where, "SILENT", "IDS", len(orphans), *words)
                count += sum(map(bool, replies))
        return count

    def _pages(self, server: Retrier, group: Group) -> Iterator[list[Any]]:
        head = "XPENDING", *group.where, "IDLE", 1  # leaves out the retries that are not due
        start = "-"
        while True:
            rows = server.call(*head, start, "+", _PAGE, self._state.consumer, "WITHRECEIPTS")
            yield rows
            if len(rows) < _PAGE:
                return
            start = f"({rows[-1][0]}"
