"""The keys and the limits of a job."""

import asyncio
import logging
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from enum import Enum
from typing import Any
from unittest import mock
from uuid import UUID

from test_jobs import until
from test_streamd import PATIENCE, Case, client

from streamd import Addition, AsyncQueue, Job, Later, Message, Queue, Router
from streamd.testing import FakeClient


def fail(m: Message, n: int) -> None:
    raise KeyError(n)


class Keys(Case):
    def test_a_key_counts_within_its_name(self) -> None:
        kinds: dict[str, Any] = {"idempotency_key": int, "unique": int, "debounce": (int, 3600)}
        for option, key in kinds.items():
            queue = Queue(client, self.stream + option)
            client.xgroup_create(queue.stream, "g", mkstream=True)
            ids = set()
            for name in "bill", "mail":
                job = Job(name, int, **{option: key})
                ids.add(job.add(queue, 7))
                ids.update(job.add_many(queue, [7, 8, 8]))
                ids.update(asyncio.run(job.add_many(AsyncQueue(client, queue.stream), [8, 9])))
            self.assertEqual(sum(map(queue.cancel, ids)), 6, option)

    def test_spelling(self) -> None:
        fake = FakeClient()
        region: Any = Enum("region", {"EU": "eu"}, type=str)
        keys: list[Any] = [7, 0, "a:b", region.EU, UUID(int=1)]
        Job("grüße", int, unique=lambda n: keys[n]).add_many(Queue(fake, "s"), range(len(keys)), delay=5)
        wanted = [(f"job:7:grüße:{key}", 5) for key in (7, 0, "a:b", "eu", UUID(int=1))]
        self.assertEqual([(job.unique, job.delay.seconds) for job in fake.added()], wanted)
        id = Job("bill", int, idempotency_key=int).add(self.queue, 7)
        self.assertEqual(self.queue.add({"n": 1}, idempotency_key="job:4:bill:7"), id)

    def test_the_call_wins(self) -> None:
        fake = FakeClient()
        Job("a", int, debounce=(int, 10)).add(Queue(fake, "s"), 7, unique="u")
        Job("a", int, unique=int).add(Queue(fake, "s"), 7, debounce=("d", 5))
        self.assertEqual([(job.unique, job.delay.seconds) for job in fake.added()], [("u", 0), ("d", 5)])
        id = self.queue.add({"n": 1}, idempotency_key="k")
        self.assertEqual(Job("a", int, idempotency_key=int).add(self.queue, 7, idempotency_key="k"), id)

    def test_many_pass_middleware_once(self) -> None:
        seen = []

        @contextmanager
        def watch(addition: Addition) -> Iterator[None]:
            yield
            seen.append(addition.ids)

        job = Job("a", int, idempotency_key=lambda n: n % 150)
        ids = job.add_many(Queue(client, self.stream, add_middleware=[watch]), range(300))
        self.assertEqual((seen, ids[:150], client.xlen(self.stream)), ([ids], ids[150:], 150))

    def test_a_bad_key_adds_nothing(self) -> None:
        keys: list[Any] = ["good", "", None, True, 1.0, b"a", (1, 2)]
        job = Job("a", int, unique=lambda n: keys[n])
        for n in range(1, len(keys)):
            self.assertRaisesRegex(ValueError, 'unique of the job "a" must return', job.add, self.queue, n)
            self.assertRaisesRegex(ValueError, "must return", job.add_many, self.queue, [0] * 101 + [n])
        self.assertFalse(client.exists(self.stream))

    def test_bad_definitions(self) -> None:
        cases: dict[str, dict[str, Any]] = {
            "unique of a job takes a plain function": {"unique": "doc-7"},
            "idempotency_key of a job takes a plain function": {"idempotency_key": asyncio.sleep},
            "a function and a delay": {"debounce": int},
            "debounce must be above 0": {"debounce": (int, 0)},
            "either unique or debounce": {"unique": int, "debounce": (int, 1)},
            "attempts takes": {"attempts": 0},
            "backoff takes": {"backoff": []},
            "timeout must be above 0": {"timeout": 0},
        }
        for text, options in cases.items():
            self.assertRaisesRegex((TypeError, ValueError), text, Job, "a", int, **options)


