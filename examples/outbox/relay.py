"""Moves the jobs of the table outbox to streamd. Any number of relays may run."""

import logging
import os
import signal
import time
from typing import Any

import psycopg
import redis

from streamd import Queue, UnavailableError

# The relay keeps no position in the table, because an older row may commit after a newer one.
TAKE = "SELECT key::text, stream, fields FROM outbox WHERE due <= now() ORDER BY due LIMIT 100 FOR UPDATE SKIP LOCKED"
POSTPONE = "UPDATE outbox SET due = clock_timestamp() + interval '10 seconds', error = %s WHERE key = %s"
POLL_SECONDS = 0.2

log = logging.getLogger("outbox")
stopping = False


def move_batch(db: psycopg.Connection[Any], client: redis.Redis) -> int:
    """Tries the rows that are due first, and returns how many it has taken."""
    with db.transaction():
        rows = db.execute(TAKE).fetchall()
        for key, stream, fields in rows:
            try:
                Queue(client, stream, timeout=5).add(fields, idempotency_key=key)
            except (redis.RedisError, TypeError, ValueError) as error:
                log.warning("row %s stays in the outbox: %s", key, error)
                db.execute(POSTPONE, [str(error), key])
                if isinstance(error, UnavailableError):
                    break  # commit the rows that are done, while streamd still knows their keys
            else:
                db.execute("DELETE FROM outbox WHERE key = %s", [key])
    return len(rows)


def relay(database_url: str, client: redis.Redis) -> None:
    """Moves rows until the relay stops, or the connection to PostgreSQL fails."""
    with psycopg.connect(database_url, autocommit=True, connect_timeout=5, keepalives_idle=10) as db:
        # PostgreSQL releases the rows of a relay that is frozen or cut off.
        db.execute("SET idle_in_transaction_session_timeout = '30s'")
        while not stopping:
            if not move_batch(db, client):
                time.sleep(POLL_SECONDS)


def stop(*_: object) -> None:
    global stopping
    stopping = True


def main() -> None:
    logging.basicConfig()
    signal.signal(signal.SIGINT, stop)
    signal.signal(signal.SIGTERM, stop)
    database_url = os.environ["DATABASE_URL"]
    client = redis.Redis.from_url(os.getenv("STREAMD_URL", "redis://127.0.0.1:6379"))
    while not stopping:
        try:
            relay(database_url, client)
        except psycopg.Error as error:
            log.warning("PostgreSQL has failed: %s", error)
            time.sleep(1)


if __name__ == "__main__":
    main()
