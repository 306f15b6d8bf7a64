"""A web service with its worker in the same process: uvicorn app:app."""

import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import date, timedelta
from decimal import Decimal
from uuid import UUID, uuid4

import redis
from fastapi import FastAPI, Request
from fastapi.responses import JSONResponse
from pydantic import BaseModel, Field

from streamd import AsyncQueue, Job, Message, Probe, Router, UnavailableError


class Order(BaseModel):
    id: UUID = Field(default_factory=uuid4)  # a client that sends its own may repeat the request
    amount: Decimal
    due: date


bill = Job("bill", Order, idempotency_key=lambda order: order.id)
orders = AsyncQueue(redis.from_url(os.environ.get("STREAMD_URL", "redis://127.0.0.1:6379")), "orders", timeout=2)
probe = Probe()


async def charge(m: Message, order: Order) -> None:
    print("billed", order.amount, "due in", order.due.year, flush=True)


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[None]:
    worker = orders.start("billing", Router(bill.handle(charge)), keep=timedelta(days=1), probe=probe)
    yield
    worker.stop()
    await worker


app = FastAPI(lifespan=lifespan)


@app.post("/orders", status_code=202)
async def create(order: Order) -> dict[str, str]:
    return {"id": await bill.add(orders, order)}


@app.get("/orders/{id}")
async def show(id: str) -> dict[str, str]:
    return {"state": (await orders.status(id, "billing")).state}


@app.get("/ready")
async def ready() -> JSONResponse:
    health = probe.health()
    return JSONResponse({"reason": health.reason}, 200 if health.ready else 503)


@app.exception_handler(UnavailableError)
async def unavailable(request: Request, error: UnavailableError) -> JSONResponse:
    return JSONResponse({"may_exist": error.may_exist}, 503)
