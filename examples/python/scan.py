#!/usr/bin/env python3
"""Adds the steps of 20 parcels. All steps of a parcel go to one partition, and so stay in order."""
import sys
import uuid
import zlib

from server import Link

producer = uuid.uuid4().hex
# All programs must ask for the same number. Each partition may have another leader.
partitions = [(key, Link()) for key in Link().call("XPARTITIONS", "parcels", 8)]
for n in range(int(sys.argv[1]) if len(sys.argv) > 1 else 100):
    parcel = f"parcel-{n % 20}"
    key, link = partitions[zlib.crc32(parcel.encode()) % len(partitions)]
    link.call("XADD", key, "IDMP", producer, n, "*", "parcel", parcel, "step", n // 20)
    print("added", parcel, "to", key, flush=True)
