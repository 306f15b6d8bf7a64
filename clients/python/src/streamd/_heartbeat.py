"""Keeps deliveries alive, and refreshes the options of their groups."""

import time

from ._link import SILENCE, Link, code
from ._settler import by_group, delivery_command
from ._state import TICK, State


def send_heartbeats(state: State, link: Link) -> None:
    failures = 0
    sent_at = time.monotonic()
    pause = 0.0
    while not state.ended.wait(pause):
        quarter = min(group.lease for group in state.groups.values()) / 4
        pause = min(max(quarter, 0.005), TICK)
        if not state.joined or time.monotonic() < sent_at + min(quarter, 0.25 if failures else 1):
            continue
        sent_at = time.monotonic()
        # The deadline leaves time for another try. It grows, so that a slow network still works.
        error = _beat(state, link, min(max(quarter, 0.5) * 2 ** min(failures, 4), SILENCE))
        if not error:
            state.answered_at = time.monotonic()
        if error or failures:
            state.observe(error, failures)
        failures = failures + 1 if error else 0


def _beat(state: State, link: Link, timeout: float) -> Exception | None:
    """Returns an error if another try may succeed."""
    parts = by_group(d for d in state.unsettled() if d.outcome or not d.lost)
    commands = [delivery_command("EXTEND", part) for part in parts]
    commands += [["XGROUP", "CFGGET", *group.where] for group in state.groups.values()]
    sent_at = time.monotonic()
    replies = link.send(commands, timeout)
    for group, reply in zip(state.groups.values(), replies[len(parts) :], strict=True):
        if isinstance(reply, list):
            group.update(reply)
        elif code(reply) == "ERR" and "key" in str(reply):
            state.fail(LookupError("the group or its stream was deleted"))
    for part, reply in zip(parts, replies, strict=False):
        for delivery, extended in zip(part, reply if isinstance(reply, list) else [], strict=False):
            if extended:
                delivery.confirmed_at = sent_at
            elif not delivery.outcome:  # else the outcome may have overtaken the heartbeat
                state.lose(delivery)
    for reply in replies:
        if isinstance(reply, Exception):
            if link.retryable(reply):
                return reply
            state.fail(reply)
    return None
