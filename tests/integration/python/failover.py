"""failover.py HOST:PORT KEY: the application of balanced_failover_test.go, with redis-py."""
import os
import sys
import threading
import time

import redis

HOST, PORT = sys.argv[1].split(":")
KEY = sys.argv[2]

client = redis.Redis(host=HOST, port=int(PORT))
subscriber = client.pubsub(ignore_subscribe_messages=True)
subscriber.subscribe(KEY)
added = 0
pushed = 0
last_id = "0"


def add():
    global added
    client.execute_command("XADD", KEY, "IDMP", "app", added, "*", "n", added)
    added += 1
    return added - 1


def push():
    global pushed
    pushed += 1
    client.rpush(KEY + ":list", pushed)
    return pushed


def count():
    before = added
    return before - client.xlen(KEY)


def read():
    global last_id
    [(_, [(last_id, fields)])] = client.xread({KEY: last_id}, count=1, block=0)
    return int(fields[b"n"])


def publish():
    return client.publish(KEY, 0)


def receive():
    # In redis-py 4.3, listen() does not reconnect.
    while True:
        message = subscriber.get_message(timeout=60)
        if message:
            return int(message["data"])


def say(line):
    """Prints a line with one write, so that those of threads do not mix."""
    os.write(sys.stdout.fileno(), f"{line}\n".encode())


def repeat(task):
    while True:
        try:
            say(f"{task.__name__} {task()}")
            if task in (read, receive):
                continue
        except (redis.ResponseError, redis.BusyLoadingError) as error:
            say(f"refused {task.__name__} {type(error).__name__}: {error}")
        except redis.RedisError as error:
            say(f"failed {task.__name__} {type(error).__name__}: {error}")
        time.sleep(0.02)


for each in (add, push, count, read, publish, receive):
    threading.Thread(target=repeat, args=(each,)).start()
