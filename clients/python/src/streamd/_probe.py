"""The health of a worker."""

from collections.abc import Callable
from dataclasses import dataclass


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
        self._report: Callable[[], Health] | None = None

    def health(self) -> Health:
        """Sends no request. Any thread may call it."""
        return self._report() if self._report else Health(True, False, "starting")

    def _attach(self, report: Callable[[], Health]) -> None:
        if self._report and self._report().alive:
            raise ValueError("the probe belongs to a worker that still runs: give each worker its own")
        self._report = report
