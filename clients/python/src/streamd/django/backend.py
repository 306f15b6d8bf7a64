"""The backend for django.tasks. A task is a job with the task's dotted path as its name."""

import asyncio
import dataclasses
import functools
import hashlib
import inspect
import json
import time
import traceback
from collections.abc import Callable, Coroutine, Iterable, Mapping, Sequence
from datetime import UTC, datetime, timedelta
from typing import Any, Unpack

import redis
from asgiref.sync import async_to_sync
from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from django.tasks import DEFAULT_TASK_QUEUE_NAME, Task, TaskContext, TaskResult, TaskResultStatus
from django.tasks.backends.base import BaseTaskBackend
from django.tasks.base import TaskError
from django.tasks.exceptions import InvalidTask
from django.tasks.signals import task_enqueued, task_finished, task_started
from django.utils import timezone
from django.utils.module_loading import import_string

from .. import Job, Message, Queue, Status, WorkOptions
from .._handlers import check_result
from .._router import unknown_job
from .._server import Client
from .._state import TICK
from .._values import nonempty
from . import database_connections

_MAX_ID = 63  # Django demands fewer than 64 characters
_DEFAULTS: dict[str, Any] = {
    "url": "redis://127.0.0.1:6379",
    "client": None,
    "timeout": 5,
    "prefix": "{tasks}:",
    "group": "django",
    "add_middleware": (),
    "worker": {},
}


@dataclasses.dataclass
class _Arguments:
    args: list[Any] = dataclasses.field(default_factory=list)
    kwargs: dict[str, Any] = dataclasses.field(default_factory=dict)
    enqueued_at: float | None = None  # Unix seconds


