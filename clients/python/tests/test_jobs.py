"""Named jobs, middleware, errors, states and health."""

import asyncio
import contextvars
import logging
import pickle
import threading
import time
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager, suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any
from unittest import mock

import redis
from test_streamd import PATIENCE, SOCKET, Case, client

from streamd import (
    Addition,
    AsyncQueue,
    Handler,
    Health,
    Job,
    Later,
    Message,
    Permanent,
    Probe,
    Queue,
    Router,
    Status,
    WorkerError,
)


@dataclass
class Order:
    cents: int


bill = Job("bill", Order)
mail = Job("mail", str)
tenant = contextvars.ContextVar("tenant", default="none")


def until(holds: Callable[[], object]) -> None:
    deadline = time.monotonic() + PATIENCE
    while not holds():
        assert time.monotonic() < deadline
        time.sleep(0.01)


def in_all_forms(handle: Handler) -> Iterator[Handler]:
    """Yields a handler as a function, as a coroutine, and as a coroutine behind a function."""

    async def coroutine(m: Message) -> None:
        handle(m)

    yield from (handle, coroutine, lambda m: coroutine(m))


class Names(Case):
    def test_one_worker_serves_many_names(self) -> None:
        seen = []

        async def send(m: Message, to: str) -> None:
            seen.append((m.name, to, threading.current_thread().name))

        bill.add(self.queue, Order(1))
        bill.add_many(self.queue, [Order(2)])
        mail.add(self.queue, "ann")
        self.ask("XADD", "*", "job", "bill", "data", '{"cents":3}')
        self.drain(Router(bill.handle(lambda m, order: seen.append((m.name, str(order), ""))), mail.handle(send)))
        self.assertEqual([text for _, text, _ in seen], ["Order(cents=1)", "Order(cents=2)", "ann", "Order(cents=3)"])
        self.assertEqual(seen[2], ("mail", "ann", "streamd-loop"))

    def test_all_calls_encode_alike(self) -> None:
        async def add() -> None:
            queue = AsyncQueue(client, self.stream)
            await bill.add(queue, Order(1))
            await bill.add_many(queue, [Order(1)])
            await bill.schedule(queue, "daily", Order(1), every=86_400)

        asyncio.run(add())
        self.ask("XSCHEDULE RUN", "daily")
        for _, fields in client.xrange(self.stream):
            self.assertEqual((fields["job"], fields["data"]), ("bill", '{"cents":1}'))
        self.assertEqual(client.xlen(self.stream), 3)

    def test_unknown_names_are_retried(self) -> None:
        mail.add(self.queue, "ann")
        self.queue.add_json(1)
        self.queue.add({"job": "bill", "data": "{}"})
        self.drain(Router(bill.handle(print)), attempts=2, backoff=[0])
        letters = {
            f["dlq-error"].split("\n")[0]: f["dlq-deliveries"] for _, f in client.xrange(f"{{{self.stream}}}:dead")
        }
        self.assertEqual(
            letters,
            {
                'LookupError: no handler for the job "mail"': "2",
                "LookupError: the message has no field job": "2",
                "Permanent: the field data is not the expected JSON: data.cents is missing": "1",
            },
        )

    def test_slips(self) -> None:
        def bare(m: Message) -> Iterator[None]:
            yield

        job: Any = bill
        q: Any = self.queue
        calls: dict[str, Callable[[], object]] = {
            "name takes a str": lambda: Job("", Order),
            "one or more routes": lambda: Router(job),
            "two handlers": lambda: Router(bill.handle(print), bill.handle(print)),
            "needs a router": lambda: q.work("g", bill.handle(print)),
            r"must take \(m, payload\)": lambda: job.handle(lambda order: None),
            "must be a Queue": lambda: job.add(client, Order(1)),
            "lacks @contextmanager": lambda: q.work("g", print, middleware=[bare]),
            "takes a list": lambda: q.work("g", print, middleware=print),
            "takes a Probe": lambda: q.work("g", print, probe=Probe),
            "timeout must be above 0": lambda: q.add({"a": 1}, timeout=0),
        }
        for text, call in calls.items():
            self.assertRaisesRegex((TypeError, ValueError), text, call)
        self.assertFalse(client.exists(self.stream))


