"""The tasks of the Django project."""

import asyncio
import os
import signal
from contextvars import ContextVar

from asgiref.sync import sync_to_async
from django.core.cache import cache
from django.db import connection
from django.tasks import TaskContext, task

tenant = ContextVar("tenant", default="")
connections: list[int] = []  # the server's id for the cache connection of each job


def insert(n: int, attempt: int) -> None:
    with connection.cursor() as cursor:
        cursor.execute("INSERT INTO done VALUES (%s, %s)", [n, attempt])


@task(takes_context=True)
def record(context: TaskContext, n: int) -> None:
    insert(n, context.attempt)


@task(takes_context=True)
async def record_async(context: TaskContext, n: int) -> None:
    await sync_to_async(insert)(n, context.attempt)


@task
async def stop_worker_and_hang(options: dict[str, int]) -> None:
    os.kill(os.getpid(), signal.SIGTERM)
    await asyncio.sleep(3600)


@task
def divide(a: int, b: int) -> float:
    return a / b


@task
def use_cache() -> None:
    assert not tenant.get()
    tenant.set("acme")
    cache.get("n")
    connections.append(cache._cache.get_client().client_id())


@task
async def use_cache_async() -> None:
    await asyncio.gather(sync_to_async(use_cache.func)())


@task
async def press_ctrl_c() -> None:
    for _ in range(100):
        os.kill(os.getpid(), signal.SIGINT)
        await asyncio.sleep(0.6)
