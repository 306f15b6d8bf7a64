"""Keys and limits stay with a message that is moved or copied."""

import asyncio
import copy
import dataclasses
import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any
from unittest import mock

from test_streamd import PATIENCE, Case, client

from streamd import Addition, AsyncQueue, Job, Message, Queue, Router
from streamd.testing import FakeClient

index = Job("j", int, debounce=(int, 3600))


def keys(fake: FakeClient) -> str:
    return "".join(job.unique.removeprefix("job:1:j:") for job in fake.added())


def through_middleware(*changes: Callable[[Any], Any], job: Job[int] = index) -> str:
    @contextmanager
    def middleware(change: Callable[[Any], Any], addition: Addition) -> Iterator[None]:
        addition.messages = change(addition.messages)
        yield

    fake = FakeClient()
    job.add_many(Queue(fake, "s", add_middleware=[partial(middleware, change) for change in changes]), [1, 2, 3])
    return keys(fake)


class Keys(Case):
    def test_middleware_reorders(self) -> None:
        self.assertEqual(through_middleware(reversed), "321")
        self.assertEqual(through_middleware(lambda ms: [ms[0], ms[0], ms[2]]), "123")

    def test_keys_that_refuse_stay_in_their_places(self) -> None:
        """A batch that 0.8.0 or other middleware has added in part must get the same keys again."""
        for job in Job("j", int, unique=int), Job("j", int, idempotency_key=int, debounce=(int, 3600)):
            self.assertEqual(through_middleware(reversed, job=job), "123")

    def test_middleware_translates_payloads_into_each_other(self) -> None:
        def mirrored(ms: Any) -> Any:
            for m in ms:
                m["data"] = str(4 - int(m["data"]))
            return ms

        self.assertEqual(through_middleware(mirrored), "123")
        self.assertEqual(through_middleware(copy.deepcopy, mirrored), "123")

    def test_middleware_rebuilds(self) -> None:
        self.assertEqual(through_middleware(lambda ms: json.loads(json.dumps(ms))), "123")
        self.assertEqual(through_middleware(lambda ms: [{**ms[0], "data": "sealed"} for _ in ms]), "123")
        self.assertRaisesRegex(ValueError, "add or remove", through_middleware, lambda ms: ms[:2])

    def test_middleware_copies_neighbours(self) -> None:
        def built_from(*places: int) -> str:
            return through_middleware(lambda ms: [{**ms[i], "data": "sealed"} for i in places])

        self.assertEqual(built_from(2, 0, 1), "123")
        self.assertEqual(built_from(0, 0, 1), "123")

    def test_an_iterator_reaches_the_next_middleware_whole(self) -> None:
        self.assertEqual(through_middleware(reversed, list), "321")

    def test_a_rebuilt_message_quotes_another(self) -> None:
        def chained(ms: Any) -> list[dict[str, str]]:
            return [{"previous": ms[i - 1]["data"], "data": "sealed"} for i in range(len(ms))]

        self.assertEqual(through_middleware(chained), "123")

    def test_middleware_mirrors_without_keys(self) -> None:
        audit = FakeClient()
        self.assertEqual(through_middleware(lambda ms: Queue(audit, "audit").add_many(ms) and ms), "123")
        self.assertEqual(keys(audit), "")

    def test_an_override_cannot_lose_keys(self) -> None:
        def sealed(messages: Any) -> list[dict[str, str]]:
            return [{"body": json.dumps(m)} for m in messages][::-1]

        class Sealing(Queue):
            def add_many(self, messages: Any, **options: Any) -> list[str]:
                return super().add_many(sealed(messages), **options)

        class AsyncSealing(AsyncQueue):
            async def add_many(self, /, messages: Any, **options: Any) -> list[str]:
                return await super().add_many(sealed(messages), **options)

        fake = FakeClient()
        index.add_many(Sealing(fake, "s"), [1, 2])
        asyncio.run(index.add_many(AsyncSealing(fake, "s"), [3, 4]))
        self.assertEqual([job.fields["data"] for job in fake.added()], list("1234"))
        self.assertEqual(keys(fake), "1234")

    def test_a_mock_of_the_queue(self) -> None:
        self.assertIsInstance(index.add_many(mock.Mock(spec=Queue), [1]), mock.Mock)


class Limits(Case):
    def test_a_copy_that_is_another_job(self) -> None:
        ping, order = Job("ping", int, attempts=1), Job("order", int)
        attempts: list[int] = []

        def handle(m: Message, _: int) -> None:
            router(dataclasses.replace(m, fields={"job": "ping", "data": "1"}))
            attempts.append(m.attempt)
            if m.attempt == 1:
                raise KeyError

        router = Router(ping.handle(lambda m, _: None), order.handle(handle))
        order.add(self.queue, 1)
        self.drain(router, backoff=[0])
        self.assertEqual(attempts, [1, 2])

    def test_copies(self) -> None:
        seen = []

        def wait(m: Message, _: int) -> None:
            seen.append((m.attempt, m.cancelled.wait(PATIENCE)))
            raise KeyError

        slow = Job("slow", int, attempts=2, backoff=[0], timeout=0.001)
        router = Router(slow.handle(wait))
        copiers: list[Callable[[Message], Message]] = [copy.copy, copy.deepcopy, dataclasses.replace]
        slow.add_many(self.queue, range(3))
        self.drain(lambda m: router(copiers[m.json()](m)), backoff=[3600])
        self.assertEqual(sorted(seen), [(1, True)] * 3 + [(2, True)] * 3)
        self.assertEqual(len(self.errors()), 3)

    def test_a_dry_run_leaves_the_result(self) -> None:
        def handle(m: Message) -> None:
            m.set_result(self.stream + ":out", m.fields)
            for copier in copy.copy, copy.deepcopy, dataclasses.replace:
                copier(m).set_result(self.stream + ":dry", m.fields)

        self.queue.add({"n": 1})
        self.drain(handle)
        self.assertEqual((client.xlen(self.stream + ":out"), client.xlen(self.stream + ":dry")), (1, 0))