class Middleware(Case):
    def test_around_adding(self) -> None:
        seen = []

        @contextmanager
        def attach(addition: Addition) -> Iterator[None]:
            for fields in addition.messages:
                fields["tenant"] = tenant.get()
            yield
            seen.extend(addition.ids)

        async def add() -> list[str]:
            tenant.set("acme")
            queue = AsyncQueue(client, self.stream, add_middleware=[attach])
            return [await queue.add(fields), *await bill.add_many(queue, [Order(1), Order(2)])]

        fields = {"n": 1}
        self.assertEqual(asyncio.run(add()), seen)
        self.assertEqual([entry["tenant"] for _, entry in client.xrange(self.stream)], ["acme"] * 3)
        self.assertEqual(fields, {"n": 1})

    def test_a_failed_add_stays_failed(self) -> None:
        client.set(self.stream, 1)
        queue = Queue(client, self.stream, add_middleware=[lambda _: suppress(Exception)])
        self.assertRaisesRegex(redis.ResponseError, "WRONGTYPE", queue.add, {"n": 1})

    def test_outcomes(self) -> None:
        seen: list[object] = []

        @contextmanager
        def watch(m: Message) -> Iterator[None]:
            tenant.set("acme")
            try:
                yield
            except Exception as error:
                seen.append((m.outcome(error), m.last_attempt))
                raise
            seen.append((m.outcome(), m.last_attempt))

        def handle(m: Message) -> None:
            assert tenant.get() == "acme"
            if error := errors.pop(0):
                raise error

        for handler in in_all_forms(handle):
            errors: list[Exception | None] = [Later(0), ValueError(), ValueError(), Permanent(), None]
            seen.clear()
            for _ in range(3):
                self.queue.add({"n": 1})
                self.drain(handler, middleware=[watch], attempts=2, backoff=[0])
            wanted = [("postponed", False), ("failed", False), ("dead", True), ("dead", False), ("done", False)]
            self.assertEqual(seen, wanted)
        self.assertEqual(len(self.errors()), 6)

    def test_order_and_replaced_errors(self) -> None:
        @contextmanager
        def no_retries(m: Message) -> Iterator[None]:
            try:
                yield
            except ZeroDivisionError as error:
                raise Permanent("give up") from error

        for handler in in_all_forms(lambda m: 1 / 0):
            self.queue.add({"n": 1})
            self.drain(handler, middleware=[no_retries, lambda m: suppress(ZeroDivisionError)])
            self.queue.add({"n": 1})
            self.drain(handler, middleware=[lambda m: suppress(ZeroDivisionError), no_retries])
        self.assertEqual(self.errors(), ["Permanent: give up"] * 3)

    def test_a_timeout_and_a_stop(self) -> None:
        seen = []

        @asynccontextmanager
        async def watch(m: Message) -> AsyncIterator[None]:
            try:
                seen.append("began")
                yield
            except BaseException as error:
                await asyncio.sleep(0)
                seen.append(f"{m.outcome(error)} {type(error).__name__}")
                raise

        async def hang(m: Message) -> None:
            await asyncio.sleep(3600)

        self.queue.add({"n": 1})
        self.drain(hang, middleware=[watch], timeout=0.2, attempts=1)
        self.queue.add({"n": 2})
        worker = self.queue.start("g", hang, middleware=[watch], stop_timeout=0)
        until(lambda: len(seen) == 3)
        worker.stop()
        worker.wait(PATIENCE)
        self.assertEqual(seen, ["began", "dead TimeoutError", "began", "postponed CancelledError"])
        self.assertRaisesRegex(WorkerError, "needs a handler with async def", self.drain, print, middleware=[watch])
        self.assertRaisesRegex(WorkerError, "no context manager", self.drain, hang, middleware=[lambda m: None])
        self.assertEqual(self.attempts(), [1])

    def test_each_job_gets_a_copy_of_the_context(self) -> None:
        seen = []

        def handle(m: Message) -> None:
            seen.append(tenant.get())
            tenant.set("of a job")

        self.addCleanup(tenant.reset, tenant.set("of the caller"))  # threads must not share its objects
        for handler in in_all_forms(handle):
            self.queue.add_many([{"n": 1}] * 3)
            self.drain(handler)
        self.assertEqual(seen, ["none"] * 9)

    def test_a_copy_knows_its_last_attempt(self) -> None:
        self.assertTrue(pickle.loads(pickle.dumps(Message("s", "1-0", {}, last_attempt=True))).last_attempt)


class Errors(Case):
    def test_a_death_is_an_error_record(self) -> None:
        bill.add(self.queue, Order(0))
        with self.assertLogs("streamd", logging.WARNING) as logs:
            self.drain(Router(bill.handle(lambda m, order: 1 / order.cents)), attempts=3, backoff=[0], keep=60)
        self.assertEqual([record.levelname for record in logs.records], ["WARNING"] * 3 + ["ERROR"])
        self.assertRegex(logs.output[-1], "(?s)message is dead .* attempt=3 job=bill .*Traceback.*ZeroDivisionError")

    def test_causes(self) -> None:
        def handle(m: Message) -> None:
            try:
                raise KeyError("no card")
            except KeyError as error:
                raise RuntimeError("x" * 5000) from error

        self.queue.add({"n": 1})
        self.drain(handle, attempts=1)
        ((_, letter),) = client.xrange(f"{{{self.stream}}}:dead")
        self.assertRegex(letter["dlq-error"], "^RuntimeError: x+\ncaused by KeyError: 'no card'\n  File")

    def test_groups(self) -> None:
        seen = []
        groups: list[list[Exception]] = [
            [Later(0), Later(0.001)],
            [Later(0), KeyError("a")],
            [KeyError("b"), Permanent("no card")],
        ]

        async def fail(error: Exception) -> None:
            raise ExceptionGroup("nested", [error])

        async def handle(m: Message) -> None:
            seen.append(m.attempt)
            async with asyncio.TaskGroup() as tasks:
                for error in groups.pop(0):
                    tasks.create_task(fail(error))

        self.queue.add({"n": 1})
        self.drain(handle, backoff=[0])
        self.assertEqual((seen, self.errors()), ([1, 1, 2], ["Permanent: no card"]))


