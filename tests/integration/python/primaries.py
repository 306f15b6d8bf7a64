"""primaries.py HOST PORT: redis-py's cluster clients act on all primaries."""

import asyncio
import sys
import time

import redis
import redis.asyncio

NODE = {"host": sys.argv[1], "port": int(sys.argv[2]), "decode_responses": True}
KEYS = sorted(f"key{n}" for n in range(300))
LIBRARY = "#!lua name=l\nredis.register_function('get', function(k) return redis.call('get', k[1]) end)"


async def scan(**options):
    async with redis.asyncio.RedisCluster(**NODE, **options) as other:
        return sorted([key async for key in other.scan_iter()])


client = redis.RedisCluster(**NODE)
for key in KEYS:
    client.set(key, key)
found = sorted(client.scan_iter())
assert found == KEYS, len(found)
assert asyncio.run(scan()) == KEYS

client.script_flush()
script = client.register_script("return redis.call('get', KEYS[1])")
client.function_load(LIBRARY, replace=True)
for key in KEYS[:20]:
    assert script(keys=[key]) == key
    assert client.fcall("get", 1, key) == key
    with client.lock("lock:" + key, timeout=600):
        pass

# A replica may lag for a moment.
reader = redis.RedisCluster(**NODE, read_from_replicas=True)
for _ in range(600):
    found = [sorted(reader.scan_iter()), asyncio.run(scan(read_from_replicas=True)), [reader.get(key) for key in KEYS]]
    if found == [KEYS] * 3:
        break
    time.sleep(0.1)
else:
    raise AssertionError([len(keys) for keys in found])

client.flushall()
assert not any(client.exists(key) for key in KEYS)
