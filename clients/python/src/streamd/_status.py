"""Reads the state of a message from the rows of XTRACE."""

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any, Literal

JobState = Literal[
    "delayed", "waiting", "running", "retrying", "done", "dead", "skipped", "expired", "deleted", "unknown"
]

_OF_ENTRY: dict[str, JobState] = {
    "added": "waiting",
    "delayed": "delayed",
    "expired": "expired",
    "deleted": "deleted",
    "trimmed": "deleted",
    "replaced": "deleted",
}
_IN_GROUP: dict[str, JobState] = {
    "unread": "waiting",
    "redriven": "waiting",
    "delivered": "running",
    "claimed": "running",
    "retry": "retrying",
    "nack": "retrying",
    "timeout": "retrying",
    "acked": "done",
    "dead-letter": "dead",
    "dead-letter-waiting": "dead",
    "skipped": "skipped",
    "filtered": "skipped",
    "expired": "expired",
    "unknown": "unknown",
}
_FINAL = "done", "dead", "skipped", "expired"
_EPOCH = datetime.fromtimestamp(0, UTC)


@dataclass(frozen=True)
class Status:
    """The state of a message in a group."""

    state: JobState
    attempts: int = 0
    """The number of deliveries so far. A finished message keeps it only with the option TRACE."""
    due: datetime | None = None
    """A message that is delayed or retrying runs no earlier."""
    error: str = ""
    """The last error of a message that has failed."""


def status_of(rows: list[Any], group: str) -> Status:
    state: JobState = "unknown"
    attempts = due_ms = 0
    error = ""
    for ms, event, name, text, deliveries in rows:
        if name == group and event == "error":
            error = text
            continue
        if name == group and event in _IN_GROUP:
            state = _IN_GROUP[event]
            attempts = deliveries or attempts
        elif not name and event in _OF_ENTRY and state not in _FINAL:
            state = _OF_ENTRY[event]
        else:
            continue
        due_ms = ms if event in ("delayed", "retry") else 0
    return Status(state, attempts, _EPOCH + timedelta(milliseconds=due_ms) if due_ms else None, error)