class Cancellation(Case):
    def test_the_event_can_be_patched(self) -> None:
        seen = []

        def handle(m: Message) -> None:
            with mock.patch.object(m, "cancelled"):
                pass
            event = vars(m)["cancelled"]
            seen.append((isinstance(event, threading.Event), event.wait(0)))
            event.set()
            seen.append((m.cancelled.is_set(), m.cancelled.wait()))

        self.queue.add_many([{"n": 1}, {"n": 2}])
        self.queue.work("g", handle, concurrency=1, until_empty=True, keep=60)
        self.assertEqual(seen, [(True, False), (True, True)] * 2)


class States(Case):
    def state(self, id: str) -> str:
        return self.queue.status(id, "g").state

    def test_life(self) -> None:
        for trace in "0", "1h":
            with self.subTest(trace):
                self.stream += trace
                self.queue = Queue(client, self.stream)
                self.assertEqual(self.queue.status("1-1", "g"), Status("unknown"))
                skipped = self.queue.add({"n": "old"})
                self.ask("XCFGSET", "TRACE", trace)
                self.ask("XGROUP CREATE", "g", "$", "RETRY", "yes")
                self.life()
                self.assertEqual([self.state(id) for id in (skipped, "1-1", "no id")], ["skipped"] + ["unknown"] * 2)

    def life(self) -> None:
        delayed = self.queue.add({"n": "late"}, delay=3600)
        due = datetime.fromtimestamp(int(delayed.split("-")[0]) / 1000, UTC)
        self.assertEqual(self.queue.status(delayed, "g"), Status("delayed", due=due))
        good, cancelled, bad = self.queue.add_many({"n": n} for n in ("good", "cancelled", "bad"))
        self.assertEqual(self.state(good), "waiting")
        self.assertTrue(self.queue.cancel(cancelled))
        running = []

        def handle(m: Message) -> None:
            running.append(self.queue.status(m.id, "g"))
            if m.fields["n"] != "good":
                raise (Permanent if m.fields["n"] == "bad" else KeyError)("no card")

        self.drain(handle)
        self.assertEqual(running, [Status("running", 1)] * 2)
        self.assertEqual([self.state(id) for id in (good, cancelled, bad)], ["done", "deleted", "dead"])
        self.assertRegex(self.queue.status(bad, "g").error, "^Permanent: no card")
        client.execute_command("XREDRIVE", f"{{{self.stream}}}:dead")
        self.assertIn(self.state(bad), ("waiting", "retrying"))
        self.drain(print)
        self.assertEqual(self.state(bad), "done")

        flaky = self.queue.add({"n": "flaky"})
        worker = self.queue.start("g", handle, backoff=[3600])
        until(lambda: self.state(flaky) == "retrying")
        worker.stop()
        worker.wait(PATIENCE)
        status = self.queue.status(flaky, "g")
        self.assertEqual((status.attempts, status.error.split("\n")[0]), (1, "KeyError: 'no card'"))
        self.assertGreater(status.due or due, due)

    def test_health(self) -> None:
        probe = Probe()
        self.assertEqual(probe.health(), Health(True, False, "starting"))
        worker = Queue(redis.Redis(unix_socket_path=SOCKET + "-none"), "s").start("g", print, probe=probe)
        until(lambda: probe.health() == Health(True, False, "waiting for the server"))
        self.assertRaisesRegex(ValueError, "its own", self.queue.start, "g", print, probe=probe)
        worker.stop()
        worker.wait(PATIENCE)
        self.assertEqual(probe.health(), Health(False, False, "stopped"))

        release = threading.Event()
        self.queue.add({"n": 1})
        worker = self.queue.start("g", lambda m: release.wait(), probe=probe)
        until(lambda: probe.health() == Health(True, True, "", running=1))
        release.set()
        client.delete(self.stream)
        self.assertRaises(WorkerError, worker.wait, PATIENCE)
        self.assertFalse(probe.health().alive)
        self.assertIn("deleted", probe.health().reason)
