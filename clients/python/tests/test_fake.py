"""Unit tests without a server."""

import asyncio
import unittest
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import timedelta
from unittest import mock

from test_jobs import Order, bill, in_all_forms

from streamd import Addition, AsyncQueue, Message, Permanent, Queue, Router, WorkerError
from streamd.testing import Added, FakeClient, Scheduled


@contextmanager
def attach(addition: Addition) -> Iterator[None]:
    for fields in addition.messages:
        fields["tenant"] = "acme"
    yield


class Fake(unittest.TestCase):
    def setUp(self) -> None:
        connect = self.enterContext(mock.patch("socket.getaddrinfo"))
        self.addCleanup(connect.assert_not_called)
        self.fake = FakeClient()
        self.queue = Queue(self.fake, "orders", timeout=2)

    def test_records(self) -> None:
        first = bill.add(Queue(self.fake, "orders", add_middleware=[attach]), Order(1), debounce=("a", 60), ttl=5)
        second, third = bill.add_many(self.queue, [Order(2), Order(3)])
        self.queue.add({"*": "*"})
        Queue(self.fake, "other").add({"n": 1})
        fields = {"job": "bill", "data": '{"cents":1}', "tenant": "acme"}
        self.assertEqual(
            self.fake.added()[0], Added("orders", first, fields, timedelta(minutes=1), timedelta(0, 5), "a")
        )
        self.assertEqual([self.queue.cancel(second), self.queue.cancel(second)], [True, False])
        states = [self.queue.status(id, "g").state for id in (first, second, third, "9-9")]
        self.assertEqual(states, ["delayed", "deleted", "waiting", "unknown"])
        self.assertEqual([job.fields for job in self.fake.added("orders")[1:]], [bill.encode(Order(3)), {"*": "*"}])

        bill.schedule(self.queue, "daily", Order(4), cron="0 9 * * *")
        self.assertEqual(self.fake.schedules("orders"), [Scheduled("orders", "daily", bill.encode(Order(4)))])
        self.assertTrue(self.queue.unschedule("daily"))
        self.assertEqual(self.fake.schedules(), [])

    def test_run(self) -> None:
        def handle(m: Message) -> None:
            if m.last_attempt:
                raise KeyError("no card")
            m.set_result("invoices", {"attempt": m.attempt})

        for handler in in_all_forms(handle):
            id = self.queue.add({"n": 1})
            job = self.fake.added()[-1]
            self.assertRaises(KeyError, self.fake.run, handler, job, last_attempt=True)
            self.assertEqual(self.queue.status(id, "g").state, "dead")
            self.fake.run(handler, job, attempt=2)
            self.assertEqual(self.queue.status(id, "g").state, "done")
        self.assertEqual([job.fields for job in self.fake.added("invoices")], [{"attempt": "2"}] * 3)

    def test_asyncio(self) -> None:
        async def charge(m: Message, order: Order) -> None:
            raise Permanent(order.cents)

        async def main() -> None:
            await bill.add(AsyncQueue(self.fake, "orders"), Order(7))
            (job,) = self.fake.added()
            self.assertRaisesRegex(TypeError, "run_async", self.fake.run, Router(bill.handle(charge)), job)
            with self.assertRaisesRegex(Permanent, "7"):
                await self.fake.run_async(Router(bill.handle(charge)), job)

        asyncio.run(main())

    def test_refusals(self) -> None:
        self.assertRaisesRegex(WorkerError, "call run", self.queue.work, "g", print)
        self.assertRaisesRegex(TypeError, "only queues", self.fake.get, "a")
