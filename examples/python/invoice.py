#!/usr/bin/env python3
"""Writes one invoice for each order, even if it is killed at any line."""

from settings import KEEP, connect
from streamd import Message, Queue
from work import cents


def invoice(order: Message) -> None:
    gross = (cents(order) * 119 + 50) // 100
    # The server adds the invoice and acknowledges the order, or does neither.
    order.set_result("{orders}:invoices", {"gross": f"{gross // 100}.{gross % 100:02}", "order": order.id})
    print(f"invoicing {order.id}\n", end="", flush=True)


Queue(connect(), "orders").work("invoicing", invoice, concurrency=4, keep=KEEP)
