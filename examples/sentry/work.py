"""Reports each dead job to the Sentry project in SENTRY_DSN, once.

Without middleware Sentry makes that event of the worker's error record. This middleware adds tags.
"""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

import redis
import sentry_sdk

from streamd import Job, Message, Queue, Router


@contextmanager
def sentry(m: Message) -> Iterator[None]:
    with sentry_sdk.isolation_scope() as scope:
        scope.set_tags({"job": m.name, "message_id": m.id, "attempt": m.attempt})
        try:
            yield
        except Exception as error:
            if m.outcome(error) == "dead":
                sentry_sdk.capture_exception(error)
            raise


@dataclass
class Order:
    cents: int


def charge(m: Message, order: Order) -> None:
    if order.cents > 100_000:
        raise ConnectionError("the bank does not answer")


def work(*, until_empty: bool = False) -> None:
    orders = Queue(redis.from_url(os.environ.get("STREAMD_URL", "redis://127.0.0.1:6379")), "orders")
    router = Router(Job("bill", Order).handle(charge))
    orders.work("billing", router, middleware=[sentry], keep=86_400, until_empty=until_empty)


if __name__ == "__main__":
    sentry_sdk.init()
    work()
