"""A client of pymemcache that has given up all its servers fails each call for up to two minutes."""

import sys
from typing import Any


def try_again(backend: object, error: BaseException) -> None:
    """Gives each server one more try if a job has failed for that reason.

    A new client would not do. It answers with misses for seconds before it gives up, so a job could take an outage
    for a lock that is held.
    """
    pymemcache = sys.modules.get("pymemcache")
    client: Any = getattr(backend, "__dict__", {}).get("_cache")  # the property would make a client
    if pymemcache is None or not isinstance(client, pymemcache.HashClient):
        return
    dead = getattr(client, "_dead_clients", {})
    if len(dead) < len(client.clients) or not _comes_from(error, pymemcache.MemcacheError):
        return
    for server in list(dead):
        dead.pop(server, None)
        client.add_server(server)
        if client.retry_attempts > 0:
            client._failed_clients[server] = {"attempts": client.retry_attempts - 1, "failed_time": 0}


def _comes_from(error: BaseException, kind: type) -> bool:
    errors = [error]
    seen = set()  # a member of a group can have the group as its context
    while errors:
        error = errors.pop()
        if isinstance(error, kind):
            return True
        if id(error) not in seen:
            seen.add(id(error))
            errors.extend(error.exceptions if isinstance(error, BaseExceptionGroup) else ())
            errors.extend(cause for cause in (error.__cause__, error.__context__) if cause is not None)
    return False
