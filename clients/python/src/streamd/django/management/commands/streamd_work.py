"""The worker for django.tasks."""

import logging
import threading
from argparse import ArgumentParser
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from django.core.management.base import BaseCommand, CommandError

from .... import Probe, WorkerError


class Command(BaseCommand):
    help = "Runs the tasks of django.tasks until SIGINT or SIGTERM."

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("queues", nargs="*", help="the most urgent first; the default is all QUEUES")
        parser.add_argument("--backend", default="default", help="a name in the setting TASKS")
        parser.add_argument("--concurrency", type=int, help="so many tasks run at once, each in a thread")
        parser.add_argument("--stop-timeout", type=float, help="seconds that tasks may go on at a stop; 5 by default")
        parser.add_argument("--until-empty", action="store_true", default=None, help="stop when no task is left")
        parser.add_argument("--health", metavar="HOST:PORT", help="serve /alive and /ready for probes")

    def handle(self, *args: object, **flags: Any) -> None:
        backend = _backend(flags["backend"])
        options = {
            name: flags[name] for name in ("concurrency", "stop_timeout", "until_empty") if flags[name] is not None
        }
        logger = logging.getLogger("streamd")
        if not logger.hasHandlers():  # Django's default logging has only its own loggers
            logger.addHandler(logging.StreamHandler())
            logger.setLevel(logging.INFO if flags["verbosity"] else logging.WARNING)
        if flags["health"]:
            options["probe"] = _serve_health(flags["health"])
        try:
            backend.work(flags["queues"], **options)
        except WorkerError as error:
            advice = "; a longer --stop-timeout would let it finish" if "still runs" in str(error) else ""
            raise CommandError(f"{error}{advice}") from error
        except (TypeError, ValueError) as error:
            raise CommandError(error) from error


def _backend(alias: str) -> Any:
    try:
        from django.tasks import task_backends

        from ...backend import StreamdBackend
    except ModuleNotFoundError as error:
        raise CommandError("this command needs django.tasks, which came with Django 6") from error
    backend = task_backends[alias] if alias in task_backends.settings else None
    if not isinstance(backend, StreamdBackend):
        raise CommandError(f'set TASKS[{alias!r}]["BACKEND"] to "streamd.django.backend.StreamdBackend"')
    return backend


def _serve_health(address: str) -> Probe:
    probe = Probe()

    class Handler(BaseHTTPRequestHandler):
        timeout = 5

        def do_GET(self) -> None:
            health = probe.health()
            passes = {"/alive": health.alive, "/ready": health.ready}.get(self.path.partition("?")[0])
            self.send_response({True: 200, False: 503, None: 404}[passes])
            self.send_header("Content-Type", "text/plain; charset=utf-8")
            self.end_headers()
            self.wfile.write(f"{health.reason or 'ready'}\n".encode())

        def log_message(self, format: str, *args: object) -> None:
            """Keeps probes out of the log."""

    host, _, port = address.rpartition(":")
    try:
        server = ThreadingHTTPServer((host, int(port)), Handler)
    except (OSError, ValueError, OverflowError) as error:
        raise CommandError(f"--health {address}: {error}") from error
    threading.Thread(target=server.serve_forever, name="streamd-health", daemon=True).start()
    return probe
