"""Producers and workers for the queues of streamd.

    orders = Queue(redis.Redis(), "orders")
    orders.add({"amount": "19.90"})
    orders.work("billing", bill, concurrency=8, keep=timedelta(days=1))

Delivery is at least once. Durations are seconds or timedeltas.
"""

from ._async import AsyncQueue
from ._json import json_fields
from ._message import Handler, Later, Message, Permanent
from ._options import WorkOptions
from ._queue import AddManyError, AddOptions, Queue
from ._state import WorkerError
from ._values import Duration, Fields
from ._worker import Worker

__all__ = [
    "AddManyError",
    "AddOptions",
    "AsyncQueue",
    "Duration",
    "Fields",
    "Handler",
    "Later",
    "Message",
    "Permanent",
    "Queue",
    "WorkOptions",
    "Worker",
    "WorkerError",
    "json_fields",
]
