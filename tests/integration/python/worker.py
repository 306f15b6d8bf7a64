"""A queue as users of redis-py write it, without a line that retries anything: worker.py HOST:PORT STREAM publish TEXT…,
worker.py HOST:PORT STREAM work|refuse|crash|slow."""
import os
import signal
import sys
import time
import zlib

import redis

ADDR, STREAM, ROLE = sys.argv[1:4]
GROUP = "workers"


def handle(text):
    """Does one job, or raises. A worker that crashes does so with its first job in hand."""
    if ROLE == "crash":
        os.kill(os.getpid(), signal.SIGKILL)
    if ROLE == "refuse" and text == "bad":
        raise ValueError("refused")
    if ROLE == "slow":
        say("begun", text)
        time.sleep(zlib.crc32(text.encode()) % 20 / 1000)
    say("done", text)


def say(word, text):
    """Prints a line in one write, because several workers may share the output."""
    os.write(sys.stdout.fileno(), f"{word} {text}\n".encode())


def work(client):
    try:
        client.xgroup_create(STREAM, GROUP, id="0", mkstream=True)
    except redis.ResponseError as error:
        if not str(error).startswith("BUSYGROUP"):
            raise
    while True:
        for _, entries in client.xreadgroup(GROUP, ROLE, {STREAM: ">"}, count=10, block=0):
            for entry, fields in entries:
                try:
                    handle(fields["text"])
                    client.xack(STREAM, GROUP, entry)
                except ValueError as error:
                    print(error, file=sys.stderr)


host, port = ADDR.split(":")
server = redis.Redis(host=host, port=int(port), decode_responses=True)
if ROLE == "publish":
    for job in sys.argv[4:]:
        server.xadd(STREAM, {"text": job})
else:
    work(server)
