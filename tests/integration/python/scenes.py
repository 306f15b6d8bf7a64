"""The handler of TestWorkerScenes, on the module of examples/python."""
import os
import sys

sys.path[0] = os.path.join(sys.path[0], "../../../examples/python")
from worker import Later, Permanent, work


def handle(m):
    name = m.fields["name"]
    os.write(1, f"start {name} {m.attempt}\n".encode())
    if name == "poison":
        raise ValueError("poisoned " + m.fields["data"])
    if name == "hopeless" or m.fields["data"].encode(errors="surrogateescape") != b"\xff\x00\xfe":
        raise Permanent("hopeless")
    if name == "later":
        raise Later(3600)
    while not os.path.exists(os.path.join(os.environ["SCENE_GATES"], name)):
        if m.cancelled.wait(0.05):
            os.write(1, f"cancelled {name}\n".encode())
            raise Permanent("cancelled")


work(os.environ["SCENE_STREAM"], "g", handle, concurrency=2, stop_timeout=int(os.environ["SCENE_STOP"]))
