"""Sets the option KEEP of a stream. No refusal stops the worker."""

import math
import time
from collections.abc import Callable
from logging import INFO, WARNING
from typing import NamedTuple

from redis import ResponseError

from ._link import Retrier, code
from ._values import pairs, parse_ms, quote_word

# Changes KEEP from ARGV[1] to ARGV[2], and if ARGV[3] is 1, only for a stream with one group. It
# returns 0 if another service came between the worker's reads and this write.
_SCRIPT = """
local options, keep = redis.call('XCFGGET', KEYS[1]), ''
for i = 1, #options, 2 do
  if options[i] == 'KEEP' then
    keep = options[i + 1]
  end
end
if keep ~= ARGV[1] or ARGV[3] == '1' and #redis.call('XINFO', 'GROUPS', KEYS[1]) > 1 then
  return 0
end
redis.call('XCFGSET', KEYS[1], 'KEEP', ARGV[2])
return 1"""
_TRIES = 4


class _Change(NamedTuple):
    old: str
    max_age: str
    may_shorten: bool


class Keeper:
    def __init__(self, stream: str, keep: str, log: Callable[..., None]) -> None:
        self._stream = stream
        self._keep = keep
        self._log = log
        self._due = 0.0
        self._seen = ""  # the last KEEP that was in force; it still counts after the stream has lost it
        self._decided = False  # the stream has had the worker's value, or the worker has left a longer one
        self._denied = False  # a further check cannot help
        self._warned = False

    def check(self, server: Retrier) -> None:
        """Replaces another value only once, so that two workers do not take turns."""
        if self._denied or time.monotonic() < self._due:
            return
        self._due = time.monotonic() + 60
        scripts = True
        for _ in range(_TRIES):
            change = self._plan(server)
            if not change:
                return
            if not scripts or self._denied:
                self._set(server, change)
                return
            try:
                if server.call("EVAL", _SCRIPT, 1, self._stream, change.old, self._keep, int(change.may_shorten)):
                    self._report(change)
                    return
            except ResponseError:  # a worker needs no permission for EVAL
                scripts = False

    def _plan(self, server: Retrier) -> _Change | None:
        """Reads the stream's options, and returns a change if the worker should set KEEP."""
        options = {}
        doubt = None
        try:
            options = pairs(server.call("XCFGGET", self._stream))
        except ResponseError as error:
            doubt = error
            self._denied = code(error) == "NOPERM"
            if not self._denied or self._decided:
                return None
        old = options.get("KEEP", "")
        self._seen = old or self._seen
        if old and (self._decided or _ms(old) == _ms(self._keep)):
            self._decided = True
            return None
        may_shorten = _ms(self._keep) < _ms("forever" if doubt else self._seen)
        try:
            if not may_shorten or len(server.call("XINFO", "GROUPS", self._stream)) == 1:
                return _Change(old, options.get("MAXAGE", ""), may_shorten)
        except ResponseError as error:
            doubt = doubt or error
        self._decided = True
        cause = f"other groups may need more: {doubt}" if doubt else "the stream has other groups"
        fix = f"XCFGSET {quote_word(self._stream)} KEEP {self._keep}"
        self._warn_once("did not shorten KEEP", **{"from": self._seen, "to": self._keep, "cause": cause, "fix": fix})
        return None

    def _set(self, server: Retrier, change: _Change) -> None:
        try:
            server.call("XCFGSET", self._stream, "KEEP", self._keep)
        except ResponseError as error:
            self._denied |= code(error) == "NOPERM"
            self._warn_once("cannot set KEEP", error=error)
        else:
            self._report(change)

    def _report(self, change: _Change) -> None:
        self._decided = True
        self._seen = self._keep
        self._log(INFO, "changed an option", **{"option": "KEEP", "from": change.old, "to": self._keep})
        by_age = 0 < _ms(change.max_age) < _ms(change.old or "forever")
        option, value = ("MAXAGE", change.max_age) if by_age else ("KEEP", change.old)
        if _ms(self._keep) < _ms(value):
            self._log(WARNING, "shortened the retention", **{"from": f"{option} {value}", "to": f"KEEP {self._keep}"})

    def _warn_once(self, event: str, **details: object) -> None:
        if not self._warned:
            self._warned = True
            self._log(WARNING, event, **details)


def _ms(value: str) -> float:
    return math.inf if value == "forever" else parse_ms(value or "0")