class Limits(Case):
    def deliveries(self) -> list[str]:
        return [fields["dlq-deliveries"] for _, fields in client.xrange(f"{{{self.stream}}}:dead")]

    def test_attempts_and_a_short_backoff(self) -> None:
        seen = []

        def handle(m: Message, n: int) -> None:
            seen.append((m.attempt, m.outcome(KeyError())))
            raise Later(0) if len(seen) == 2 else KeyError()

        job = Job("a", int, attempts=2, backoff=[0])
        job.add(self.queue, 1)
        router = Router(job.handle(handle))
        with self.assertLogs("streamd", logging.ERROR) as logs:
            self.drain(lambda m: router(m), backoff=[3600])
        self.assertEqual((seen, self.deliveries()), ([(1, "failed"), (2, "dead"), (2, "dead")], ["2"]))
        self.assertIn("message is dead", logs.output[0])

    def test_a_long_backoff(self) -> None:
        job = Job("a", int, backoff=[0, timedelta(hours=2)])
        id = job.add(self.queue, 1)
        now = datetime.now(UTC)
        worker = self.queue.start("g", Router(job.handle(fail)), backoff=[0])
        until(lambda: (self.queue.status(id, "g").due or now) > now + timedelta(hours=1))
        worker.stop()
        worker.wait(PATIENCE)
        self.assertEqual(self.queue.status(id, "g").attempts, 2)

    def test_the_group_is_the_ceiling(self) -> None:
        job = Job("a", int, attempts=5)
        job.add_many(self.queue, [1, 2])
        with self.assertLogs("streamd") as logs:
            self.drain(Router(job.handle(fail)), attempts=2, backoff=[0], concurrency=2)
        (warning,) = [line for line in logs.output if "wants more attempts" in line]
        self.assertIn(f'job=a attempts=5 limit=2 fix="XGROUP CFGSET {self.stream} g MAXDELIVER 5"', warning)
        self.assertEqual(self.deliveries(), ["2", "2"])

    def test_a_shorter_timeout(self) -> None:
        async def sleep(m: Message, seconds: float) -> None:
            await asyncio.sleep(seconds)

        quick = Job("quick", float, timeout=0.05, attempts=1)
        quick.add(self.queue, 3600)
        self.drain(Router(quick.handle(sleep)), timeout=3600)
        self.assertEqual(self.errors(), ["TimeoutError: the handler exceeded its timeout"])

    def test_a_longer_timeout(self) -> None:
        cancelled = []

        def handle(m: Message, n: int) -> None:
            if m.cancelled.is_set():  # the worker's timeout came before the router
                raise Later(0)
            cancelled.append(m.cancelled.wait(0.4))

        slow = Job("slow", int, timeout=3600)
        slow.add(self.queue, 1)
        self.drain(Router(slow.handle(handle)), timeout=0.2)
        self.assertEqual(cancelled, [False])

    def test_a_stuck_handler(self) -> None:
        release = threading.Event()
        self.addCleanup(release.set)
        job = Job("a", int, timeout=0.01, attempts=1)
        job.add(self.queue, 1)
        with mock.patch("streamd._worker._GRACE", 0), mock.patch("streamd._group.Group.visibility_ms", lambda _: 0):
            worker = self.queue.start("g", Router(job.handle(lambda m, n: release.wait())), until_empty=True)
            until(self.errors)
        worker.wait(PATIENCE)
        self.assertEqual((self.errors(), self.deliveries()), (["the handler ignores its timeout"], ["1"]))

    def test_the_fake(self) -> None:
        fake = FakeClient()
        queue = Queue(fake, "s")
        job = Job("a", int, attempts=2)
        id = job.add(queue, 1)
        for attempt, state in enumerate(["retrying", "dead", "dead"], 1):
            self.assertRaises(KeyError, fake.run, Router(job.handle(fail)), *fake.added(), attempt=attempt)
            self.assertEqual(queue.status(id, "g").state, state)
