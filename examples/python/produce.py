#!/usr/bin/env python3
"""Appends orders to the stream, and one more that workers get in 30 seconds. Needs the redis package (python3-redis, or pip install redis)."""
import sys
import uuid

import server

count = int(sys.argv[1]) if len(sys.argv) > 1 else 10
producer = uuid.uuid4().hex
orders = list(range(count + 1))


def produce(client):
    while orders:
        n = orders[0]
        later = ["DELAY", "30s"] if n == count else []
        fields = ["order", n, "amount", 100 + n, "region", ["eu", "us", "asia"][n % 3]]
        # With IDMP it is added once, however often it is sent.
        entry = client.execute_command("XADD", "orders", "IDMP", producer, n, *later, "*", *fields)
        print("added", entry, flush=True)
        del orders[0]


server.retry(produce)
