"""Celery for tests/integration/account: account.py OPTIONS add|work. A task's id is its number."""

import json
import sys
import urllib.request

from celery import Celery

OPTIONS = json.loads(sys.argv[1])
RESULT_BYTES: int = OPTIONS["resultBytes"]

app = Celery(broker=OPTIONS["url"], backend=OPTIONS["url"] if RESULT_BYTES else None)
direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))


@app.task(name="job")
def job(number: str, _payload: str) -> str:
    direct.open(f"{OPTIONS['handler']}/?{number}").close()
    return "r" * RESULT_BYTES


def add() -> None:
    for line in sys.stdin:
        number, payload = line.split()
        try:
            job.apply_async((number, payload), task_id=number)
            print(flush=True)
        except Exception as error:
            print(repr(error), flush=True)


def work() -> None:
    app.worker_main(["worker", f"--concurrency={OPTIONS['slots']}"])


{"add": add, "work": work}[sys.argv[2]]()
