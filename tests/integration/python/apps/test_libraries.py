"""The library beside pydantic, fakeredis and Sentry."""

import os
import unittest
from collections import deque
from dataclasses import dataclass
from datetime import UTC, datetime
from decimal import Decimal
from typing import Annotated, Any
from uuid import UUID
from zoneinfo import ZoneInfo

import fakeredis
import redis
import sentry_sdk
from pydantic import BaseModel, ConfigDict, Field, PlainSerializer, SecretStr, TypeAdapter
from sentry_sdk.envelope import Envelope
from sentry_sdk.transport import Transport

import work  # examples/sentry
from streamd import AsyncQueue, Job, Message, Permanent, Queue, Router, json_fields

client: Any = redis.from_url(os.environ["STREAMD_URL"])


class Invoice(BaseModel):
    model_config = ConfigDict(strict=True)
    id: UUID
    amount: Decimal = Field(gt=0)
    due_at: datetime = Field(alias="dueAt")


@dataclass
class Batch:
    invoices: list[Invoice]


@dataclass(frozen=True)
class Reminder:
    at: datetime


class Pydantic(unittest.TestCase):
    def test_round_trips(self) -> None:
        now = datetime.now(UTC)
        invoice = Invoice(id=UUID(int=7), amount=Decimal("19.90"), dueAt=now)
        cases: list[tuple[Any, object]] = [(Invoice, invoice), (Batch, Batch([invoice]))]
        for kind, value in cases:
            self.assertEqual(Message("s", "1-0", {"data": json_fields(value)["data"].decode()}).json(kind), value)
        for kind, value in [*cases, (TypeAdapter(Reminder), Reminder(now))]:
            job: Job[Any] = Job("a", kind)
            self.assertEqual(job.decode(job.encode(value)), value)
            self.assertRaises(Permanent, job.decode, {"data": '{"amount":"-1"}'})

    def test_the_hour_that_repeats(self) -> None:
        for fold, offset in enumerate(["+02:00", "+01:00"]):
            at = datetime(2026, 10, 25, 2, 30, tzinfo=ZoneInfo("Europe/Berlin"), fold=fold)
            cases: list[tuple[Any, object]] = [
                (Invoice, Invoice(id=UUID(int=7), amount=Decimal(1), dueAt=at)),
                (TypeAdapter(Reminder), Reminder(at)),
                (TypeAdapter(dict[datetime, int]), {at: 1}),
                (TypeAdapter(set[tuple[datetime, int]]), {(at, 1)}),
                (TypeAdapter(deque[Reminder]), deque([Reminder(at)])),
            ]
            for kind, value in cases:
                self.assertIn(f'"2026-10-25T02:30:00{offset}"', Job("a", kind).encode(value)["data"])
        an_hour_early = TypeAdapter(Annotated[datetime, PlainSerializer(lambda at: at.replace(fold=0))])
        self.assertRaisesRegex(ValueError, "read back as", Job("a", an_hour_early).encode, at)

    def test_unset_fields_and_subclasses(self) -> None:
        class Base(BaseModel):
            n: int = 1

        class Derived(Base):
            more: int

        job = Job("a", Base)
        arrived = job.decode(job.encode(Derived(more=2)))
        self.assertEqual(arrived.model_dump(exclude_unset=True), {"n": 1})

    def test_what_would_change_is_refused(self) -> None:
        class Login(BaseModel):
            password: SecretStr

        class Aliased(BaseModel):
            n: int = Field(0, serialization_alias="number")

        for value in Login(password=SecretStr("hush")), Aliased(n=7):
            self.assertRaisesRegex(ValueError, "read back as", Job("a", type(value)).encode, value)


class Mocks(unittest.TestCase):
    def test_fakeredis_is_refused(self) -> None:
        pool = redis.ConnectionPool(connection_class=fakeredis.FakeConnection)
        for fake in fakeredis.FakeRedis(), fakeredis.FakeAsyncRedis(), redis.Redis(connection_pool=pool):
            for kind in Queue, AsyncQueue:
                self.assertRaisesRegex(TypeError, "streamd.testing.FakeClient", kind, fake, "s")

    def test_other_connection_classes_work(self) -> None:
        class Counting(redis.Connection):
            pass

        self.assertTrue(Queue(redis.from_url(os.environ["STREAMD_URL"], connection_class=Counting), "s").add({"n": 1}))


class Sentry(unittest.TestCase):
    def setUp(self) -> None:
        events: list[Any] = []

        class InMemory(Transport):
            def capture_envelope(self, envelope: Envelope) -> None:
                events.extend(filter(None, [envelope.get_event()]))

        sentry_sdk.init(dsn="http://key@127.0.0.1/1", transport=InMemory)
        self.addCleanup(sentry_sdk.get_client().close)
        self.events = events
        client.flushall()
        client.execute_command("XGROUP CREATE orders billing 0 MKSTREAM RETRY yes BACKOFF 0")
        self.bill = Job("bill", work.Order)
        self.queue = Queue(client, "orders")
        self.ids = self.bill.add_many(self.queue, [work.Order(1990), work.Order(200_000)])

    def test_the_example(self) -> None:
        work.work(until_empty=True)
        (event,) = self.events
        self.assertEqual(event["exception"]["values"][-1]["value"], "the bank does not answer")
        self.assertEqual(event["tags"], {"job": "bill", "message_id": self.ids[1], "attempt": 10})

    def test_without_middleware(self) -> None:
        self.queue.work("billing", Router(self.bill.handle(work.charge)), until_empty=True)
        (event,) = self.events
        self.assertEqual(event["exception"]["values"][-1]["type"], "ConnectionError")
        self.assertIn("message is dead", event["logentry"]["message"])

    def test_a_user_stays_with_its_job(self) -> None:
        def plain(m: Message) -> None:
            if user := m.fields["user"]:
                sentry_sdk.set_user({"id": user})
            raise Permanent("no card")

        async def coroutine(m: Message) -> None:
            plain(m)

        queue = Queue(client, "users")
        for handler in plain, coroutine, lambda m: coroutine(m):
            queue.add_many([{"user": "ann"}, {"user": ""}])
            queue.work("g", handler, until_empty=True)
        self.assertEqual([event.get("user") for event in self.events], [{"id": "ann"}, None] * 3)
