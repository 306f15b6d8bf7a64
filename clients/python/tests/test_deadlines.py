"""A call with a timeout ends whatever hangs, and says whether it had an effect."""

import asyncio
import socket
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any
from unittest import mock

import redis
from test_streamd import SOCKET, Case, client

from streamd import Addition, AddManyError, AsyncQueue, Queue, UnavailableError


class Deadlines(Case):
    def fails(self, may_exist: bool, ending: str, call: Callable[[], object]) -> None:
        with self.assertRaisesRegex(UnavailableError, ending + "$") as caught:
            call()
        self.assertEqual(caught.exception.may_exist, may_exist)

    def scripted(self, *replies: bytes | None) -> Queue:
        """Returns a queue whose server gives these replies to XADD. None hangs up; then it stops reading."""
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        script = list(replies)

        def serve() -> None:
            while True:
                connection = self.enterContext(listener.accept()[0])
                while request := connection.recv(4096):
                    if b"XADD" not in request:
                        connection.sendall(b"+OK\r\n" * request.count(b"SETINFO"))
                    elif not script:
                        return
                    elif reply := script.pop(0):
                        connection.sendall(reply + b"\r\n")
                    else:
                        connection.close()
                        break

        threading.Thread(target=serve, daemon=True).start()
        return Queue(redis.Redis(*listener.getsockname()), "s", timeout=3)

    def test_a_server_that_is_down(self) -> None:
        down = redis.Redis(unix_socket_path=SOCKET + "-none")
        queue = Queue(down, "s", timeout=0.05)
        self.fails(False, "nothing was added", lambda: queue.add({"n": 1}))
        self.fails(False, "nothing was added", lambda: Queue(down, "s", timeout=3600).add_json(1, timeout=0.05))
        self.fails(False, "nothing was done", lambda: queue.cancel("1-1"))
        self.fails(False, "nothing was done", lambda: queue.status("1-1", "g"))
        self.fails(False, "nothing was done", lambda: queue.schedule("a", {"n": 1}, every=1))
        self.fails(False, "nothing was done", lambda: queue.unschedule("a"))
        with self.assertRaises(AddManyError) as caught:
            queue.add_many([{"n": 1}] * 2)
        self.assertEqual((caught.exception.ids, caught.exception.may_exist), (["", ""], False))

    def test_a_name_that_does_not_resolve(self) -> None:
        ended = threading.Event()
        self.addCleanup(ended.set)
        queue = self.scripted()
        with mock.patch("socket.getaddrinfo", lambda *_: ended.wait() and []):
            self.fails(False, "nothing was added", lambda: queue.add_json(1, timeout=0.05))

    def test_a_server_that_freezes(self) -> None:
        self.fails(True, "the job may have been added", lambda: self.scripted().add({"n": 1}))
        self.fails(False, "nothing was added", lambda: self.scripted().add({"n": bytes(64 << 20)}))
        with self.assertRaises(AddManyError) as caught:
            self.scripted().add_many([{"n": 1}] * 2)
        self.assertTrue(caught.exception.may_exist)

    def test_refusals(self) -> None:
        full = b"-OOM stream 's' is full"
        for doubt in None, b"-INDOUBT the leader changed":
            queue = self.scripted(doubt, full)
            self.fails(True, "is full; the job may have been added", lambda: queue.add({"n": 1}, timeout=60))  # noqa: B023
        queue = self.scripted(b"-LOADING wait", b"-TRYAGAIN later", b"-ERR max number of clients reached", full)
        self.assertRaisesRegex(redis.ResponseError, "is full$", queue.add, {"n": 1}, timeout=60)
        self.assertEqual(self.scripted(None, b"$3\r\n1-1").add({"n": 1}, timeout=60), "1-1")

    def test_a_closed_connection_causes_no_doubt(self) -> None:
        self.queue.add({"n": 1}, timeout=60)
        self.ask("XCFGSET", "MAXLEN", 1, "OVERFLOW", "REJECT")
        client.execute_command("CLIENT KILL TYPE normal")
        self.assertRaisesRegex(redis.ResponseError, "is full", self.queue.add, {"n": 2}, timeout=60)

    def test_a_slow_iterator_takes_none_of_the_time(self) -> None:
        clock, spent = time.monotonic, [0]

        def slow() -> Iterator[dict[str, int]]:
            spent[0] += 3600
            yield {"n": 1}

        with mock.patch("time.monotonic", lambda: clock() + spent[0]):
            self.assertEqual(len(self.queue.add_many(slow(), timeout=60)), 1)

    def test_asyncio_without_a_free_thread(self) -> None:
        release = threading.Event()

        @contextmanager
        def occupy(addition: Addition) -> Iterator[None]:
            release.wait()
            yield

        async def main() -> None:
            slow = AsyncQueue(client, self.stream, add_middleware=[occupy])
            crowd: Any = asyncio.gather(*map(slow.add_json, range(50)))
            await asyncio.sleep(0)
            try:
                with self.assertRaisesRegex(UnavailableError, "nothing was added"):
                    await AsyncQueue(client, self.stream, timeout=0.05).add_json("late")
            finally:
                release.set()
            await crowd

        asyncio.run(main())
        self.assertEqual(client.xlen(self.stream), 50)
