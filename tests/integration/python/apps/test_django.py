"""The backend for django.tasks, as Django's documentation describes a backend."""

import os
import socket
import subprocess
import sys
import time
import unittest
import urllib.request
from contextlib import suppress
from datetime import timedelta
from typing import Any

import django
import redis

django.setup()

import tasks  # noqa: E402
from django.conf import settings  # noqa: E402
from django.core.exceptions import ImproperlyConfigured  # noqa: E402
from django.core.management import CommandError, call_command  # noqa: E402
from django.tasks import default_task_backend, task  # noqa: E402
from django.tasks.exceptions import InvalidTask  # noqa: E402
from django.tasks.signals import task_enqueued, task_finished, task_started  # noqa: E402
from django.test import override_settings  # noqa: E402
from django.utils import timezone  # noqa: E402

from streamd import Job, Message, Queue, UnavailableError  # noqa: E402
from streamd.django import database_connections  # noqa: E402
from streamd.testing import FakeClient  # noqa: E402

client: Any = redis.from_url(os.environ["STREAMD_URL"], decode_responses=True)


def with_options(**options: object) -> Any:
    return override_settings(
        TASKS={"default": {"BACKEND": "streamd.django.backend.StreamdBackend", "OPTIONS": options}}
    )


def with_queues(*names: str) -> Any:
    return override_settings(TASKS={"default": {**settings.TASKS["default"], "QUEUES": names}})


def undecorated() -> None:
    pass


