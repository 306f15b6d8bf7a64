#!/usr/bin/env python3
"""Works on all partitions of "parcels", with asyncio. Each may have another leader."""

import asyncio
from contextlib import suppress

from settings import KEEP, connect, partitions
from streamd import AsyncQueue, Message


async def track(step: Message) -> None:
    print("tracked", step.fields["parcel"], "step", step.fields["step"], flush=True)


async def main(queues: list[AsyncQueue]) -> None:
    async with asyncio.TaskGroup() as workers:
        for queue in queues:
            workers.create_task(queue.work("tracking", track, keep=KEEP))


client = connect()
with suppress(KeyboardInterrupt):
    asyncio.run(main([AsyncQueue(client, stream) for stream in partitions(client)]))
