"""Sends outcomes to the server. A batch has those that arrived during the last round trip."""

import time
from collections.abc import Iterable
from contextlib import suppress
from logging import WARNING
from queue import Empty

from ._group import Group
from ._link import Link, Retrier, code, lacks_room
from ._state import DONE, GIVE_BACK, Delivery, Outcome, State
from ._values import Command

_RESULT_PAUSE = 0.25  # seconds between the tries of results that found no room


def by_group(deliveries: Iterable[Delivery]) -> list[list[Delivery]]:
    parts: dict[Group, list[Delivery]] = {}
    for delivery in deliveries:
        parts.setdefault(delivery.group, []).append(delivery)
    return list(parts.values())


def delivery_command(verb: str, part: list[Delivery]) -> Command:
    command = ["XDELIVERY", *part[0].group.where, verb, "IDS", len(part)]
    for delivery in part:
        command += delivery.id, delivery.receipt
    return command


def _is_plain(delivery: Delivery) -> bool:
    return delivery.outcome is DONE and not delivery.message._result


class Settler:
    def __init__(self, state: State, link: Link) -> None:
        self._state = state
        self._server = Retrier(link, state.ended.is_set, state.observe)
        self._waiting: list[Delivery] = []  # their results found no room

    def run(self) -> None:
        retry_at = 0.0
        while not self._state.ended.is_set():
            batch = []
            with suppress(Empty):
                batch.append(self._state.finished.get(timeout=_RESULT_PAUSE))
                while True:
                    batch.append(self._state.finished.get_nowait())
            if time.monotonic() >= retry_at:
                retry_at = time.monotonic() + _RESULT_PAUSE
                batch += self._waiting
                self._waiting = []
            if batch:
                self._settle(batch)

    def _settle(self, batch: list[Delivery]) -> None:
        parts = by_group(filter(_is_plain, batch)) + [[delivery] for delivery in batch if not _is_plain(delivery)]
        replies = self._server.pipeline([self._command(part) for part in parts])
        if self._state.ended.is_set():
            return
        settled: list[Delivery] = []
        for part, reply in zip(parts, replies, strict=True):
            if isinstance(reply, Exception):
                if self._fall_back(part[0], reply):
                    continue
                self._state.fail(reply)
            else:
                for delivery, done in zip(part, reply if isinstance(reply, list) else [reply], strict=True):
                    if not done:
                        self._state.lose(delivery)
            settled += part
        self._state.release(settled, self._waiting)

    def _command(self, part: list[Delivery]) -> Command:
        first = part[0]
        assert first.outcome
        if first.outcome is DONE and first.message._result:
            stream, words = first.message._result
            head = ["XACKADD", *first.group.where, self._state.consumer, first.id]
            return [*head, stream, "RECEIPT", first.receipt, *words]
        command = delivery_command(first.outcome.verb, part)
        if first.outcome.delay_ms > 0:
            command += "DELAY", f"{first.outcome.delay_ms}ms"
        if first.outcome.error:
            command += "ERROR", first.outcome.error
        return command

    def _fall_back(self, delivery: Delivery, error: Exception) -> bool:
        """Plans another try for an outcome that the server refused, and reports whether it did."""
        assert delivery.outcome
        if delivery.outcome is DONE and delivery.message._result:
            delivery.outcome = self._after_refused_result(delivery, error)
        elif delivery.outcome.delay_ms > 0 and code(error) == "ERR":
            delivery.outcome = delivery.failure(delivery.outcome.error or str(error))
        else:
            return False
        if delivery.outcome is DONE:
            self._waiting.append(delivery)
        else:
            self._state.finished.put(delivery)
        return True

    def _after_refused_result(self, delivery: Delivery, error: Exception) -> Outcome:
        if code(error) in ("NOPERM", "CROSSSLOT", "WRONGTYPE"):  # every message would fail
            self._state.fail(error)
            return GIVE_BACK
        if not lacks_room("XACKADD", error):
            return delivery.outcome_of(error)
        if delivery.refused_at is None:
            delivery.refused_at = time.monotonic()
            delivery.log(WARNING, "result refused", error=error)
        if delivery.cancelled_by and self._state.stopping:
            return GIVE_BACK
        timeout = self._state.settings.result_timeout
        if time.monotonic() < delivery.refused_at + timeout:
            return DONE
        delivery.log(WARNING, "result still refused", error=error)
        return Outcome("SILENT", round(timeout * 1000))
