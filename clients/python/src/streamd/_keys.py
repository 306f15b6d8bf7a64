"""The keys of a job. The libraries of all languages spell them alike."""

import reprlib
from collections.abc import Callable
from typing import Generic, TypeVar
from uuid import UUID

from ._queue import AddOptions
from ._router import is_async
from ._values import Duration, milliseconds

T = TypeVar("T")

KeyFunction = Callable[[T], str | int | UUID]


class Keys(Generic[T]):
    def __init__(
        self,
        job: str,
        idempotency_key: KeyFunction[T] | None,
        unique: KeyFunction[T] | None,
        debounce: tuple[KeyFunction[T], Duration] | None,
    ) -> None:
        if idempotency_key is not None:
            _check_function("idempotency_key", idempotency_key)
        if unique is not None:
            _check_function("unique", unique)
        if debounce is not None:
            if unique is not None:
                raise ValueError("a job takes either unique or debounce")
            if not isinstance(debounce, tuple) or len(debounce) != 2:
                raise TypeError("debounce of a job takes a function and a delay, such as (lambda doc: doc.id, 10)")
            _check_function("debounce", debounce[0])
            milliseconds("debounce", debounce[1], 1)
        self.declared = bool(idempotency_key or unique or debounce)
        self._job = job
        self._idempotency_key = idempotency_key
        self._unique = unique
        self._debounce = debounce

    def options(self, value: T, given: AddOptions) -> AddOptions:
        """Returns the options of a call with the keys of a payload. The call's own keys win."""
        options = given.copy()
        if self._idempotency_key and given.get("idempotency_key") in (None, ""):
            options["idempotency_key"] = self._spell("idempotency_key", self._idempotency_key(value))
        if given.get("unique") is None and given.get("debounce") is None:
            if self._unique:
                options["unique"] = self._spell("unique", self._unique(value))
            elif self._debounce:
                key_of, wait = self._debounce
                options["debounce"] = self._spell("debounce", key_of(value)), wait
        return options

    def _spell(self, option: str, key: object) -> str:
        """The length keeps the job "a" with the key "b:c" apart from the job "a:b" with the key "c"."""
        if isinstance(key, UUID):
            key = str(key)
        elif isinstance(key, int) and not isinstance(key, bool):
            key = str(int(key))
        if not isinstance(key, str) or not key:
            wanted = "a str that is not empty, an int or a UUID"
            raise ValueError(f'{option} of the job "{self._job}" must return {wanted}, not {reprlib.repr(key)}')
        size = len(self._job.encode(errors="surrogateescape"))
        return ":".join(["job", str(size), self._job, key])  # formatting gives the name of an enum of strings


def _check_function(option: str, function: object) -> None:
    if not callable(function) or is_async(function):
        raise TypeError(f"{option} of a job takes a plain function of the payload, not {function!r}")
