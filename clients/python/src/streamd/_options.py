"""The options of a worker."""

import logging
import math
from collections.abc import Sequence
from typing import Literal, TypedDict, Unpack

from ._middleware import Middleware, checked
from ._probe import Probe
from ._values import Duration, backoff_ms, milliseconds, nonempty, whole


class WorkOptions(TypedDict, total=False):
    concurrency: int
    """So many handlers run at once. The default is 1."""
    keep: Duration | Literal["forever"] | None
    """The stream deletes finished messages after so long. A longer KEEP stays if it has other groups."""
    lower_priority: Sequence[str]
    """More streams for the same slots. Each is read only while those before it have nothing."""
    attempts: int
    """Sets the group's MAXDELIVER: after so many attempts a message becomes a dead letter."""
    backoff: Sequence[Duration]
    """Sets the group's BACKOFF: the waits before the retries. The last one repeats."""
    timeout: Duration
    """Cancels a handler after so long. The default is 0, no limit.

    A handler that runs on keeps its message for 4 seconds plus the group's VISIBILITY.
    """
    max_stuck: int
    """The worker fails if more handlers ignore their timeout. The default is max(concurrency, 10)."""
    stop_timeout: Duration
    """Running handlers may go on for so long when the worker stops. The default is 5 seconds."""
    result_timeout: Duration
    """A result waits so long for room, and then its message goes back. The default is 30 seconds."""
    cancel_when_cut_off: bool
    """Cancels a handler if the server has confirmed no heartbeat for VISIBILITY."""
    until_empty: bool
    """Ends the worker once the group has neither unread nor pending messages."""
    logger: logging.Logger
    """The default is the logger named "streamd"."""
    middleware: Sequence[Middleware]
    """Each runs around the handler, in its thread or task. The first is the outermost."""
    probe: Probe
    """The worker reports its health there."""


class Settings:
    """Checked options. Times are seconds, and the server's options are words of commands."""

    def __init__(self, stream: str, group: str, **options: Unpack[WorkOptions]) -> None:
        for name in options.keys() - WorkOptions.__optional_keys__:
            raise TypeError(f"a worker has no option {name}, only {', '.join(WorkOptions.__annotations__)}")
        lower = options.get("lower_priority", ())
        self.streams = [stream, *(nonempty("lower_priority", name) for name in lower)]
        if isinstance(lower, str) or len(set(self.streams)) < len(self.streams):
            raise ValueError(f"lower_priority takes a list of other streams, each once, not {lower!r}")
        self.group = nonempty("group", group)
        self.concurrency = whole("concurrency", options.get("concurrency", 1), 1)
        self.max_stuck = whole("max_stuck", options.get("max_stuck", max(self.concurrency, 10)), 0)
        self.timeout = milliseconds("timeout", options.get("timeout", 0)) / 1000 or math.inf
        self.stop_timeout = milliseconds("stop_timeout", options.get("stop_timeout", 5)) / 1000
        self.result_timeout = milliseconds("result_timeout", options.get("result_timeout", 30), 1) / 1000
        self.cancel_when_cut_off = options.get("cancel_when_cut_off", False)
        self.until_empty = options.get("until_empty", False)
        self.logger = options.get("logger") or logging.getLogger("streamd")
        self.middleware = checked("middleware", options.get("middleware", ()))
        self.probe = options.get("probe")
        if not isinstance(self.probe, Probe | None):
            raise TypeError(f"probe takes a Probe(), not {self.probe!r}")

        keep = options.get("keep")
        self.keep: str | None = None
        if keep is not None:
            self.keep = "forever" if keep == "forever" else f"{milliseconds('keep', keep)}ms"
        self.group_options: dict[str, str] = {}
        if "attempts" in options:
            self.group_options["MAXDELIVER"] = str(whole("attempts", options["attempts"], 1))
        if "backoff" in options:
            self.group_options["BACKOFF"] = ",".join(f"{wait}ms" for wait in backoff_ms(options["backoff"]))
