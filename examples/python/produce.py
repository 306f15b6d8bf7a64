#!/usr/bin/env python3
"""Adds orders, and one more that workers get in 30 seconds."""
import sys
import uuid

from server import Link

count = int(sys.argv[1]) if len(sys.argv) > 1 else 10
link, producer = Link(), uuid.uuid4().hex
for n in range(count + 1):
    later = ["DELAY", "30s"] if n == count else []
    # With IDMP it is added once, however often it is sent.
    entry = link.call("XADD", "orders", "IDMP", producer, n, *later, "*",
                      "order", n, "amount", 100 + n, "region", ["eu", "us", "asia"][n % 3])
    print("added", entry, flush=True)
