#!/usr/bin/env python3
"""Works on all partitions of "parcels"."""
from server import Link
from worker import Message, work


def track(step: Message) -> None:
    print(f"tracked {step.fields['parcel']} step {step.fields['step']}\n", end="", flush=True)


work(Link().call("XPARTITIONS", "parcels", 8), "tracking", track)
