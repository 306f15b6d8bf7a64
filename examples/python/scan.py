#!/usr/bin/env python3
"""Adds the steps of 20 parcels. All steps of a parcel go to one partition, and so stay in order."""

import sys
import zlib

from settings import connect, partitions
from streamd import Queue

client = connect()
queues = [Queue(client, stream) for stream in partitions(client)]
for n in range(int(sys.argv[1]) if len(sys.argv) > 1 else 100):
    parcel = f"parcel-{n % 20}"
    queue = queues[zlib.crc32(parcel.encode()) % len(queues)]
    queue.add({"parcel": parcel, "step": n // 20})
    print("added", parcel, "to", queue.stream, flush=True)
