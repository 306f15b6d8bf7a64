"""The calls of a queue, and the worker."""

import asyncio
import logging
import multiprocessing
import os
import signal
import subprocess
import sys
import threading
import time
import unittest
from collections.abc import AsyncIterator, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any, Literal
from unittest import mock

import redis
import redis.asyncio

from streamd import (
    AddManyError,
    AsyncQueue,
    Handler,
    Later,
    Message,
    Permanent,
    Queue,
    Worker,
    WorkerError,
    json_fields,
)

SOCKET = os.environ["TEST_SOCKET"]
PATIENCE = 60
client: Any = redis.Redis(unix_socket_path=SOCKET, decode_responses=True)
logging.getLogger("streamd").addHandler(logging.NullHandler())


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.stream = self.id()
        self.queue = Queue(client, self.stream)

    def drain(self, handler: Handler, **options: Any) -> None:
        self.queue.start("g", handler, until_empty=True, **options).wait(PATIENCE)

    def attempts(self) -> list[int]:
        """Drains the queue, and returns the attempt of each message."""
        seen: list[int] = []
        self.drain(lambda m: seen.append(m.attempt))
        return seen

    def errors(self) -> list[str]:
        return [fields["dlq-error"].split("\n")[0] for _, fields in client.xrange(f"{{{self.stream}}}:dead")]

    def ask(self, command: str, *args: Any) -> Any:
        return client.execute_command(*command.split(), self.stream, *args)


