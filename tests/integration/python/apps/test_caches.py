"""Django's cache clients from one job to the next, with the real backends."""

import asyncio
import getpass
import os
import socket
import subprocess
import tempfile
import time
import unittest
from collections.abc import Callable
from typing import Any

import redis
from asgiref.sync import sync_to_async
from django.conf import settings
from django.core.cache import cache
from django.core.cache.backends.redis import RedisCache
from django.test import override_settings

from streamd import Message, Queue
from streamd.django import database_connections

settings.configure()
MEMCACHED = "django.core.cache.backends.memcached.PyMemcacheCache"
URL = os.environ["STREAMD_URL"]
client: Any = redis.from_url(URL)


class OwnClose(RedisCache):
    def close(self, **kwargs: Any) -> None:
        super().close(**kwargs)


class InThread(unittest.TestCase):
    def handler(self, job: Callable[[], None]) -> Any:
        return lambda m: job()

    def work(self, backend: str, location: str, count: int, job: Callable[[], None], **options: object) -> None:
        queue = Queue(client, self.id())
        queue.add_many([{"n": 1}] * count)
        with override_settings(CACHES={"default": {"BACKEND": backend, "LOCATION": location, "OPTIONS": options}}):
            queue.work("g", self.handler(job), middleware=[database_connections], attempts=1, until_empty=True)

    def start_memcached(self, path: str) -> None:
        server = self.enterContext(subprocess.Popen(["memcached", "-s", path, "-u", getpass.getuser()]))
        self.addCleanup(server.kill)
        with socket.socket(socket.AF_UNIX) as probe:
            while probe.connect_ex(path) and server.poll() is None:
                time.sleep(0.01)

    def test_memcached_returns_with_the_options_of_the_manual(self) -> None:
        self.assertEqual(self.outage(6, retry_attempts=0, dead_timeout=0), ["failed"] * 6 + [1] * 4)

    def test_short_outage_of_memcached_gives_misses(self) -> None:
        self.assertEqual(self.outage(3, retry_timeout=3600)[:3], ["failed", None, None])

    def outage(self, away: int, **options: object) -> list[object]:
        """Starts memcached after some jobs, runs four more, and returns what each has read."""
        path = self.enterContext(tempfile.TemporaryDirectory()) + "/socket"
        seen: list[object] = []

        def job() -> None:
            if len(seen) == away:
                self.start_memcached(path)
            seen.append("failed")
            try:
                cache.set("n", 1)
                seen[-1] = cache.get("n")
            except Exception as error:
                raise RuntimeError("no cache") from error

        self.work(MEMCACHED, path, away + 4, job, **options)
        return seen

    def test_one_of_two_memcached_is_away(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory())
        self.start_memcached(folder + "/here")
        seen: list[int] = []

        def job() -> None:
            for n in range(50):
                cache.set(f"key{n}", n)
            seen.append(len(cache.get_many([f"key{n}" for n in range(50)])))

        self.work(MEMCACHED, f"{folder}/here;{folder}/away", 5, job, retry_attempts=0)
        self.assertEqual(seen, [50] * 4)

    def test_memcached_keeps_its_client_after_other_errors(self) -> None:
        clients: list[object] = []

        def job() -> None:
            clients.append(cache._cache)
            raise ValueError("not the cache's fault")

        self.work(MEMCACHED, "/nowhere", 3, job)
        self.assertEqual(clients, [clients[0]] * 3)

    def test_subtasks_share_a_client_of_memcached(self) -> None:
        clients: list[object] = []

        async def subtask() -> None:
            clients.append(cache._cache)

        async def job() -> None:
            await asyncio.gather(subtask(), subtask())

        self.work(MEMCACHED, "/nowhere", 2, lambda: asyncio.run(job()))
        self.assertEqual(clients, [clients[0]] * 4)

    def test_redis_connects_once(self) -> None:
        ids: list[int] = []
        for backend, job in {
            "django.core.cache.backends.redis.RedisCache": lambda: ids.append(cache._cache.get_client().client_id()),
            "test_caches.OwnClose": lambda: ids.append(cache._cache.get_client().client_id()),
            "django_redis.cache.RedisCache": lambda: ids.append(cache.client.get_client().client_id()),
        }.items():
            with self.subTest(backend):
                ids.clear()
                self.work(backend, URL, 20, job)
                self.assertEqual(ids, [ids[0]] * 20)

    def test_django_redis_keeps_a_client_with_its_own_connection(self) -> None:
        clients: list[object] = []
        self.work(
            "django_redis.cache.RedisCache",
            URL,
            20,
            lambda: clients.append(cache.client.get_client()),
            REDIS_CLIENT_KWARGS={"single_connection_client": True},
        )
        self.assertEqual(clients, [clients[0]] * 20)


class InTask(InThread):
    def handler(self, job: Callable[[], None]) -> Any:
        async def handle(m: Message) -> None:
            await sync_to_async(job)()

        return handle
