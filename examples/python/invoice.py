#!/usr/bin/env python3
"""Writes one invoice for each order, even if it is killed at any line."""
import os
import sys

import redis

import server

ORDERS, GROUP, INVOICES = "orders", "invoicing", "{orders}:invoices"
name = sys.argv[1] if len(sys.argv) > 1 else "worker-%d" % os.getpid()


def work(client):
    try:
        client.xgroup_create(ORDERS, GROUP, id="0", mkstream=True)
    except redis.ResponseError as error:
        if not str(error).startswith("BUSYGROUP"):
            raise
    while True:
        for _, orders in client.xreadgroup(GROUP, name, {ORDERS: ">"}, count=10, block=2000) or []:
            for entry, fields in orders:
                gross = int(fields["amount"]) * 119 // 100
                # The server adds the invoice and acknowledges the order, or does neither.
                invoice = client.execute_command(
                    "XACKADD", ORDERS, GROUP, name, entry, INVOICES, "*", "order", entry, "gross", gross)
                print(name, "invoiced" if invoice else "came too late for", entry, flush=True)


try:
    server.retry(work)
except KeyboardInterrupt:
    pass
