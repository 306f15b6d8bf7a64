"""sentinel_writer.py HOST:PORT...: adds 0, 1, 2 ... to a set at the master that these Sentinels
name, and prints a dot for each answer."""
import sys
import time

import redis

sentinels = [(host, int(port)) for host, port in (addr.split(":") for addr in sys.argv[1:])]
master = redis.Sentinel(sentinels).master_for("mymaster")
number = 0
while True:
    try:
        master.sadd("redis-py", number)
        number += 1
        print(".", end="", flush=True)
    except redis.RedisError as error:
        print(repr(error), file=sys.stderr)
    time.sleep(0.01)
