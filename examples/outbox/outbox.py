"""Writes a job into the table of outbox.sql, as a part of the caller's transaction."""

from typing import Any, TypeVar

import psycopg
from psycopg.pq import TransactionStatus
from psycopg.types.json import Jsonb

from streamd import Job

T = TypeVar("T")


def add_job(db: psycopg.Connection[Any], stream: str, job: Job[T], payload: T) -> None:
    """Makes relay.py add the job to the stream, if the transaction commits."""
    if db.autocommit and db.info.transaction_status == TransactionStatus.IDLE:
        raise RuntimeError("add_job needs a transaction: call it inside `with db.transaction()`")
    db.execute("INSERT INTO outbox (stream, fields) VALUES (%s, %s)", [stream, Jsonb(job.encode(payload))])
