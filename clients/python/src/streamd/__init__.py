"""Producers and workers for the queues of streamd.

    bill = Job("bill", Order)
    orders = Queue(redis.Redis(), "orders")
    bill.add(orders, Order(cents=1990))
    orders.work("billing", Router(bill.handle(charge)), concurrency=8, keep=timedelta(days=1))

Delivery is at least once. Durations are seconds or timedeltas. `streamd.testing` has a client for
unit tests, and `streamd.django` a backend for django.tasks.
"""

from ._async import AsyncQueue
from ._call import UnavailableError
from ._job import AddManyOptions, Job
from ._json import json_fields
from ._message import Handler, Later, Message, Outcome, Permanent
from ._middleware import Addition, AddMiddleware, Middleware
from ._options import WorkOptions
from ._probe import Health, Probe
from ._queue import AddManyError, AddOptions, Queue, ScheduleOptions
from ._router import Route, Router
from ._state import WorkerError
from ._status import JobState, Status
from ._values import Duration, Fields
from ._worker import Worker

__all__ = [
    "AddManyError",
    "AddManyOptions",
    "AddMiddleware",
    "AddOptions",
    "Addition",
    "AsyncQueue",
    "Duration",
    "Fields",
    "Handler",
    "Health",
    "Job",
    "JobState",
    "Later",
    "Message",
    "Middleware",
    "Outcome",
    "Permanent",
    "Probe",
    "Queue",
    "Route",
    "Router",
    "ScheduleOptions",
    "Status",
    "UnavailableError",
    "WorkOptions",
    "Worker",
    "WorkerError",
    "json_fields",
]
