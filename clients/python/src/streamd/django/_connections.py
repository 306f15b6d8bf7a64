"""Django keeps a database connection for each thread, and checks it only around a request."""

import asyncio
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager

from asgiref.sync import ThreadSensitiveContext, sync_to_async
from django.db import Error, close_old_connections, connections, reset_queries

from ._caches import kept_caches


@contextmanager
def in_thread() -> Iterator[None]:
    reset_queries()
    close_old_connections()
    try:
        with kept_caches():
            yield
    except Error:
        # A coroutine behind a plain function has used the thread that sync_to_async shares.
        asyncio.run(sync_to_async(close_old_connections)())
        raise
    finally:
        close_old_connections()


@asynccontextmanager
async def in_task() -> AsyncIterator[None]:
    """Gives the job its own thread for the ORM, as Django does for a request under ASGI."""
    with kept_caches():
        async with ThreadSensitiveContext():
            try:
                yield
            finally:
                await sync_to_async(connections.close_all)()
