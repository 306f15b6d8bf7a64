"""Reads that have ended in silence."""

import socket
import time
from contextlib import suppress

_WAIT = 120  # seconds; a little longer than Linux repeats the bytes of a closed connection


class LateReads:
    """Keeps the sockets of such reads until the server hangs up too.

    After an outage the kernel still sends the read, which takes messages that nobody receives. A
    reset would discard it. But that is sent only once, and a server that misses it counts the
    connection against maxclients for minutes.
    """

    def __init__(self) -> None:
        self._deadlines: dict[socket.socket, float] = {}

    def keep(self, silent: socket.socket) -> None:
        """Ends the connection for the server. It keeps a duplicate, which redis-py cannot shut down."""
        with suppress(OSError):  # the socket is broken, or no descriptor is free
            kept = socket.fromfd(silent.fileno(), silent.family, silent.type)
            self._deadlines[kept] = time.monotonic() + _WAIT
            silent.close()
            kept.setblocking(False)
            kept.shutdown(socket.SHUT_WR)

    def collect(self) -> bool:
        """Closes the sockets whose reads are over, and reports whether there were any."""
        over = [kept for kept, deadline in self._deadlines.items() if _has_ended(kept) or time.monotonic() > deadline]
        for kept in over:
            del self._deadlines[kept]
            kept.close()
        return bool(over)

    def close(self) -> None:
        while self._deadlines:
            self._deadlines.popitem()[0].close()


def _has_ended(kept: socket.socket) -> bool:
    try:
        while kept.recv(1 << 16):
            pass
    except OSError as error:
        return not isinstance(error, BlockingIOError)
    return True
