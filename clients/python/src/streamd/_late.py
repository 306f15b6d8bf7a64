"""A read that has ended in silence."""

import socket
import threading
from contextlib import suppress

_WAIT = 120  # seconds; a little longer than Linux repeats the bytes of a closed connection


class LateRead:
    """Keeps the socket of the last such read until the server answers or hangs up.

    After an outage the kernel still sends the read, which takes messages that nobody receives. A
    reset would discard it. But that is sent only once, and a server that misses it counts the
    connection against maxclients for minutes.
    """

    def __init__(self) -> None:
        self._socket: socket.socket | None = None
        self._watcher: threading.Thread | None = None
        self._closing = threading.Lock()  # keeps a shutdown from a descriptor that the watcher frees

    def keep(self, silent: socket.socket) -> None:
        """Ends the connection for the server. It keeps a duplicate, which redis-py cannot shut down."""
        self.close()
        try:
            self._socket = socket.fromfd(silent.fileno(), silent.family, silent.type)
            silent.close()
            self._socket.settimeout(_WAIT)
            self._socket.shutdown(socket.SHUT_WR)
            watcher = threading.Thread(target=self._watch, args=[self._socket], name="streamd-late", daemon=True)
            watcher.start()
            self._watcher = watcher
        except (OSError, RuntimeError):  # the socket is broken, or no descriptor or thread is free
            self.close()

    def collect(self) -> bool:
        """Reports once that the read is over."""
        if not self._watcher or self._watcher.is_alive():
            return False
        self.close()
        return True

    def close(self) -> None:
        if not self._socket:
            return
        with self._closing, suppress(OSError):  # the connection has ended
            self._socket.shutdown(socket.SHUT_RDWR)
        if self._watcher:
            self._watcher.join()
        self._socket.close()
        self._socket = None
        self._watcher = None

    def _watch(self, kept: socket.socket) -> None:
        """Closes the socket at the first bytes. The rest would take bandwidth, and a connection."""
        with suppress(OSError):  # the read may have run before an error too
            kept.recv(1 << 16)
        with self._closing:
            kept.close()
