"""The limits of a job, which replace those of its group and its worker."""

from collections.abc import Sequence
from typing import NamedTuple

from ._values import Duration, backoff_ms, milliseconds, whole


class Limits(NamedTuple):
    """A limit that is zero or empty is not set."""

    attempts: int = 0
    backoff_ms: tuple[int, ...] = ()
    timeout: float = 0  # seconds

    def is_last(self, attempt: int) -> bool:
        return 0 < self.attempts <= attempt


def limits_of(attempts: int | None, backoff: Sequence[Duration] | None, timeout: Duration | None) -> Limits | None:
    limits = Limits(
        0 if attempts is None else whole("attempts", attempts, 1),
        () if backoff is None else backoff_ms(backoff),
        0 if timeout is None else milliseconds("timeout", timeout, 1) / 1000,
    )
    return limits if any(limits) else None
