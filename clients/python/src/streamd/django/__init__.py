"""streamd for Django: middleware for Django 4.2 and later, and in `backend` the backend of django.tasks."""

import asyncio
from contextlib import AbstractAsyncContextManager, AbstractContextManager

from .._message import Message
from ._connections import in_task, in_thread

__all__ = ["database_connections"]


def database_connections(message: Message) -> AbstractContextManager[None] | AbstractAsyncContextManager[None]:
    """Is middleware that closes broken and old database connections around a job, as around a request.

    It also keeps the clients of Django's caches from one job to the next.
    """
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return in_thread()
    return in_task()
