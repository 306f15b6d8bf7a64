#!/usr/bin/env python3
"""Shows the orders of each minute by region. It only reads a stream: the server does the sums."""
import time
from contextlib import suppress

from server import Link, entries, pairs

link, last = Link(), "0"
with suppress(KeyboardInterrupt):
    while True:
        for last, fields in entries(link.call("XREAD", "BLOCK", 2000, "STREAMS", "{orders}:per-minute", last)):
            r = pairs(fields)
            minute = time.strftime("%H:%M", time.localtime(int(r["from"]) / 1000))
            print(minute, r["region"], r["count"], "orders for", r["sum"], flush=True)
