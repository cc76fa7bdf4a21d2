"""What the cache and follow share: connections, their errors, and prefixes."""

import logging
import os
import random
import re
from collections.abc import Iterable
from typing import Any

import redis
from redis.connection import parse_url

Key = str | bytes
Address = tuple[str, int]

#: How long a server may be silent, in seconds, beyond the time that a request asks it to wait.
PATIENCE = 3.0

log = logging.getLogger("kevy")


class Error(redis.RedisError):
    """The server can't be followed. The message has the cause."""


class Unavailable(redis.RedisError):
    """The server answers, but can't be followed just now."""


def encode(key: Key) -> bytes:
    return key.encode() if isinstance(key, str) else key


def check_prefixes(prefix: Key | Iterable[Key]) -> tuple[bytes, ...]:
    prefixes = tuple(map(encode, [prefix] if isinstance(prefix, str | bytes) else prefix))
    if not prefixes:
        raise ValueError('no prefix: name one, or "" for all keys')
    for text in (p.decode(errors="replace") for p in prefixes):
        if "*" in text:
            raise ValueError(f"a prefix is not a pattern: use {text.partition('*')[0]!r} in place of {text!r}")
    return prefixes


def prefix_options(prefixes: Iterable[bytes]) -> list[Key]:
    return [word for prefix in prefixes for word in (b"PREFIX", prefix)]


def fields(reply: list[Any]) -> dict[str, Any]:
    return {name.decode(): value for name, value in zip(reply[::2], reply[1::2], strict=True)}


# A URL or options that are shared with the application may have these. Only pools and RESP3 have a use for them.
_IGNORED = {"max_connections", "cache", "cache_config", "cache_factory", "maint_notifications_config", "protocol"}


class Server:
    """What a URL and the options of redis.from_url say.

    It makes no pool. For RESP3, which is the default of redis-py 8, a pool adds arguments that RESP2 refuses.
    """

    def __init__(self, url: str, options: dict[str, Any]) -> None:
        given = options | parse_url(url)
        of_url = given.pop("connection_class", redis.Connection)
        self._class: type[redis.Connection] = options.get("connection_class", of_url)
        self._arguments = {name: value for name, value in given.items() if name not in _IGNORED}

    def connection(self, *, block: float = 0, address: Address | None = None) -> redis.Connection:
        """Returns a connection whose requests wait for block seconds. It connects at its first request."""
        arguments = self._arguments | {"socket_timeout": PATIENCE + block, "decode_responses": False}
        if redis.VERSION >= (5,):
            arguments["protocol"] = 2
        if "path" not in arguments:  # redis-py 4.3 refuses it for unix://
            arguments["socket_connect_timeout"] = PATIENCE
        if address:
            arguments["host"], arguments["port"] = address
        return self._class(**arguments)


def ask(connection: redis.Connection, *args: Key | int) -> Any:
    # gevent's greenlets live on in a forked child. On the parent's socket, the parent would get the child's replies.
    if connection.pid != os.getpid():
        connection.disconnect()
        connection.pid = os.getpid()
        raise redis.ConnectionError("the process has forked")
    connection.send_command(*args)
    return connection.read_response()


def pause_after(outage: float) -> float:
    """Returns the seconds before the next attempt to connect.

    A cache's readers go to the server meanwhile, so it is a small part of the outage. Its jitter keeps clients from
    returning together.
    """
    return min(max(outage / 20, 0.05), 1) * random.uniform(0.5, 1)


# redis-py turns some codes into classes, and which ones depends on its version.
_TEMPORARY_CLASSES = {"BusyLoadingError", "MasterDownError", "TryAgainError", "ClusterDownError"}
_TEMPORARY = re.compile("BUSY|MISCONF|MASTERDOWN|TRYAGAIN|CLUSTERDOWN|the store is closing|max number|reading the log")


def _is_temporary(error: Exception) -> bool:
    return type(error).__name__ in _TEMPORARY_CLASSES or bool(_TEMPORARY.match(str(error)))


def is_refusal(error: Exception) -> bool:
    """Returns whether the server has answered, and trying again is no use."""
    return isinstance(error, redis.ResponseError | redis.AuthenticationError) and not _is_temporary(error)


def raise_if_final(error: redis.RedisError, *, reached: bool) -> None:
    """Raises an error that points at a wrong setup. That includes a server that was never reached."""
    text = str(error)
    if isinstance(error, Error):
        raise error
    if _is_temporary(error):
        return
    if text.startswith("unknown command"):
        raise Error(f"the server is not kevy: {text}") from error
    if text == "syntax error":
        raise Error(f"this kevy is too old, or a flag is wrong: {text}") from error
    if not reached or is_refusal(error):
        raise Error(text) from error
