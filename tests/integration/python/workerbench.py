"""The jobs of jobsbench.py, with clients/python: workerbench.py HOST:PORT add|work COUNT [asyncio]."""

import itertools
import sys

import redis

from streamd import Message, Queue, json_fields

queue = Queue(redis.from_url("redis://" + sys.argv[1]), "bench")
count = int(sys.argv[3])
done = itertools.count(1)


def handle(m: Message) -> None:
    m.json()
    if next(done) == count:
        print("done", flush=True)


async def handle_async(m: Message) -> None:
    handle(m)


if sys.argv[2] == "add":
    queue.add_many(json_fields({"job": job}) for job in range(count))
else:
    print("ready", flush=True)
    queue.work("g", handle_async if "asyncio" in sys.argv else handle, concurrency=50, keep=86_400)