class Backend(unittest.TestCase):
    def setUp(self) -> None:
        client.flushall()

    def test_signals_and_states(self) -> None:
        seen = []

        def receive(task_result: Any, **_: object) -> None:
            seen.append((task_result.task.queue_name, task_result.status, task_result.attempts))
            results[task_result.id] = task_result

        results: dict[str, Any] = {}
        for signal in task_enqueued, task_started, task_finished:
            signal.connect(receive)
        bad = tasks.divide.enqueue(1, 0)
        good = tasks.divide.using(queue_name="urgent").enqueue(6, b=3)
        late = tasks.divide.using(run_after=timezone.now() + timedelta(hours=1)).enqueue(1, 1)
        self.assertEqual([status for _, status, _ in seen], ["READY"] * 3)
        seen.clear()
        call_command("streamd_work", "--until-empty")
        retries = [("default", "RUNNING", attempt) for attempt in (1, 2, 3)]
        self.assertEqual(
            seen, [("urgent", "RUNNING", 1), ("urgent", "SUCCESSFUL", 1), *retries, ("default", "FAILED", 3)]
        )
        self.assertIs(results[bad.id].errors[0].exception_class, ZeroDivisionError)
        status = default_task_backend.status
        self.assertEqual([status(good.id, "urgent").state, status(bad.id).state], ["done", "dead"])
        self.assertEqual(status(late.id).state, "delayed")

    def test_ids_are_unique(self) -> None:
        started = []

        def receive(task_result: Any, **_: object) -> None:
            started.append(task_result.id)

        task_started.connect(receive)
        names = "default", "mail@eu", "x" * 60 + "a", "x" * 60 + "b"
        for name in names:  # the next entries get the same id
            client.xadd("{tasks}:" + name, {"n": 1}, "9000000000000-0")
            client.xdel("{tasks}:" + name, "9000000000000-0")
        with with_queues(*names):
            ids = [tasks.divide.using(queue_name=name).enqueue(1, 1).id for name in names]
            self.assertEqual(ids[:2], ["9000000000000-1", "9000000000000-1@mail@eu"])
            self.assertEqual(len({id for id in ids if len(id) < 64}), 4)
            self.assertRaises(redis.ResponseError, Queue(client, "{tasks}:default").cancel, ids[1])
            self.assertTrue(Queue(client, "{tasks}:" + names[3]).cancel(ids[3]))
            call_command("streamd_work", "--until-empty")
            self.assertEqual(started, ids[:3])
            self.assertEqual([default_task_backend.status(id).state for id in ids], ["done"] * 3 + ["deleted"])
            self.assertEqual(default_task_backend.status(ids[0], names[3]).state, "deleted")

    def test_ids_with_one_queue_or_any(self) -> None:
        with with_queues("mail"):
            self.assertNotIn("@", tasks.divide.using(queue_name="mail").enqueue(1, 1).id)
        with with_queues():
            id = tasks.divide.using(queue_name="mail").enqueue(1, 1).id
            self.assertEqual((id[-5:], default_task_backend.status(id).state), ("@mail", "waiting"))

    def test_a_periodic_task(self) -> None:
        values = []

        def receive(task_result: Any, **_: object) -> None:
            values.append(task_result.return_value)

        task_finished.connect(receive)
        queue = Queue(client, "{tasks}:default")
        Job(tasks.divide.module_path, dict).schedule(queue, "leap", {"args": [6, 3]}, cron="0 3 29 2 *")
        client.execute_command("XSCHEDULE", "RUN", queue.stream, "leap")
        call_command("streamd_work", "--until-empty")
        self.assertEqual(values, [2])

    def test_a_second_ctrl_c(self) -> None:
        result = tasks.press_ctrl_c.enqueue()
        call_command("streamd_work", "--stop-timeout", "3600")
        self.assertEqual(default_task_backend.status(result.id).state, "retrying")

    def test_only_tasks_run(self) -> None:
        names = "tasks.divide", "os.getpid", "tasks.missing", "unittest.__main__.x", "", ".x"
        for name in names:
            client.xadd("{tasks}:default", {"job": name, "data": '{"args":[1,2]}'})
        call_command("streamd_work", "default", "--until-empty")
        letters = client.xrange("{tasks}:default:dead")
        self.assertCountEqual(
            [(f["job"], f["dlq-deliveries"]) for _, f in letters], [(name, "3") for name in names[1:]]
        )

    def test_what_is_not_supported(self) -> None:
        self.assertRaisesRegex(InvalidTask, "priority", tasks.divide.using, priority=1)
        self.assertRaises(NotImplementedError, tasks.divide.enqueue(1, 1).refresh)
        self.assertRaisesRegex(InvalidTask, "could not import", task(undecorated).enqueue)
        self.assertRaisesRegex(TypeError, "datetime", tasks.divide.enqueue, timezone.now(), 1)

    def test_slips(self) -> None:
        self.assertRaisesRegex(CommandError, "no queue mail", call_command, "streamd_work", "mail")
        self.assertRaisesRegex(CommandError, "BACKEND", call_command, "streamd_work", "--backend", "other")
        self.assertRaisesRegex(CommandError, "concurrency takes", call_command, "streamd_work", "--concurrency", "0")
        with with_options(URL="redis://"):
            self.assertRaisesRegex(ImproperlyConfigured, "no option URL", tasks.divide.enqueue, 1, 1)

    def test_a_stop_cancels_a_coroutine(self) -> None:
        result = tasks.stop_worker_and_hang.enqueue({1: 2})
        call_command("streamd_work", "--stop-timeout", "0")
        self.assertEqual(default_task_backend.status(result.id).state, "retrying")

    def test_a_deadline(self) -> None:
        with with_options(url="unix:///nowhere", timeout=0.05):
            self.assertRaisesRegex(UnavailableError, "nothing was added", tasks.divide.enqueue, 1, 1)

    def test_without_a_server(self) -> None:
        fake = FakeClient()
        with with_options(client=fake):
            tasks.divide.enqueue(1, 0)
            self.assertRaises(ZeroDivisionError, fake.run, default_task_backend.handle, *fake.added())

    def test_health_and_stop(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as free:
            address = f"127.0.0.1:{free.getsockname()[1]}"
        worker = self.enterContext(
            subprocess.Popen([sys.executable, "-m", "django", "streamd_work", "--health", address])
        )
        self.addCleanup(worker.kill)
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        while worker.poll() is None:
            with suppress(OSError), opener.open(f"http://{address}/ready") as reply:
                self.assertEqual(reply.read(), b"ready\n")
                break
            time.sleep(0.05)
        worker.terminate()
        self.assertEqual(worker.wait(), 0)


class Caches(unittest.TestCase):
    def setUp(self) -> None:
        client.flushall()
        tasks.connections.clear()
        working = {"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": os.environ["STREAMD_URL"]}
        self.enterContext(override_settings(CACHES={"default": working, "unused": {"BACKEND": "no.such.Cache"}}))

    def test_tasks(self) -> None:
        for _ in range(20):
            tasks.use_cache_async.enqueue()
            tasks.use_cache.enqueue()
        call_command("streamd_work", "--until-empty", "--concurrency", "4")
        self.assertEqual(len(tasks.connections), 40)
        self.assertLessEqual(len(set(tasks.connections)), 4)

    def test_middleware(self) -> None:
        async def coroutine(m: Message) -> None:
            await tasks.use_cache_async.func()

        queue = Queue(client, "orders")
        for handler in (lambda m: tasks.use_cache.func()), coroutine, (lambda m: coroutine(m)):
            tasks.connections.clear()
            queue.add_many([{"n": 1}] * 20)
            queue.work("g", handler, middleware=[database_connections], concurrency=4, attempts=1, until_empty=True)
            self.assertEqual(len(tasks.connections), 20)
            self.assertLessEqual(len(set(tasks.connections)), 4)
