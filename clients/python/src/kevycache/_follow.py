"""The change feed as an iterator."""

import asyncio
import dataclasses
import time
from collections.abc import AsyncGenerator, Generator, Iterable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import redis

from ._connection import (
    Error,
    Key,
    Server,
    ask,
    check_prefixes,
    fields,
    log,
    pause_after,
    prefix_options,
    raise_if_final,
)

BLOCK = 2  # seconds
HELLO = "HELLO", "2", "SETNAME", "kevy-follow"


@dataclasses.dataclass(frozen=True)
class Event:
    """The change of a key, or a reset, at which the consumer forgets all keys."""

    op: str  #: "change" or "reset"
    key: bytes | None
    cmd: list[bytes] | None  #: the outcome of a change, as a command
    reason: str | None  #: of a reset: "flush", "swap" or "gap"
    fields: dict[str, Any]  #: the others, as the server sends them: "more", and those that the flags ask for


@dataclasses.dataclass(frozen=True)
class Batch:
    """Events, and the position after them. Store the position even if there are no events."""

    events: list[Event]
    position: str
    status: str  #: "primary" or "replica" once caught up, "behind", or "stale" on a replica without its primary


def _event(reply: list[Any]) -> Event:
    rest = fields(reply)
    reason = rest.pop("reason", b"").decode() or None
    return Event(rest.pop("op").decode(), rest.pop("key", None), rest.pop("cmd", None), reason, rest)


class _Reader:
    """A consumer without its I/O."""

    def __init__(self, prefix: Key | Iterable[Key], position: Key | None, flags: Iterable[str]) -> None:
        self.greeted = False
        self._reached = False
        self._failing_since: float | None = None
        self._position = position or "$"
        self._status = ""
        self._options = ["WITHSTATUS", "COUNT", "4096", *flags, *prefix_options(check_prefixes(prefix))]

    def request(self) -> Iterable[Key]:
        # The first request does not wait: a second "$" after a lost connection would skip changes.
        block = ["BLOCK", str(1000 * BLOCK)] if self._status else []
        return ["FEED.FOLLOW", self._position, *self._options, *block] if self.greeted else HELLO

    def take(self, reply: list[Any]) -> Batch | None:
        """Returns a batch if the reply has any news."""
        if not self.greeted:
            if fields(reply)["mode"] == b"cluster":
                raise Error("a node of a cluster has only its own group's changes: use kevy feed relay")
            self.greeted = self._reached = True
            return None

        batch = Batch([_event(e) for e in reply[1]], reply[0].decode(), reply[2].decode())
        if batch.status == "stale" != self._status:
            log.warning("the followed server lacks changes of its primary")
        news = batch.events or (batch.position, batch.status) != (self._position, self._status)
        self._position, self._status = batch.position, batch.status
        self._failing_since = None
        return batch if news else None

    def fail(self, error: redis.RedisError) -> float:
        """Returns the pause before the next attempt, or raises the error."""
        raise_if_final(error, reached=self._reached)
        if self._failing_since is None:
            log.warning("follow has lost its feed, and tries again: %s", error)
            self._failing_since = time.monotonic()
        self.greeted = False
        return pause_after(time.monotonic() - self._failing_since)


def follow(
    url: str,
    prefix: Key | Iterable[Key] = "",
    *,
    position: Key | None = None,
    flags: Iterable[str] = (),
    **options: Any,
) -> Generator[Batch, None, None]:
    """Yields each change after a position once, in order for each key, and reconnects by itself.

    The first batch comes at once. Without a position it has no events, and the position of that moment.
    flags are further words for FEED.FOLLOW, such as ["KEYSONLY", "WITHMETA"]. The URL and further options
    are those of redis.from_url. Raises Error if the server refuses, or can't be reached at the start.
    """
    reader = _Reader(prefix, position, flags)
    connection = Server(url, options).connection(block=BLOCK)
    try:
        while True:
            try:
                if batch := reader.take(ask(connection, *reader.request())):
                    yield batch
            except redis.RedisError as error:
                connection.disconnect()
                time.sleep(reader.fail(error))
    finally:
        connection.disconnect()


async def afollow(
    url: str,
    prefix: Key | Iterable[Key] = "",
    *,
    position: Key | None = None,
    flags: Iterable[str] = (),
    **options: Any,
) -> AsyncGenerator[Batch, None]:
    """Does what follow does, for asyncio."""
    reader = _Reader(prefix, position, flags)
    connection = Server(url, options).connection(block=BLOCK)

    # The timeout of redis.asyncio limits a whole reply, so a long one would never cross a slow link.
    thread = ThreadPoolExecutor(1, "kevy-follow")
    try:
        while True:
            try:
                if batch := reader.take(await asyncio.wrap_future(thread.submit(ask, connection, *reader.request()))):
                    yield batch
            except redis.RedisError as error:
                connection.disconnect()
                await asyncio.sleep(reader.fail(error))
    finally:
        thread.submit(connection.disconnect)
        thread.shutdown(wait=False)
