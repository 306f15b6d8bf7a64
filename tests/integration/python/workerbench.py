"""The jobs of jobsbench.py, with clients/python: workerbench.py HOST:PORT add|work COUNT [asyncio] [named]."""

import itertools
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

import redis

from streamd import Job, Message, Queue, Router, json_fields

queue = Queue(redis.from_url("redis://" + sys.argv[1]), "bench")
count = int(sys.argv[3])
done = itertools.count(1)


def handle(m: Message) -> None:
    m.json()
    if next(done) == count:
        print("done", flush=True)


async def handle_async(m: Message) -> None:
    handle(m)


@dataclass
class Payload:
    job: int


def handle_named(m: Message, payload: Payload) -> None:
    if next(done) == count:
        print("done", flush=True)


async def handle_named_async(m: Message, payload: Payload) -> None:
    handle_named(m, payload)


@contextmanager
def middleware(m: Message) -> Iterator[None]:
    yield
    m.outcome()


named = Job("bench", Payload)
if sys.argv[2] == "add" and "named" in sys.argv:
    named.add_many(queue, map(Payload, range(count)))
elif sys.argv[2] == "add":
    queue.add_many(json_fields({"job": job}) for job in range(count))
elif "named" in sys.argv:
    router = Router(named.handle(handle_named_async if "asyncio" in sys.argv else handle_named))
    print("ready", flush=True)
    queue.work("g", router, concurrency=50, keep=86_400, middleware=[middleware])
else:
    print("ready", flush=True)
    queue.work("g", handle_async if "asyncio" in sys.argv else handle, concurrency=50, keep=86_400)
