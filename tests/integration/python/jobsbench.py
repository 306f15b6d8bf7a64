"""As many jobs of Celery as fast as they go: jobsbench.py HOST:PORT add COUNT, and work COUNT [FLAG…]. Says "adding" before the first and "done" after
the last, and a worker "ready" when it waits for jobs."""
import itertools
import sys

from celery import Celery
from celery.signals import worker_ready

ADDR, ROLE, COUNT = sys.argv[1], sys.argv[2], int(sys.argv[3])

app = Celery(broker=f"redis://{ADDR}/0")
app.conf.update(worker_redirect_stdouts=False)
done = itertools.count(1)


@app.task(name="job", ignore_result=True)
def task(_):
    if next(done) == COUNT:
        print("done", flush=True)


@worker_ready.connect
def ready(**_):
    print("ready", flush=True)


if ROLE == "add":
    with app.connection_for_write() as connection:
        connection.ensure_connection()
        print("adding", flush=True)
        for job in range(COUNT):
            task.apply_async((job,), connection=connection)
else:
    app.worker_main(["worker", "--pool=threads", "--concurrency=10", "--loglevel=warning", *sys.argv[4:]])
