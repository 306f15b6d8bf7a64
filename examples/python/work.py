#!/usr/bin/env python3
"""Bills orders as one worker of the group "billing"."""

import re
from decimal import Decimal

from settings import KEEP, connect
from streamd import Message, Permanent, Queue


def cents(order: Message) -> int:
    amount = order.fields.get("amount", "")
    if not re.fullmatch(r"\d{1,9}(\.\d\d?)?", amount, re.ASCII) or not Decimal(amount):
        raise Permanent("the amount is not a number above 0, such as 19.90")
    return int(Decimal(amount) * 100)


def bill(order: Message) -> None:
    print(f"billed order {order.fields.get('order')} for {cents(order)} cents\n", end="", flush=True)


if __name__ == "__main__":
    Queue(connect(), "orders").work("billing", bill, concurrency=4, keep=KEEP)
