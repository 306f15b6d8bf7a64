#!/usr/bin/env python3
"""Shows the orders of each minute by region. It only reads a stream: the server does the sums."""

import time
from contextlib import suppress

from settings import connect

client = connect()
last = "0"
with suppress(KeyboardInterrupt):
    while True:
        for _, entries in client.xread({"{orders}:per-minute": last}, block=2000):
            last = entries[-1][0]
            for _, total in entries:
                minute = time.strftime("%H:%M", time.localtime(int(total["from"]) / 1000))
                print(minute, total["region"], total["count"], "orders for", total["sum"], flush=True)
