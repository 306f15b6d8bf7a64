"""The programs of TestDjango: django_jobs.py tasks|middleware add|work. `add` adds 40 jobs."""

import asyncio
import os
import sys

import django
import redis
from asgiref.sync import sync_to_async
from django.core.management import call_command
from django.db import connection

from streamd import Job, Message, Queue, Router
from streamd.django import database_connections

django.setup()
queue = Queue(redis.from_url(os.environ["STREAMD_URL"]), "{tasks}:default")
jobs = [Job(name, int) for name in ("plain", "coroutine", "hidden")]


def plain(m: Message, n: int) -> None:
    with connection.cursor() as cursor:
        cursor.execute("INSERT INTO done VALUES (%s, %s)", [n, m.attempt])


async def coroutine(m: Message, n: int) -> None:
    await sync_to_async(plain)(m, n)


match sys.argv[1:]:
    case ["middleware", "add"]:
        for n in range(40):
            jobs[n % 3].add(queue, n)
    case ["middleware", "work"]:
        router = Router(jobs[0].handle(plain), jobs[1].handle(coroutine), jobs[2].handle(lambda m, n: coroutine(m, n)))
        queue.work("django", router, middleware=[database_connections], attempts=3, backoff=[0], keep=60)
    case ["tasks", "add"]:
        import tasks

        for n in range(20):
            tasks.record.enqueue(n)
            asyncio.run(tasks.record_async.aenqueue(n=20 + n))
    case ["tasks", "work"]:
        call_command("streamd_work", "--concurrency", "4")