class StreamdBackend(BaseTaskBackend):
    supports_defer = True
    supports_async_task = True
    supports_get_result = False
    supports_priority = False

    def __init__(self, alias: str, params: Mapping[str, Any]) -> None:
        super().__init__(alias, params)
        given = params.get("OPTIONS", {})
        for name in given.keys() - _DEFAULTS.keys():
            raise ImproperlyConfigured(f"TASKS[{alias!r}] has no option {name}, only {', '.join(_DEFAULTS)}")
        if "url" in given and "client" in given:
            raise ImproperlyConfigured(f"TASKS[{alias!r}] takes either url or client")
        self._options = _DEFAULTS | given
        self._queue_names = list(params.get("QUEUES") or [DEFAULT_TASK_QUEUE_NAME])  # `queues` has no order

    def enqueue(self, task: Task, args: Sequence[Any], kwargs: Mapping[str, Any]) -> TaskResult:
        self.validate_task(task)
        if task.module_path.startswith("__main__.") or not isinstance(import_string(task.module_path), Task):
            raise InvalidTask(f"A worker could not import the task as {task.module_path}: use @task in a module.")
        result = self._result(task, "", _Arguments(list(args), dict(kwargs), time.time()))
        delay = task.run_after.timestamp() - time.time() if task.run_after else 0
        args, kwargs = json.loads(json.dumps([result.args, result.kwargs]))  # Django lets keys become texts
        arguments = _Arguments(list(args), dict(kwargs), time.time())
        id = Job(task.module_path, _Arguments).add(self._queue(task.queue_name), arguments, delay=delay)
        _update(result, id=self._task_id(id, task.queue_name))
        task_enqueued.send(type(self), task_result=result)
        return result

    def status(self, id: str, queue_name: str = DEFAULT_TASK_QUEUE_NAME) -> Status:
        """Returns the state of a task by the id of its TaskResult. A queue in the id wins over `queue_name`."""
        entry, _, suffix = nonempty("id", id).partition("@")
        if suffix:  # a name, or its hash
            names = queue_name, *self.queues
            queue_name = next((name for name in names if self._task_id(entry, name) == id), suffix)
        return self._queue(queue_name).status(id, self._options["group"])

    def work(self, queue_names: Sequence[str] = (), **options: Unpack[WorkOptions]) -> None:
        """Runs a worker for these queues, the most urgent first, or for all QUEUES."""
        first, *others = queue_names or self._queue_names
        for name in first, *others:
            if self.queues and name not in self.queues:
                raise ValueError(f"TASKS[{self.alias!r}] has no queue {name}, only {', '.join(self._queue_names)}")
        chosen = {"keep": timedelta(days=1), **self._options["worker"], **options}
        chosen["middleware"] = [database_connections, *_imported(chosen.get("middleware", ()))]
        chosen["lower_priority"] = [self._options["prefix"] + name for name in others]
        self._queue(first).work(self._options["group"], self.handle, **chosen)

    def handle(self, message: Message) -> None:
        """Is the worker's handler. It sends task_finished once the task has succeeded or is dead."""
        queue_name = message.stream.removeprefix(self._options["prefix"])
        task = _find(message).using(queue_name=queue_name, backend=self.alias)
        result = self._result(task, self._task_id(message.id, queue_name), message.json(_Arguments))
        now = timezone.now()
        _update(result, status=TaskResultStatus.RUNNING, started_at=now, last_attempted_at=now)
        result.worker_ids.extend([self._options["group"]] * message.attempt)  # Django counts attempts so
        task_started.send(type(self), task_result=result)
        context = [TaskContext(task_result=result)] if task.takes_context else []
        try:
            value = task.func(*context, *result.args, **result.kwargs)
            if inspect.iscoroutine(value):  # the ORM's calls come back to this thread, and its connection
                value = async_to_sync(_until_cancelled)(value, message)
            check_result(value)
        except BaseException as error:
            if message.outcome(error) == "dead":
                path = f"{type(error).__module__}.{type(error).__qualname__}"
                result.errors.append(TaskError(exception_class_path=path, traceback=traceback.format_exc()))
                self._finish(result, TaskResultStatus.FAILED)
            raise
        _update(result, _return_value=value)
        self._finish(result, TaskResultStatus.SUCCESSFUL)

    def _task_id(self, entry: str, queue_name: str) -> str:
        """Returns an id that is unique in the backend. That of an entry is unique only in its stream."""
        if queue_name == DEFAULT_TASK_QUEUE_NAME or len(self.queues) == 1:
            return entry
        id = entry + "@" + queue_name  # formatting gives the name of an enum of strings
        return id if len(id) <= _MAX_ID else f"{entry}@{hashlib.sha256(queue_name.encode()).hexdigest()[:16]}"

    def _finish(self, result: TaskResult, status: Any) -> None:
        _update(result, status=status, finished_at=timezone.now())
        task_finished.send_robust(type(self), task_result=result)  # a failing receiver must not repeat the task

    def _queue(self, name: str) -> Queue:
        options = self._options
        client = _client(options["client"], options["url"])
        middleware = _imported(options["add_middleware"])
        return Queue(client, options["prefix"] + name, timeout=options["timeout"], add_middleware=middleware)

    def _result(self, task: Task, id: str, arguments: _Arguments) -> TaskResult:
        zone = UTC if settings.USE_TZ else None
        return TaskResult(
            task=task,
            id=id,
            status=TaskResultStatus.READY,
            enqueued_at=datetime.fromtimestamp(arguments.enqueued_at, zone) if arguments.enqueued_at else None,
            started_at=None,
            finished_at=None,
            last_attempted_at=None,
            args=arguments.args,
            kwargs=arguments.kwargs,
            backend=self.alias,
            errors=[],
            worker_ids=[],
        )


@functools.cache
def _client(source: str | Client | Callable[[], Client] | None, url: str) -> Client:
    """Returns one client for the process, because Django makes a backend for each thread and task."""
    if source is None:
        return redis.Redis.from_url(url)
    (found,) = _imported([source])
    client: Client = found() if callable(found) else found
    return client


def _imported(items: Iterable[Any]) -> list[Any]:
    if isinstance(items, str):
        raise ImproperlyConfigured(f"middleware takes a list, not {items!r}")
    return [import_string(item) if isinstance(item, str) else item for item in items]


def _find(message: Message) -> Task:
    """Returns the task of a message. Only a Task runs, whatever else the name leads to."""
    if "__main__" in message.name.split("."):  # its import would run a program
        raise unknown_job(message)
    try:
        task = import_string(message.name)
    except ImportError as error:
        raise unknown_job(message) from error
    if not isinstance(task, Task):
        raise unknown_job(message)
    return task


async def _until_cancelled(coroutine: Coroutine[Any, Any, object], message: Message) -> object:
    running = asyncio.create_task(coroutine)
    while not running.done() and not message.cancelled.is_set():
        await asyncio.wait([running], timeout=TICK)
    running.cancel()
    try:
        return await running
    except asyncio.CancelledError:
        raise TimeoutError("the task was cancelled") from None


def _update(result: TaskResult, **values: object) -> None:
    """Django leaves it to backends to change a TaskResult, which is frozen."""
    for name, value in values.items():
        object.__setattr__(result, name, value)