class Producing(Case):
    def test_password_in_address(self) -> None:
        addresses: list[dict[str, Any]] = [
            {"host": "127.0.0.1:0,password=hush"},
            {"host": "redis://ann:hush@127.0.0.1"},
            {"host": "127.0.0.1", "port": "0,password=hush"},
        ]
        for address in addresses:
            with self.assertRaisesRegex(ValueError, "has a password") as raised:
                Queue(redis.Redis(**address), "s")
            self.assertNotIn("hush", str(raised.exception))

    def test_options(self) -> None:
        self.drain(print)
        add = self.queue.add
        self.assertEqual(add({"n": 1}, unique="a"), add({"n": 2}, unique="a"))
        self.assertEqual(add({"n": 3}, idempotency_key="k"), add({"n": 4}, idempotency_key="k"))
        add({"n": 5}, debounce=("b", 3600))
        last = add({"n": 6}, debounce=("b", timedelta(hours=1)))
        self.assertEqual([row[0] for row in self.ask("XDELAYED")], [last])
        times = {row[1]: row[0] for row in self.ask("XTRACE", add({"n": 7}, ttl=3600.5))}
        self.assertEqual(times["expires"] - times["added"], 3_600_500)
        self.assertEqual([fields["n"] for _, fields in client.xrange(self.stream)], ["1", "3", "7"])

    def test_lost_replies(self) -> None:
        self.queue = Queue(redis.from_url("redis://" + os.environ["TEST_DOUBTFUL"]), self.stream)
        ids = self.queue.add_many({"n": n} for n in range(250))
        self.assertEqual(client.xrange(self.stream), [(id, {"n": str(n)}) for n, id in enumerate(ids)])
        self.ask("XGROUP CREATE", "g", 0, "VISIBILITY", "1s", "BACKOFF", 0)
        self.drain(lambda m: m.set_result("results", m.fields), concurrency=20)
        self.assertEqual(client.xlen("results"), 250)

    def test_add_many_to_a_full_stream(self) -> None:
        self.queue.add({"n": 0})
        self.ask("XCFGSET", "MAXLEN", 3, "OVERFLOW", "REJECT")
        with self.assertRaisesRegex(AddManyError, "2 of 150 .* is full") as caught:
            self.queue.add_many([{"n": 1}] * 150)
        self.assertEqual([bool(id) for id in caught.exception.ids], [True] * 2 + [False] * 148)

    def test_cancel(self) -> None:
        self.assertFalse(self.queue.cancel("1-1"))
        self.assertTrue(self.queue.cancel(self.queue.add({"n": 1}, delay=3600)))
        first, second = self.queue.add_many([{"n": 2}, {"n": 3}])
        seen: list[bool] = []
        self.drain(lambda m: seen.extend(map(self.queue.cancel, [first, second])))
        self.assertEqual([*seen, self.queue.cancel(first)], [False, True, False])

    def test_schedules(self) -> None:
        self.assertFalse(self.queue.unschedule("a"))
        daily = self.queue.schedule("a", {"n": 1}, cron="0 9 * * *", tz="Asia/Tokyo", no_overlap=True)
        self.assertEqual((daily.hour, daily.tzinfo), (0, UTC))
        self.assertIn("OVERLAP no", " ".join(map(str, self.ask("XSCHEDULE GET", "a"))))
        self.assertEqual(self.queue.schedule("a", {"n": 1}, every=3600).timestamp() % 3600, 0)
        self.assertEqual([self.queue.unschedule("a"), self.queue.unschedule("a")], [True, False])

    def test_bad_input(self) -> None:
        q: Any = self.queue
        calls: dict[str, Callable[[], object]] = {
            "at least one field": lambda: q.add({}),
            "not list: use add_json": lambda: q.add_many([{"a": 1}, {"a": [1]}]),
            "delay takes seconds": lambda: q.add({"a": 1}, delay="1m"),
            "ttl must be 0 or more": lambda: q.add({"a": 1}, ttl=-1),
            "unique takes a str": lambda: q.add({"a": 1}, unique=""),
            "neither unique nor delay": lambda: q.add({"a": 1}, debounce=("a", 1), delay=1),
            "'dealy'": lambda: q.add({"a": 1}, dealy=1),
            "not JSON compliant": lambda: q.add_json(float("nan")),
            "either every": lambda: q.schedule("a", {"a": 1}, every=1, tz="UTC"),
            "no option slots": lambda: q.work("g", print, slots=1),
            "concurrency takes": lambda: q.work("g", print, concurrency=0),
            "keep takes": lambda: q.work("g", print, keep="1d"),
            "backoff takes a list": lambda: q.work("g", print, backoff=5),
            "a list of other streams": lambda: q.work("g", print, lower_priority="low"),
            "a client of redis-py": lambda: Queue(q.stream, "s"),
        }
        for text, call in calls.items():
            self.assertRaisesRegex((TypeError, ValueError), text, call)
        self.assertFalse(client.exists(self.stream))

    def test_tls_and_database(self) -> None:
        url = f"rediss://localhost:{os.environ['TEST_TLS_PORT']}/3"
        for from_url in redis.from_url, redis.asyncio.from_url:
            Queue(from_url(url, ssl_ca_certs=os.environ["TEST_CA"]), self.stream).add({"n": 1})
            self.queue = Queue(from_url(url), self.stream)
            self.assertRaisesRegex(WorkerError, "certificate", self.drain, print)
        self.assertEqual(redis.Redis(unix_socket_path=SOCKET, db=3).xlen(self.stream), 2)


@dataclass
class Item:
    price: float
    unit: Literal["kg", "m"] = "kg"


@dataclass
class Order:
    items: list[Item]
    counts: dict[str, int] | None = None


class Payloads(unittest.TestCase):
    def read(self, data: str, kind: type[object] = Order) -> object:
        return Message("s", "1-0", {"data": data}).json(kind)

    def test_good(self) -> None:
        order = Order([Item(1.5, "m")], {"a": 1})
        self.assertEqual(self.read(json_fields(order)["data"].decode()), order)
        self.assertEqual(self.read('{"items":[{"price":2,"new":1}],"counts":null}'), Order([Item(2.0)]))
        self.assertEqual(self.read('{"items":null}'), Order([]))

    def test_bad(self) -> None:
        for data, text in {
            "{": "not the expected JSON",
            "[]": r"data is \[\], not Order",
            "{}": "data.items is missing",
            '{"items":[{"price":true}]}': r"data.items\[0\].price is True, not float",
            '{"items":[{"price":1,"unit":"l"}]}': "unit is 'l'",
            '{"items":[],"counts":{"a":"1"}}': "data.counts is",
        }.items():
            self.assertRaisesRegex(Permanent, text, self.read, data)
        self.assertRaisesRegex(Permanent, "data is missing", Message("s", "1-0", {}).json)
        self.assertRaises(TypeError, self.read, '"2030-01-01"', datetime)


