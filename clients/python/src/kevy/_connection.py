"""What the cache and follow share: connections, their errors, and prefixes."""

import logging
import random
import re
from collections.abc import Iterable, Iterator
from typing import Any

import redis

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


def settings(of_url: dict[str, Any], block: float) -> dict[str, Any]:
    """Returns the arguments of a connection. A URL that is shared with the application may ask for others."""
    own = {"socket_connect_timeout": PATIENCE, "socket_timeout": PATIENCE + block, "decode_responses": False}
    return of_url | own | ({"protocol": 2} if redis.VERSION >= (5,) else {})


def ask(connection: redis.Connection, *args: Key | int) -> Any:
    connection.send_command(*args)
    return connection.read_response()


def pauses() -> Iterator[float]:
    """Yields the seconds between attempts, with jitter so that clients don't return together."""
    pause = 0.05
    while True:
        yield random.uniform(pause / 2, pause)
        pause = min(2 * pause, 1)


# redis-py turns some codes into classes, and which ones depends on its version.
_TEMPORARY_CLASSES = {"BusyLoadingError", "MasterDownError", "TryAgainError", "ClusterDownError"}
_TEMPORARY = re.compile("BUSY|MISCONF|MASTERDOWN|TRYAGAIN|CLUSTERDOWN|the store is closing|max number|reading the log")


def raise_if_final(error: redis.RedisError, *, reached: bool) -> None:
    """Raises an error that points at a wrong setup. That includes a server that was never reached."""
    text = str(error)
    if isinstance(error, Error):
        raise error
    if type(error).__name__ in _TEMPORARY_CLASSES or _TEMPORARY.match(text):
        return
    if text.startswith("unknown command"):
        raise Error(f"the server is not kevy: {text}") from error
    if text == "syntax error":
        raise Error(f"this kevy is too old, or a flag is wrong: {text}") from error
    if not reached or isinstance(error, redis.ResponseError | redis.AuthenticationError):
        raise Error(text) from error
