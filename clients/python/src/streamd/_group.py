"""A worker's consumer group in one stream: creates it, and follows its options."""

import json
import math
import re
import threading
from contextlib import suppress
from logging import INFO, WARNING
from typing import Any

from redis import ResponseError

from ._keep import Keeper
from ._link import Retrier, code
from ._options import Settings
from ._values import pairs, parse_ms, quote_word

_RETENTION = "DELETEACKED", "MAXLEN", "MAXAGE", "MAXBYTES", "TTL", "TTLFIELD"


class Group:
    def __init__(self, stream: str, settings: Settings) -> None:
        self.stream = stream
        self.where = stream, settings.group
        self.lease = math.inf  # seconds for which a delivery lasts without a heartbeat
        self.max_attempts = 0  # MAXDELIVER; 0: no limit
        self._settings = settings
        self._options: dict[str, str] = {}
        self._lock = threading.Lock()  # guards _warned_jobs
        self._warned_jobs: set[str] = set()
        self._keeper = Keeper(stream, settings.keep, self.log) if settings.keep else None

    def log(self, level: int, event: str, exc_info: BaseException | None = None, **details: object) -> None:
        details = {"stream": self.stream, "group": self._settings.group, **details}
        text = " ".join(f"{name}={_quote(value)}" for name, value in details.items())
        self._settings.logger.log(level, f"{event} %s", text, exc_info=exc_info)

    def join(self, server: Retrier) -> None:
        """Creates the group only if it is missing, which takes memory and a permission."""
        wanted = self._settings.group_options
        try:
            self._fetch(server)
        except ResponseError as error:
            if code(error) not in ("NOGROUP", "ERR"):
                raise
            self._create(server, [word for pair in wanted.items() for word in pair])
        # No delivery has this id. A worker that may not acknowledge must fail before it runs a handler.
        server.call("XDELIVERY", *self.where, "EXTEND", "IDS", 1, "0-0", "1:1")
        self.maintain(server)
        for name, value in wanted.items():
            old = self._options[name]
            if _in_ms(old) != _in_ms(value):
                self._set(server, name, value)
                self.log(INFO, "changed an option", None, **{"option": name, "from": old, "to": self._options[name]})
        self._warn_of_quick_attempts(server)
        self._warn_of_retention(server)

    def maintain(self, server: Retrier) -> None:
        """Restores the options that the worker needs."""
        if self._options["VISIBILITY"] == "0":
            self._set(server, "RETRY", "yes")
            if self._options["VISIBILITY"] == "0":
                raise ValueError("the group or its policy sets VISIBILITY 0, so no message would be retried")
            self.log(WARNING, "switched RETRY on")
        if self._keeper:
            self._keeper.check(server)

    def update(self, reply: list[Any]) -> None:
        """Takes the reply of XGROUP CFGGET."""
        self._options = pairs(reply)
        self.max_attempts = int(self._options.get("MAXDELIVER", 0))
        self.lease = min(parse_ms(self._options.get(name, "0")) or math.inf for name in ("VISIBILITY", "SINGLE")) / 1000

    def visibility_ms(self) -> int:
        return parse_ms(self._options["VISIBILITY"])

    def backoff_ms(self) -> tuple[int, ...]:
        return tuple(map(parse_ms, self._options["BACKOFF"].split(",")))

    def check_attempts(self, job: str, attempts: int) -> None:
        """Warns once of a job that wants more attempts than MAXDELIVER."""
        if not 0 < self.max_attempts < attempts:
            return
        with self._lock:
            if job in self._warned_jobs:
                return
            self._warned_jobs.add(job)
        event = "the job wants more attempts than its group allows"
        fix = f"XGROUP CFGSET {' '.join(map(quote_word, self.where))} MAXDELIVER {attempts}"
        self.log(WARNING, event, job=job, attempts=attempts, limit=self.max_attempts, fix=fix)

    def is_empty(self, server: Retrier) -> bool:
        """Call it after a read that got nothing, because the server does not always know the lag."""
        rows = map(pairs, server.call("XINFO", "GROUPS", self.stream))
        return any(row["name"] == self._settings.group and not row["pending"] and not row["lag"] for row in rows)

    def _fetch(self, server: Retrier) -> None:
        self.update(server.call("XGROUP", "CFGGET", *self.where))

    def _create(self, server: Retrier, options: list[str]) -> None:
        try:
            server.call("XGROUP", "CREATE", *self.where, 0, "MKSTREAM", "RETRY", "yes", *options)
        except ResponseError as error:
            if code(error) != "BUSYGROUP":
                raise
        self._fetch(server)

    def _set(self, server: Retrier, name: str, value: str) -> None:
        try:
            server.call("XGROUP", "CFGSET", *self.where, name, value)
        except ResponseError as error:
            if code(error) == "NOPERM":
                raise ValueError(f"the group needs {name} {value}: {error}") from error
            raise
        self._fetch(server)

    def _warn_of_retention(self, server: Retrier) -> None:
        with suppress(ResponseError):  # a worker needs no permission for XCFGGET
            options = pairs(server.call("XCFGGET", self.stream))
            if self._settings.keep is not None:
                if self._settings.keep != "0ms" and options["DELETEACKED"] == "yes":
                    self.log(WARNING, "DELETEACKED wins over KEEP")
            elif "KEEP" not in options and all(options[name] in ("no", "0", "") for name in _RETENTION):
                fix = f"pass keep=timedelta(days=1), or send XCFGSET {quote_word(self.stream)} KEEP 1d"
                self.log(WARNING, "finished messages are never deleted", fix=fix)

    def _warn_of_quick_attempts(self, server: Retrier) -> None:
        options = self._options
        chosen = "BACKOFF" in self._settings.group_options or options.get("RETRY") == "yes"
        if chosen or options["BACKOFF"] != "1s" or not 2 <= int(options["MAXDELIVER"]) <= 60:
            return
        with suppress(ResponseError):
            if any(
                row[0] == "BACKOFF" and row[2] != "default" for row in server.call("XPOLICY", "EXPLAIN", *self.where)
            ):
                return
        fix = f"XGROUP CFGSET {' '.join(map(quote_word, self.where))} RETRY yes"
        self.log(WARNING, "attempts end within seconds", fix=fix)


def _in_ms(value: str) -> str:
    """Gives equal durations in the value of an option the same spelling."""
    return re.sub(r"\d+[a-z]+", lambda match: str(parse_ms(match[0])), value)


def _quote(value: object) -> str:
    text = str(value)
    return text if re.fullmatch(r"[\w.,:{}/-]+", text) else json.dumps(text, ensure_ascii=not text.isprintable())
