"""The entries of a cache, and the time until which they may be served."""

import dataclasses
import threading
import time
from concurrent.futures import Future
from typing import Any, Generic, TypeVar

import cachetools

from ._connection import log

V = TypeVar("V")
NOTHING = object()  # a loader may return None


@dataclasses.dataclass
class Stats:
    """A cache's counters and its state. Each get is a hit, a miss or a bypass."""

    hits: int = 0
    misses: int = 0
    bypasses: int = 0  #: reads that went to the loader because the cache was not live
    invalidations: int = 0  #: entries that were dropped because their key changed
    resets: int = 0  #: how often all entries were dropped
    entries: int = 0
    live: bool = False  #: the feed has caught up within max_staleness, so entries are served
    error: str | None = None  #: what has gone wrong since the feed last caught up


class Abandoned:
    """The result of a load whose caller was cancelled or interrupted. The others must load by themselves."""


@dataclasses.dataclass
class Flight(Generic[V]):
    """A caller's part in a load. Unless it shares that of another caller, it loads in a with statement."""

    table: "Table"
    key: bytes
    future: Future[V | Abandoned]
    shared: bool = False

    def store(self, value: V) -> V:
        self.table.finish(self.key, self.future, value)
        self.future.set_result(value)
        return value

    def __enter__(self) -> None:
        pass

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        if not self.future.done():
            self.table.finish(self.key, self.future)
            if isinstance(error, Exception):
                self.future.set_exception(error)
            else:
                self.future.set_result(Abandoned())


class Table:
    def __init__(self, max_entries: int, limit: float) -> None:
        self.lock = threading.Lock()
        self.limit = limit
        self._flights: dict[bytes, Future[Any]] = {}  # the loads whose key has not changed since they began
        self._entries: cachetools.LRUCache[bytes, Any] = cachetools.LRUCache(max_entries)
        self._live_until = 0.0
        self._stats = Stats()

    def lookup(self, key: bytes) -> Any:
        """Returns the key's value, or else a Flight."""
        with self.lock:
            live = self._live()
            if live and key in self._entries:
                self._stats.hits += 1
                return self._entries[key]

            own: Future[Any] = Future()
            own.set_running_or_notify_cancel()  # so a caller that stops waiting can't cancel it
            if not live:
                self._stats.bypasses += 1
                return Flight(self, key, own)
            self._stats.misses += 1
            future = self._flights.setdefault(key, own)
            return Flight(self, key, future, shared=future is not own)

    def finish(self, key: bytes, flight: object, value: object = NOTHING) -> None:
        """Ends a load, and stores its value unless the key has changed meanwhile.

        That change has found no entry to drop, so the old value would stay for good.
        """
        with self.lock:
            if self._flights.get(key) is flight:
                self._flights.pop(key, None)
                if value is not NOTHING:
                    self._entries[key] = value

    def invalidate(self, key: bytes) -> None:
        with self.lock:
            self._flights.pop(key, None)
            if self._entries.pop(key, NOTHING) is not NOTHING:
                self._stats.invalidations += 1

    def reset(self, *, count: bool = True) -> None:
        """Drops all entries and loads. Nothing is stored until the next confirm."""
        with self.lock:
            self._entries.clear()
            self._flights.clear()
            self._live_until = 0.0
            self._stats.resets += count

    def confirm(self, as_of: float) -> None:
        """Notes that all writes that were acknowledged before a time have been applied."""
        with self.lock:
            self._live_until = as_of + self.limit
            self._stats.error = None

    def fail(self, error: Exception) -> None:
        if self._stats.error is None:
            log.warning("the cache has lost its feed, and tries again: %s", error)
        self._stats.error = str(error)

    def stats(self) -> Stats:
        with self.lock:
            return dataclasses.replace(self._stats, entries=len(self._entries), live=self._live())

    def _live(self) -> bool:
        return time.monotonic() < self._live_until
