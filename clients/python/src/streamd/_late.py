"""A read that has ended in silence."""

import socket
import threading
from contextlib import suppress

_WAIT = 120  # seconds; a little longer than Linux repeats the bytes of a closed connection


class LateRead:
    """Keeps the socket of the last such read until the server hangs up too.

    After an outage the kernel still sends the read, which takes messages that nobody receives. A
    reset would discard it. But that is sent only once, and a server that misses it counts the
    connection against maxclients for minutes.
    """

    def __init__(self) -> None:
        self._socket: socket.socket | None = None
        self._drainer: threading.Thread | None = None

    def keep(self, silent: socket.socket) -> None:
        """Ends the connection for the server. It keeps a duplicate, which redis-py cannot shut down."""
        self.close()
        try:
            self._socket = socket.fromfd(silent.fileno(), silent.family, silent.type)
            silent.close()
            self._socket.settimeout(_WAIT)
            self._socket.shutdown(socket.SHUT_WR)
            drainer = threading.Thread(target=_drain, args=[self._socket], name="streamd-late", daemon=True)
            drainer.start()
            self._drainer = drainer
        except (OSError, RuntimeError):  # the socket is broken, or no descriptor or thread is free
            self.close()

    def collect(self) -> bool:
        """Closes the socket if its read is over, and reports whether it did."""
        if not self._drainer or self._drainer.is_alive():
            return False
        self.close()
        return True

    def close(self) -> None:
        if not self._socket:
            return
        with suppress(OSError):  # the connection has ended
            self._socket.shutdown(socket.SHUT_RDWR)
        if self._drainer:
            self._drainer.join()
        self._socket.close()
        self._socket = None
        self._drainer = None


def _drain(kept: socket.socket) -> None:
    """The server counts the connection until it has sent the whole reply."""
    with suppress(OSError):  # the read may have run before an error too
        while kept.recv(1 << 16):
            pass
