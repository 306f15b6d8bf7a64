"""The socket of a read that has ended in silence."""

import socket
import unittest

from test_jobs import until
from test_streamd import PATIENCE

from streamd._late import LateRead


class LateReply(unittest.TestCase):
    def test_a_large_reply_is_cut_while_the_reader_is_busy(self) -> None:
        late = LateRead()
        self.addCleanup(late.close)
        silent, server = socket.socketpair()
        with server:
            server.settimeout(PATIENCE)
            late.keep(silent)
            self.assertEqual(server.recv(1), b"")
            self.assertFalse(late.collect())
            with self.assertRaises(ConnectionError):
                server.sendall(bytes(8 << 20))
        until(late.collect)
        self.assertFalse(late.collect())
