"""A read that has ended in silence."""

import socket
import struct
from contextlib import suppress


class LateRead:
    """Keeps the socket of such a read.

    After an outage the kernel still sends the read, which would take messages that nobody receives.
    A reset discards it, but is sent only once, and a server that misses it keeps the connection. So
    it waits for a new connection to that server.
    """

    def __init__(self) -> None:
        self._socket: socket.socket | None = None

    def keep(self, silent: socket.socket) -> None:
        """Keeps a duplicate, because redis-py shuts its socket down and closes it."""
        with suppress(OSError):  # no descriptor is free
            self._socket = socket.fromfd(silent.fileno(), silent.family, silent.type)

    def release(self, new: socket.socket) -> None:
        """Closes the kept socket, with a reset if `new` leads to the same server."""
        if self._socket:
            with suppress(OSError):  # a broken socket has nothing to discard
                if self._socket.getpeername() == new.getpeername():
                    self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.close()

    def close(self) -> None:
        if self._socket:
            self._socket.close()
            self._socket = None
