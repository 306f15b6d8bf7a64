"""Job queues as their documentation says: jobs.py LIBRARY HOST:PORT QUEUE add COUNT PAUSE_MS, and work [CRASH_AFTER].
Of twenty jobs two fail at first, and one is due a second later. A worker does one job at a time. With CRASH_AFTER it kills itself when it has
begun as many; of RQ that is the process that does one job.
RQ has a third role, schedule, which enqueues the jobs that are due.
Celery also takes sentinel://HOST:PORT,HOST:PORT."""
import os
import signal
import sys
import time
from datetime import timedelta

LIBRARY, ADDR, QUEUE, ROLE = sys.argv[1:5]
NUMBER = int(sys.argv[5]) if len(sys.argv) > 5 else 0
URL = ADDR.replace(",", ";sentinel://") if ADDR.startswith("sentinel://") else f"redis://{ADDR}/0"
# Seconds after which another worker may take a job of Celery. It looks for such jobs when it starts, and then every 100 seconds: a job that a
# crash ends has been in hand for as long.
VISIBLE_AGAIN = 1


def delay(job):
    return 1 if job % 20 == 7 else 0


def handle(job, first, begun):
    print("began", job, flush=True)
    if begun == NUMBER:
        time.sleep(VISIBLE_AGAIN)
        os.kill(os.getpid(), signal.SIGKILL)
    if job % 10 == 3 and first:
        raise ValueError("not yet")
    print("done", job, flush=True)


def add(one):
    """Has one job after the other added, each again until that has worked."""
    job = 0
    while job < NUMBER:
        try:
            one(job)
            job += 1
            time.sleep(int(sys.argv[6]) / 1000)
        except Exception as error:  # pylint: disable=broad-except
            print(repr(error), file=sys.stderr)


def celery():
    from celery import Celery

    app = Celery(broker=URL)
    app.conf.update(
        task_default_queue=QUEUE,
        task_acks_late=True,
        task_ignore_result=True,
        worker_redirect_stdouts=False,
        broker_transport_options={"visibility_timeout": VISIBLE_AGAIN, "master_name": "mymaster"},
    )
    begun = 0

    @app.task(name="job", bind=True, autoretry_for=(ValueError,), default_retry_delay=0)
    def task(self, job):
        nonlocal begun
        begun += 1
        handle(job, self.request.retries == 0, begun)

    if ROLE == "add":
        add(lambda job: task.apply_async((job,), task_id=f"job-{job}", countdown=delay(job) or None))
    else:
        app.worker_main(["worker", "--pool=solo", "--loglevel=warning", "--without-gossip", "--without-mingle"])


def rq_job(job):
    """Runs in a process of its own, which begins anew for each job."""
    import redis
    import rq

    begun = redis.Redis.from_url(URL).incr(QUEUE + ":begun") if NUMBER else -1
    handle(job, rq.get_current_job().retries_left == 4, begun)


def rq_schedule(queue):
    """Runs RQ's scheduler, and again after each error. A scheduler that a worker starts ends at its
    first error and leaves its lock behind, so that due jobs wait for ten minutes or more."""
    import redis
    from rq.scheduler import RQScheduler

    scheduler = RQScheduler([queue], connection=queue.connection)
    while True:
        try:
            # Without the lock, work() would keep renewing one that nobody holds.
            if scheduler.acquired_locks or scheduler.acquire_locks():
                scheduler.work()
                break
        except redis.RedisError as error:
            print(repr(error), file=sys.stderr)
        time.sleep(1)


def rq():
    import redis
    from rq import Queue, Retry, Worker

    connection = redis.Redis.from_url(URL)
    queue = Queue(QUEUE, connection=connection)
    if ROLE == "add":
        options = {"retry": Retry(max=4)}
        add(
            lambda job: queue.enqueue_in(timedelta(seconds=1), "jobs.rq_job", job, job_id=f"job-{job}", **options)
            if delay(job)
            else queue.enqueue("jobs.rq_job", job, job_id=f"job-{job}", **options)
        )
    elif ROLE == "schedule":
        rq_schedule(queue)
    else:
        Worker([queue], connection=connection).work(logging_level="WARNING")


if __name__ == "__main__":
    {"celery": celery, "rq": rq}[LIBRARY]()
