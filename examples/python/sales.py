#!/usr/bin/env python3
"""Shows the orders of each minute by region. It only reads a stream: the server does the sums."""
import time

import server

RESULTS = "{orders}:per-minute"
last = "0"


def show(client):
    global last
    while True:
        for _, results in client.xread({RESULTS: last}, block=2000) or []:
            for last, r in results:
                minute = time.strftime("%H:%M", time.localtime(int(r["from"]) / 1000))
                print(minute, r["region"], r["count"], "orders for", r["sum"], flush=True)


try:
    server.retry(show)
except KeyboardInterrupt:
    pass
