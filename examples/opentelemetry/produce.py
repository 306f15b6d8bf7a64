"""Adds a job within a span. The field `traceparent` carries the trace to the worker."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

import redis
from opentelemetry import propagate, trace
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import ConsoleSpanExporter, SimpleSpanProcessor

from streamd import Addition, Job, Queue

provider = TracerProvider()
provider.add_span_processor(SimpleSpanProcessor(ConsoleSpanExporter()))
tracer = provider.get_tracer("shop")


@contextmanager
def traced(addition: Addition) -> Iterator[None]:
    with tracer.start_as_current_span(f"send {addition.stream}", kind=trace.SpanKind.PRODUCER) as span:
        for fields in addition.messages:
            propagate.inject(fields)
        yield
        span.set_attribute("messaging.message.id", " ".join(addition.ids))


@dataclass
class Order:
    cents: int


client = redis.from_url(os.environ.get("STREAMD_URL", "redis://127.0.0.1:6379"))
orders = Queue(client, "orders", timeout=2, add_middleware=[traced])
Job("bill", Order).add(orders, Order(1990))
