"""The health of a worker."""

import time
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ._link import SILENCE

if TYPE_CHECKING:
    from ._state import State


@dataclass(frozen=True)
class Health:
    alive: bool
    """The worker has not ended. An outage of the server leaves it alive."""
    ready: bool
    """The worker takes messages, and the server has answered it within 5 seconds."""
    reason: str
    """Says why the worker is not ready."""
    running: int = 0
    """The number of handlers that run, without the stuck ones."""
    stuck: int = 0
    """The number of handlers that ignore their timeout."""


class Probe:
    """Reports the health of the worker that has it as its option `probe`."""

    def __init__(self) -> None:
        self._state: State | None = None

    def health(self) -> Health:
        """Sends no request. Any thread may call it."""
        state = self._state
        if state is None:
            return Health(True, False, "starting")
        ended = state.ended.is_set()
        if state.error:
            reason = str(state.error)
        elif state.stopping:
            reason = "stopped" if ended else "stopping"
        elif state.offline or (state.joined and time.monotonic() > state.answered_at + SILENCE):
            reason = "waiting for the server"
        else:
            reason = "" if state.joined else "starting"
        running = sum(not delivery.outcome and not delivery.vacated for delivery in state.unsettled())
        return Health(not ended, not reason, reason, running, len(state.stuck))

    def _attach(self, state: "State") -> None:
        if self._state and not self._state.ended.is_set():
            raise ValueError("the probe belongs to a worker that still runs: give each worker its own")
        self._state = state
