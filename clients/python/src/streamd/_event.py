"""The Event of a delivered message. A real one costs a tenth of an empty job, and few jobs use it."""

import threading


class LazyEvent(threading.Event):
    """Makes the real Event at its first use."""

    def __init__(self) -> None:
        pass

    def _real(self) -> threading.Event:
        members: dict[str, threading.Event] = vars(self)
        return members.get("real") or members.setdefault("real", threading.Event())  # two threads get the same

    def is_set(self) -> bool:
        return self._real().is_set()

    def set(self) -> None:
        self._real().set()

    def clear(self) -> None:
        self._real().clear()

    def wait(self, timeout: float | None = None) -> bool:
        return self._real().wait(timeout)

    def __repr__(self) -> str:
        return repr(self._real())
