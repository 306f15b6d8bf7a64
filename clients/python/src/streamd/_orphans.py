"""Gives back orphans: messages that the server has delivered in a reply that never arrived."""

import dataclasses
import math
import time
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
# A message that the network cannot carry would be read first for ever, and block all others. Such a network falls
# silent, so the message is left to VISIBILITY after _MAX_SILENCES. A connection that is cut says little about the
# message, and does not count.
_MAX_SILENCES = 3
# Only a message that was alone in its reply is left. To find it, reads begin again with one message. Their limit
# doubles with each reply, and ends beyond _MAX_READ_LIMIT.
_MAX_READ_LIMIT = 1024
_MAX_LOSSES = 10_000  # messages that went to other workers stay in the dictionary until it has this size


@dataclasses.dataclass
class _Loss:
    """Counts the silences of a message since it last arrived."""

    silences: int = 0
    left: str = ""  # the receipt of the delivery that is left to VISIBILITY


class Orphans:
    """No read may be in flight during a search, because its messages would look like orphans."""

    def __init__(self, state: State) -> None:
        self._state = state
        self._due: list[float] = []  # the times of the searches that are owed
        self._silent = False  # the last read that failed timed out
        self._alone = False  # it asked for one message
        self._single = False  # the last read that was sent asked for one message
        self._losses: dict[tuple[Group, str], _Loss] = {}
        self._read_limit = 0  # 0: none

    def read(self, server: Retrier, *words: Any) -> Any:
        """Sends a read after the searches that are due, and repeats both until the server answers."""
        command = list(words)

        def prepare() -> None:
            self.search_if_due(server)
            count = words[_MAXCOUNT_AT]
            command[_MAXCOUNT_AT] = min(count, self._read_limit or count)
            self._single = command[_MAXCOUNT_AT] == 1

        (reply,) = dataclasses.replace(server, observe=self.observe_read, before_try=prepare).pipeline([command])
        if isinstance(reply, Exception):
            raise reply
        return reply

    def arrived(self, batch: list[Delivery]) -> None:
        if batch:
            self._read_limit *= 2
        if self._read_limit > _MAX_READ_LIMIT:
            self._read_limit = 0
        if self._losses:
            for delivery in batch:
                self._losses.pop((delivery.group, delivery.id), None)

    def observe_read(self, error: Exception | None, failures: int) -> None:
        if error:
            self._due = [-math.inf, time.monotonic() + _RECHECK]
            self._silent = isinstance(error, redis.TimeoutError)
            self._alone = self._single
            self._read_limit = 0  # unless the search finds suspects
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
        lost: set[str] = set()
        for rows in self._pages(server, group):
            # A waiting retry has no receipt.
            running = [(row[0], row[4]) for row in rows if row[4]]
            if orphans := [pair for pair in running if pair not in known and self._may_give_back(group, *pair)]:
                words = [word for pair in orphans for word in pair]
                replies = server.call("XDELIVERY", *group.where, "SILENT", "IDS", len(orphans), *words)
                count += sum(map(bool, replies))
                lost.update(id for id, _ in orphans)
        if lost and self._silent:
            self._count_silence(group, lost)
        return count

    def _may_give_back(self, group: Group, id: str, receipt: str) -> bool:
        loss = self._losses.get((group, id), _Loss())
        if self._alone and self._silent and loss.silences >= _MAX_SILENCES and loss.left != receipt:
            loss.left = receipt
            group.log(WARNING, "message never arrives, and is left to VISIBILITY", id=id)
        return loss.left != receipt

    def _count_silence(self, group: Group, lost: set[str]) -> None:
        """Also forgets the suspects outside this reply, whose later silences would shrink the reads again."""
        for id in lost:
            loss = self._losses.setdefault((group, id), _Loss())
            loss.silences += 1
            if loss.silences >= _MAX_SILENCES:
                self._read_limit = 1
        for (owner, id), loss in list(self._losses.items()):
            if owner is group and id not in lost and not loss.left:
                del self._losses[owner, id]

    def _pages(self, server: Retrier, group: Group) -> Iterator[list[Any]]:
        head = "XPENDING", *group.where, "IDLE", 1  # leaves out the retries that are not due
        start = "-"
        while True:
            rows = server.call(*head, start, "+", _PAGE, self._state.consumer, "WITHRECEIPTS")
            yield rows
            if len(rows) < _PAGE:
                return
            start = f"({rows[-1][0]}"
