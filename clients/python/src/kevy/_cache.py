"""The caches for threads and for asyncio. They differ in how they wait."""

import asyncio
import inspect
import math
import os
import weakref
from collections.abc import Awaitable, Callable, Iterable
from typing import Any, Self, TypeVar

import redis

from ._connection import Error, Key, check_prefixes, encode
from ._table import Abandoned, Flight, Stats, Table
from ._watcher import Watcher

K = TypeVar("K", str, bytes)
V = TypeVar("V")


class _Base:
    def __init__(
        self,
        url: str,
        prefix: Key | Iterable[Key],
        *,
        max_entries: int = 10_000,
        max_staleness: float = 1.0,
        **options: Any,
    ) -> None:
        """Connects to a server, to the primary port of a replica group, or to any node of a cluster.

        A hit reflects every write that the primary had acknowledged max_staleness seconds before, if the
        loader reads from the same server. The URL and further options are those of redis.from_url.

        Raises Error if the server can't be reached, or refuses. If it is only not ready yet, the cache
        begins by calling the loader.
        """
        if not 1 <= max_entries < math.inf:
            raise ValueError(f"max_entries is {max_entries}, and must be a positive number")
        if not 0.01 <= max_staleness < math.inf:
            raise ValueError(f"max_staleness is {max_staleness}, and must be at least 0.01 seconds")
        self._limits = max_entries, max_staleness
        self._prefixes = check_prefixes(prefix)
        self._seed = redis.ConnectionPool.from_url(url, **options)
        self._closed = False

        self._prepare()
        self._watcher.check()
        self._start()
        _open.add(self)

    def invalidate(self, key: Key) -> None:
        """Drops a key, so that this process reads its own write. No later get has a value whose load began before."""
        self._table.invalidate(encode(key))

    def stats(self) -> Stats:
        """Returns the counters."""
        return self._table.stats()

    def close(self) -> None:
        """Drops the entries. It does not block: the connections close once their request has ended."""
        self._closed = True
        self._watcher.stopping.set()
        self._table.reset(count=False)
        _open.discard(self)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _prepare(self) -> None:
        self._table = Table(*self._limits)
        self._watcher = Watcher(self._seed, self._prefixes, self._table)
        self._started = False

    def _start(self) -> None:
        with self._table.lock:
            started, self._started = self._started, True
        if not started:
            self._watcher.start()
            weakref.finalize(self, self._watcher.stopping.set)

    def _admit(self, key: Key) -> bytes:
        name = encode(key)
        if not name.startswith(self._prefixes):
            raise ValueError(f"the key {key!r} has none of the cache's prefixes")
        if self._closed:
            raise Error("the cache is closed")
        if not self._started:
            self._start()
        return name


_open: weakref.WeakSet[_Base] = weakref.WeakSet()


def _after_fork() -> None:
    # A child has no watcher, and its parent's threads may have held the lock or been loading.
    # So it begins empty, and connects at its first read.
    for cache in _open:
        cache._prepare()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)


class Cache(_Base):
    """An in-process cache that the change feed invalidates. It is safe for threads, and survives a fork."""

    def get(self, key: K, load: Callable[[K], V]) -> V:
        """Returns the cached value, or else load(key). Concurrent misses share one load.

        Exceptions are not cached. All callers get the same object, so they must not modify it.
        """
        found: V | Flight[V] = self._table.lookup(self._admit(key))
        if not isinstance(found, Flight):
            return found
        if found.shared:
            value = found.future.result()
            return self.get(key, load) if isinstance(value, Abandoned) else value
        with found:
            value = load(key)
            if inspect.iscoroutine(value):  # it could be awaited only once
                value.close()
                raise TypeError("an async loader needs kevy.AsyncCache")
            return found.store(value)


class AsyncCache(_Base):
    """Cache for asyncio. A thread reads the feed. The constructor blocks while it connects, so call it at startup."""

    async def get(self, key: K, load: Callable[[K], Awaitable[V]]) -> V:
        """Does what Cache.get does. If the caller that loads is cancelled, another one takes over."""
        found: V | Flight[V] = self._table.lookup(self._admit(key))
        if not isinstance(found, Flight):
            return found
        if found.shared:
            value = await asyncio.wrap_future(found.future)
            return await self.get(key, load) if isinstance(value, Abandoned) else value
        with found:
            return found.store(await load(key))

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()
