"""The workers of TestWorkerScenes: scenes.py python|asyncio, or scenes.py produce."""

import asyncio
import ctypes
import logging
import os
import shlex
import sys
import time
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

import redis
import redis.asyncio

from streamd import AsyncQueue, Later, Message, Permanent, Queue

STREAM, *LOWER = os.environ["SCENE_STREAM"].split(",")


@dataclass
class Payload:
    text: str
    cents: int
    tags: list[str]


def connect(module: Any) -> Any:
    addresses = [("127.0.0.1", int(address.split(":")[1])) for address in os.environ["EXAMPLE_ADDR"].split(",")]
    given = {"username": os.environ["EXAMPLE_USER"], "password": os.environ["EXAMPLE_PASSWORD"], "socket_timeout": 60}
    if os.getenv("SCENE_SENTINEL"):
        return module.Sentinel(addresses).master_for("mymaster", **given)
    kind = module.RedisCluster if len(addresses) > 1 else module.Redis
    return kind(host=addresses[0][0], port=addresses[0][1], **given)


def options() -> dict[str, Any]:
    given: dict[str, Any] = {"concurrency": 2, "lower_priority": LOWER}
    for name in "SLOTS", "STOP", "TIMEOUT", "KEEP", "ATTEMPTS", "MAX_STUCK", "RESULT_TIMEOUT":
        if value := os.getenv("SCENE_" + name):
            given[{"SLOTS": "concurrency", "STOP": "stop_timeout"}.get(name, name.lower())] = int(value)
    if value := os.getenv("SCENE_BACKOFF"):
        given["backoff"] = [int(wait) for wait in value.split(",")]
    return {**given, "cancel_when_cut_off": "SCENE_LEASE" in os.environ}


def say(line: str) -> None:
    os.write(1, f"{line}\n".encode())


def gate(name: str) -> str:
    return os.path.join(os.environ["SCENE_GATES"], name)


def closed(name: str) -> bool:
    return name != "" and not os.path.exists(gate(name))


def begin(m: Message) -> str:
    """Returns the name of the gate that the handler waits for, or "" if it is done."""
    name = m.fields.get("name")
    if not name:
        payload = m.json(Payload)
        say(f"payload {payload.text} {payload.cents} {'+'.join(payload.tags)}")
        return ""
    say(f"start {name} {m.attempt}")
    if name.startswith("result"):
        m.set_result(STREAM + ":results", {"name": name})
        return ""
    if name == "poison":
        raise ValueError("poisoned " + m.fields["data"])
    if name == "hopeless" or m.raw("data") != b"\xff\x00\xfe":
        raise Permanent("hopeless")
    if name == "later":
        raise Later(3600)
    if name == "block":  # PyDLL keeps the GIL, and CDLL blocks only the event loop
        libc = ctypes.PyDLL(None) if sys.argv[1] == "python" else ctypes.CDLL(None)
        libc.system(f"until [ -e {shlex.quote(gate(name))} ] || ! kill -0 $PPID; do sleep 0.1; done".encode())
    return name


def handle(m: Message) -> None:
    name = begin(m)
    while name.startswith("hang") and closed(name):
        time.sleep(0.05)
    while closed(name):
        if m.cancelled.wait(0.05):
            say(f"cancelled {name}")
            raise Permanent("cancelled")


async def handle_async(m: Message) -> None:
    name = begin(m)
    if name.startswith("hang") and closed(name):
        with suppress(asyncio.CancelledError):
            await asyncio.sleep(3600)
    while closed(name):
        try:
            await asyncio.sleep(0.05)
        except asyncio.CancelledError:
            say(f"cancelled {name}")
            raise


logging.basicConfig(level=logging.INFO)
if sys.argv[1] == "produce":
    Queue(connect(redis), STREAM).add_json(Payload('<ü😀"', 1990, ["from", "python"]))
elif sys.argv[1] == "python":
    Queue(connect(redis), STREAM).work("g", handle, **options())
else:
    with suppress(KeyboardInterrupt):
        asyncio.run(AsyncQueue(connect(redis.asyncio), STREAM).work("g", handle_async, **options()))
