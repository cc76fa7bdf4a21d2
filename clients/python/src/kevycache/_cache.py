"""The caches for threads and for asyncio. They differ in how they wait."""

import asyncio
import inspect
import math
import os
import sys
import weakref
from collections.abc import Awaitable, Callable, Iterable
from typing import Any, Self, TypeVar

from ._connection import Error, Key, Server, check_prefixes, encode
from ._read import K, Read
from ._table import NOTHING, Limits, Stats, Table, length
from ._watcher import Watcher

V = TypeVar("V")


def _in_uwsgi_master() -> bool:
    """uWSGI forks its workers without telling Python. If another thread wanted the GIL just then, a worker would hang.

    So its master gets no thread, and its reads call the loader.
    """
    masterpid = getattr(sys.modules.get("uwsgi"), "masterpid", None)
    return masterpid is not None and os.getpid() == masterpid()


class _Base:
    def __init__(
        self,
        url: str,
        prefix: Key | Iterable[Key],
        *,
        max_entries: int = 10_000,
        max_staleness: float = 1.0,
        max_age: float | None = None,
        max_bytes: int | None = None,
        size_of: Callable[[Any], int] = length,
        start_offline: bool = False,
        **options: Any,
    ) -> None:
        """Connects to a server, to the primary port of a replica group, or to any node of a cluster.

        A hit reflects every write that the primary had acknowledged max_staleness seconds before, if the
        loader reads from the same server. The URL and further options are those of redis.from_url.

        max_age is for how many seconds an entry is served at most. It bounds what the feed can't report, such as a
        TTL that has run out in a followed Redis. Each entry ends up to a fifth earlier.

        max_bytes bounds the size of the keys and values. Values other than str, bytes and None need size_of.

        Raises Error if the server refuses, and without start_offline also if it can't be reached. If it is only not
        ready yet, the cache begins by calling the loader.
        """
        self._limits = Limits(
            entries=max_entries,
            staleness=max_staleness,
            age=math.inf if max_age is None else max_age,
            bytes=math.inf if max_bytes is None else max_bytes,
            size_of=size_of,
        )
        self._prefixes = check_prefixes(prefix)
        self._seed = Server(url, options)
        self._closed = False
        self._watchers: dict[int, Watcher] = {}  # by process id

        watcher = self._new_watcher()
        watcher.check(offline=start_offline)

        # Under uWSGI this process may be about to fork: see _in_uwsgi_master. So its first read starts the thread.
        if "uwsgi" in sys.modules:
            watcher.disconnect()
        else:
            self._start(watcher)

    def invalidate(self, key: Key) -> None:
        """Drops a key, so that this process reads its own write. No later get has a value whose load began before."""
        self._table.invalidate(encode(key))

    def clear(self) -> None:
        """Does what invalidate does, for all keys."""
        self._table.clear()

    def stats(self) -> Stats:
        """Returns the counters of this process."""
        return self._table.stats()

    def close(self) -> None:
        """Drops the entries. It does not block: the connections close once their request has ended."""
        self._closed = True
        if watcher := self._watchers.get(os.getpid()):
            watcher.stop()
            watcher.table.reset(count=False)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def _table(self) -> Table:
        # A forked child has no watcher, and its parent's threads may have held the lock or been loading. So it begins
        # empty. A hook for forks would not do: uWSGI runs none, and gunicorn lets gevent patch threads only afterwards.
        return (self._watchers.get(os.getpid()) or self._start(self._new_watcher())).table

    def _new_watcher(self) -> Watcher:
        return Watcher(self._seed, self._prefixes, Table(self._limits))

    def _start(self, watcher: Watcher) -> Watcher:
        """Returns the watcher of this process. Of several threads, setdefault lets only one start its own."""
        first = self._watchers.setdefault(os.getpid(), watcher)
        if first is watcher and not self._closed and not _in_uwsgi_master():
            watcher.start()
            weakref.finalize(self, watcher.stop)
        return first

    def _admit(self, key: Key) -> bytes:
        name = encode(key)
        if not name.startswith(self._prefixes):
            raise ValueError(f"the key {key!r} has none of the cache's prefixes")
        if self._closed:
            raise Error("the cache is closed")
        return name

    def _admit_all(self, keys: Iterable[K]) -> Read[K]:
        if isinstance(keys, str | bytes):
            raise TypeError("get_many needs a list of keys")
        listed = list(keys)
        for key in listed:
            self._admit(key)
        return Read(self._table, listed)


def _not_async(value: V) -> V:
    if inspect.iscoroutine(value):  # it could be awaited only once
        value.close()
        raise TypeError("an async loader needs kevycache.AsyncCache")
    return value


class Cache(_Base):
    """An in-process cache that the change feed invalidates. It is safe for threads, and survives a fork."""

    def get(self, key: K, load: Callable[[K], V]) -> V:
        """Returns the cached value, or else load(key). All callers get the same object, so they must not modify it.

        Concurrent misses share one load, and its exception. After a timeout or a cancellation, those who have waited
        share a second load instead. Exceptions are not cached.
        """
        value: V = self._table.hit(self._admit(key))
        if value is not NOTHING:
            return value

        # Not self.get_many: a subclass may have its own, which calls get.
        return Cache.get_many(self, [key], lambda _: [_not_async(load(key))])[0]

    def get_many(self, keys: Iterable[K], load: Callable[[list[K]], Iterable[V]]) -> list[V]:
        """Does what get does for each key, and returns the values in their order.

        load gets all keys that are neither cached nor being loaded. It returns a value for each, as MGET does.
        """
        read = self._admit_all(keys)
        for own in read.attempts():
            with read:
                read.store(_not_async(load(own)) if own else [])
            for flight in read.shared:
                read.take(flight, flight.future.result())
        return read.values()


class AsyncCache(_Base):
    """Cache for asyncio. A thread reads the feed. The constructor blocks while it connects, so call it at startup."""

    async def get(self, key: K, load: Callable[[K], Awaitable[V]]) -> V:
        """Does what Cache.get does. If the caller that loads is cancelled, another one takes over."""
        value: V = self._table.hit(self._admit(key))
        if value is not NOTHING:
            return value

        async def load_one(_: list[K]) -> list[V]:
            return [await load(key)]

        return (await AsyncCache.get_many(self, [key], load_one))[0]  # see Cache.get

    async def get_many(self, keys: Iterable[K], load: Callable[[list[K]], Awaitable[Iterable[V]]]) -> list[V]:
        """Does what Cache.get_many does."""
        read = self._admit_all(keys)
        for own in read.attempts():
            with read:
                read.store(await load(own) if own else [])
            for flight in read.shared:
                read.take(flight, await asyncio.wrap_future(flight.future))
        return read.values()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()
