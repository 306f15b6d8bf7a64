#!/usr/bin/env python3
"""Adds orders, and one more that workers get in 30 seconds."""

import sys

from settings import connect
from streamd import Fields, Queue

orders = Queue(connect(), "orders")
count = int(sys.argv[1]) if len(sys.argv) > 1 else 10
for n in range(count + 1):
    order: Fields = {"order": n, "amount": 100 + n, "region": ["eu", "us", "asia"][n % 3]}
    print("added", orders.add(order, delay=30 if n == count else 0), flush=True)
