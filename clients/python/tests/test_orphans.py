"""The reply to a read is lost."""

import threading
from collections.abc import Callable
from typing import Any
from unittest import mock

import redis
from test_jobs import until
from test_streamd import PATIENCE, SOCKET, Case, client

from streamd import Later, Message, Queue
from streamd._link import Link


class LostReply(Case):
    def setUp(self) -> None:
        super().setUp()
        self.ask("XGROUP CREATE", "g", 0, "MKSTREAM", "RETRY", "yes", "VISIBILITY", "1h", "MAXDELIVER", 1)

    def lose_reply(self, meanwhile: Callable[[], object] = lambda: None, text: str = "") -> None:
        """Loses the first reply that has messages with this text."""
        real = Link.send
        lost = threading.Event()

        def send(link: Link, commands: list[Any], *args: Any) -> list[Any]:
            replies = real(link, commands, *args)
            if commands[0][0] != "XREADGROUP" or not replies[0] or text not in str(replies) or lost.is_set():
                return replies
            lost.set()
            meanwhile()
            return [redis.ConnectionError("the reply is lost")]

        self.enterContext(mock.patch.object(Link, "send", send))

    def test_the_attempt_does_not_count(self) -> None:
        seen = []

        async def handle(m: Message) -> None:
            seen.append(m.attempt)

        self.queue.add_many([{"n": 1}] * 1001)  # more than a page
        self.lose_reply()
        with self.assertLogs("streamd") as logs:
            self.drain(handle, concurrency=1001)
        self.assertEqual(seen, [1] * 1001)
        self.assertRegex("\n".join(logs.output), "gave back messages whose reply was lost .* count=1001")

    def test_running_and_waiting_jobs_stay(self) -> None:
        seen = []
        release = threading.Event()

        def handle(m: Message) -> None:
            seen.append(m.fields["n"])
            if m.fields["n"] == "waits":
                raise Later(3600)
            release.wait()

        waits, _ = self.queue.add_many([{"n": "waits"}, {"n": "runs"}])
        self.lose_reply(text="lost")
        worker = self.queue.start("g", handle, concurrency=4)
        until(lambda: len(seen) == 2 and self.queue.status(waits, "g").state == "retrying")
        self.queue.add({"n": "lost"})
        until(lambda: "lost" in seen)
        release.set()
        worker.stop()
        worker.wait(PATIENCE)
        self.assertCountEqual(seen, ["waits", "runs", "lost"])

    def test_a_broken_read_takes_messages_later(self) -> None:
        real = Link.send
        reads: list[Any] = []

        def send(link: Link, commands: list[Any], *args: Any) -> list[Any]:
            if commands[0][0] == "XREADGROUP" and not reads:
                reads.append(commands)
                return [redis.ConnectionError("the read is broken")]
            replies = real(link, commands, *args)
            if commands[0][0] == "XPENDING" and len(reads) == 1:
                reads.append(real(link, reads[0]))
            return replies

        self.queue.add({"n": 1})
        with mock.patch.object(Link, "send", send):
            self.assertEqual((self.attempts(), len(reads)), ([1], 2))

    def test_at_a_stop(self) -> None:
        self.lose_reply(lambda: worker.stop())
        worker = self.queue.start("g", print)
        self.queue.add({"n": 1})
        worker.wait(PATIENCE)
        self.assertEqual(self.attempts(), [1])

    def test_without_permission(self) -> None:
        client.execute_command("ACL", "SETUSER", "orphans", "on", ">test", "~*", "+@all", "-xpending")
        self.addCleanup(client.execute_command, "ACL", "DELUSER", "orphans")
        queue = Queue(redis.Redis(unix_socket_path=SOCKET, username="orphans", password="test"), self.stream)
        queue.add_many([{"n": 1}] * 2)
        self.lose_reply()
        seen: list[Message] = []
        with self.assertLogs("streamd") as logs:
            worker = queue.start("g", seen.append)
            until(lambda: seen)
            worker.stop()
            worker.wait(PATIENCE)
        self.assertIn("cannot look for messages whose reply was lost", "\n".join(logs.output))
