"""Each task writes its number and its attempt into a table."""

import asyncio
import os
import signal

from asgiref.sync import sync_to_async
from django.db import connection
from django.tasks import TaskContext, task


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