def add_in_child(m: Message) -> None:
    Queue(client, "children").add(m.fields)


class Working(Case):
    def test_coroutines_are_awaited(self) -> None:
        ran = []

        async def handle(m: Message) -> None:
            await asyncio.sleep(0)
            ran.append(m.id)

        async def forgets_await(m: Message) -> object:
            return handle(m)

        pool = self.enterContext(ThreadPoolExecutor())
        for handler in handle, forgets_await, lambda m: handle(m), lambda m: pool.submit(handle, m):
            ran.clear()
            ids = self.queue.add_many([{"n": 1}] * 100)
            self.drain(handler, concurrency=8)
            self.assertCountEqual(ran, ids)

    def test_generators_are_refused(self) -> None:
        def plain(m: Message) -> Iterator[None]:
            yield

        async def asynchronous(m: Message) -> AsyncIterator[None]:
            yield

        self.queue.add({"n": 1})
        self.assertRaisesRegex(TypeError, "generator", self.drain, plain)
        self.assertRaisesRegex(TypeError, "generator", self.drain, asynchronous)
        self.assertRaisesRegex(WorkerError, "generator", self.drain, lambda m: plain(m))
        self.assertEqual(self.attempts(), [1])

    def test_odd_failures(self) -> None:
        async def handle(m: Message) -> None:
            if m.fields["n"] == "0":
                await asyncio.sleep(3600)
            raise {"1": SystemExit(3), "2": asyncio.CancelledError(), "3": Later(1e12)}[m.fields["n"]]

        self.queue.add({"n": 0})
        self.drain(handle, attempts=1, timeout=0.05)
        self.queue.add_many({"n": n} for n in (1, 2, 3))
        self.drain(handle)
        self.assertRegex("|".join(self.errors()), r"exceeded its timeout\|SystemExit: 3\|CancelledError: \|.*DELAY")

    def test_errors_that_stop_a_worker(self) -> None:
        self.queue.add({"n": 1})
        client.set("text", 1)
        self.assertRaisesRegex(WorkerError, "WRONGTYPE", self.drain, lambda m: m.set_result("text", m.fields))
        self.assertEqual(self.attempts(), [1])
        self.queue.add({"n": 2})
        self.assertRaisesRegex(WorkerError, "deleted", self.drain, lambda m: client.delete(self.stream))
        self.ask("XGROUP CREATE", "g", 0, "MKSTREAM", "VISIBILITY", 0)
        self.assertRaisesRegex(WorkerError, "VISIBILITY 0", self.drain, print)
        self.queue = Queue(redis.Redis(unix_socket_path=os.environ["TEST_REDIS"]), "s")
        self.assertRaisesRegex(WorkerError, "need streamd", self.drain, print)

    def test_keep(self) -> None:
        for keep, shown in (timedelta(days=1), "1d"), ("forever", "forever"):
            self.drain(print, keep=keep)
            self.assertIn(f"KEEP {shown}", " ".join(map(str, self.ask("XCFGGET"))))

    def test_batches(self) -> None:
        async def handle(m: Message) -> None:
            pass

        self.queue.add_many([{"n": 1}] * 2000)
        client.config_resetstat()
        self.drain(handle, concurrency=50)
        self.assertLess(client.info("commandstats")["cmdstat_xdelivery"]["calls"], 1000)

    def test_stop_without_a_server(self) -> None:
        worker = Queue(redis.Redis(unix_socket_path=SOCKET + "-none"), "s").start("g", print)
        self.assertRaises(TimeoutError, worker.wait, 0.05)
        worker.stop()
        worker.wait(PATIENCE)

    def test_outside_the_main_thread(self) -> None:
        id = self.queue.add({"n": 1})
        seen: list[Message] = []
        with ThreadPoolExecutor() as pool:
            pool.submit(self.queue.work, "g", seen.append, until_empty=True).result(PATIENCE)
        self.assertEqual(seen, [Message(self.stream, id, {"n": "1"})])

    def test_multiprocessing(self) -> None:
        fork = multiprocessing.get_context("fork")
        exits = []

        def handle(m: Message) -> None:
            with fork.Pool(1) as pool:
                pool.apply(add_in_child, [m])
            child = fork.Process(target=time.sleep, args=[PATIENCE])
            child.start()
            child.terminate()
            child.join()
            exits.append(child.exitcode)

        self.queue.add_many([{"n": 1}] * 3)
        self.queue.work("g", handle, until_empty=True, attempts=1)
        self.assertEqual(exits, [-signal.SIGTERM] * 3)
        self.assertEqual(client.xlen("children"), 3)

    def test_own_signal_handler(self) -> None:
        def own(*_: object) -> None:
            sys.exit(7)

        self.addCleanup(signal.signal, signal.SIGTERM, signal.signal(signal.SIGTERM, own))
        self.queue.add({"n": 1})
        with self.assertRaises(SystemExit):
            self.queue.work("g", lambda m: subprocess.run("kill $PPID", shell=True))
        self.assertIs(signal.getsignal(signal.SIGTERM), own)
        self.assertEqual(client.xpending(self.stream, "g")["pending"], 0)

    def test_own_signal_handler_during_the_start(self) -> None:
        workers: list[Worker] = []

        class Interrupted(Queue):
            def start(self, *args: Any, **options: Any) -> Worker:
                workers.append(super().start(*args, **options))
                signal.raise_signal(signal.SIGTERM)
                return workers[0]

        self.addCleanup(signal.signal, signal.SIGTERM, signal.signal(signal.SIGTERM, lambda *_: sys.exit(7)))
        with self.assertRaises(SystemExit):
            Interrupted(client, self.stream).work("g", print)
        workers[0].wait(0)

    def test_asyncio(self) -> None:
        async def main() -> None:
            queue = AsyncQueue(redis.asyncio.Redis(unix_socket_path=SOCKET), self.stream)
            await asyncio.gather(*map(queue.add_json, range(200)))
            started: asyncio.Queue[threading.Thread] = asyncio.Queue()

            async def handle(m: Message) -> None:
                started.put_nowait(threading.current_thread())
                await asyncio.sleep(3600)

            task = asyncio.create_task(queue.work("g", handle, stop_timeout=0))
            self.assertIs(await started.get(), threading.main_thread())
            task.cancel()
            with self.assertRaises(asyncio.CancelledError):
                await task

        asyncio.run(asyncio.wait_for(main(), PATIENCE))
        self.assertEqual(self.attempts(), [1] * 200)


class LongRuns(Case):
    def test_logged_once_without_a_timeout(self) -> None:
        def warnings() -> int:
            return sum("has no time limit" in line for line in logs.output)

        def hang(_: Message) -> None:
            end = time.monotonic() + PATIENCE
            while not warnings() and time.monotonic() < end:
                time.sleep(0.01)
            time.sleep(0.2)

        with self.assertLogs("streamd") as logs, mock.patch("streamd._worker._LONG_RUN", 0):
            for timeout in 0, 3600:
                self.queue.add({"n": 1})
                self.drain(hang, timeout=timeout)
                self.assertEqual(warnings(), 1)


class Causes(Case):
    def test_chained_exception(self) -> None:
        def handle(m: Message) -> None:
            try:
                m.fields["amount"]
            except KeyError as error:
                raise ValueError("no amount") from error

        self.queue.add({"n": 1})
        self.drain(handle, attempts=1)
        tally = client.execute_command("XSEARCH", f"{{{self.stream}}}:dead", "+", "BYCAUSE", "WITHERRORS", "TALLY")
        self.assertIn("ValueError: no amount", str(tally))
