"""The entries of a cache, the loads under way, and the time until which entries may be served."""

import dataclasses
import math
import random
import threading
import time
from collections.abc import Callable, Iterable
from concurrent.futures import Future
from typing import Any, NamedTuple

import cachetools

from ._connection import is_refusal, log

NOTHING = object()  # a loader may return None


@dataclasses.dataclass
class Stats:
    """A cache's counters and its state. Each key that is read is a hit, a miss or a bypass."""

    hits: int = 0
    misses: int = 0
    bypasses: int = 0  #: reads that went to the loader because the cache was not live
    invalidations: int = 0  #: entries that were dropped because their key changed
    resets: int = 0  #: how often all entries were dropped
    entries: int = 0
    live: bool = False  #: the feed has caught up within max_staleness, so entries are served
    error: str | None = None  #: what has gone wrong since the feed last caught up
    bytes: int = 0  #: the size of the entries, with max_bytes


def length(value: object) -> int:
    """The default of size_of."""
    if value is None:
        return 0
    if isinstance(value, str | bytes | bytearray):
        return len(value)
    raise TypeError(f"max_bytes needs the option size_of for a value of type {type(value).__name__}")


@dataclasses.dataclass(frozen=True)
class Limits:
    entries: int
    staleness: float
    age: float
    bytes: float
    size_of: Callable[[Any], int]

    def __post_init__(self) -> None:
        if not 1 <= self.entries < math.inf:
            raise ValueError(f"max_entries is {self.entries}, and must be a positive number")
        if not 0.01 <= self.staleness < math.inf:
            raise ValueError(f"max_staleness is {self.staleness}, and must be at least 0.01 seconds")
        if not self.age > 0:
            raise ValueError(f"max_age is {self.age}, and must be a positive number of seconds")
        if not self.bytes >= 1:
            raise ValueError(f"max_bytes is {self.bytes}, and must be a positive number")


class Entry(NamedTuple):
    value: object
    size: int
    ends: float


class Flight:
    """The load of a key, which concurrent misses share."""

    def __init__(self, key: bytes, began: float) -> None:
        self.key = key
        self.began = began
        self.future: Future[object] = Future()
        self.future.set_running_or_notify_cancel()  # so a caller that stops waiting can't cancel it


class Table:
    def __init__(self, limits: Limits) -> None:
        self.lock = threading.Lock()
        self.limits = limits
        self._flights: dict[bytes, list[Flight]] = {}  # the loads whose key has not changed since, oldest first
        self._entries: cachetools.LRUCache[bytes, Entry] = cachetools.LRUCache(limits.entries)
        self._live_until = 0.0
        self._stats = Stats()

    def hit(self, key: bytes) -> Any:
        """Returns the key's value, or NOTHING."""
        with self.lock:
            value = self._lookup(key, time.monotonic())
            self._stats.hits += value is not NOTHING
            return value

    def divide(
        self, keys: Iterable[bytes], *, count: bool, share: bool
    ) -> tuple[dict[bytes, object], list[Flight], list[Flight]]:
        """Returns the hits, the new flights that the caller must finish, and the flights of other callers."""
        hits, own, shared = {}, [], []
        with self.lock:
            now = time.monotonic()
            live = self._live(now)
            for key in keys:
                if (value := self._lookup(key, now)) is not NOTHING:
                    hits[key] = value
                elif live and share and (flight := self._joinable(key, now)):
                    shared.append(flight)
                else:
                    own.append(Flight(key, now))
                    if live:
                        self._flights.setdefault(key, []).append(own[-1])

            if count and live:
                self._stats.hits += len(hits)
                self._stats.misses += len(own) + len(shared)
            elif count:
                self._stats.bypasses += len(own)
        return hits, own, shared

    def entry(self, flight: Flight, value: object) -> Entry:
        """Makes the entry for a loaded value. It calls the user's size_of, so the lock must not be held."""
        size = 0 if self.limits.bytes == math.inf else len(flight.key) + max(self.limits.size_of(value), 0)

        # Entries that were loaded together end at different times.
        return Entry(value, size, flight.began + self.limits.age * random.uniform(0.8, 1))

    def finish(self, flight: Flight, entry: Entry | None) -> None:
        """Ends a load, and stores its entry unless the key has changed meanwhile.

        That change has found no entry to drop, so the old value would stay for good.
        """
        with self.lock:
            flights = self._flights.get(flight.key, [])
            unchanged = flight in flights
            if unchanged and entry:
                self._store(flight.key, entry)
                flights.clear()  # other loads of the key would only store the same
            elif unchanged:
                flights.remove(flight)
            if not flights:
                self._flights.pop(flight.key, None)

    def invalidate(self, key: bytes) -> None:
        with self.lock:
            self._flights.pop(key, None)
            self._stats.invalidations += self._remove(key)

    def clear(self) -> None:
        """Drops all entries and loads."""
        with self.lock:
            self._drop()
            self._stats.resets += 1

    def reset(self, *, count: bool = True) -> None:
        """Does what clear does. Nothing is stored until the next confirm."""
        with self.lock:
            self._drop()
            self._live_until = 0.0
            self._stats.resets += count

    def confirm(self, as_of: float) -> None:
        """Notes that all writes that were acknowledged before a time have been applied."""
        with self.lock:
            self._live_until = as_of + self.limits.staleness
            self._stats.error = None

    def fail(self, error: Exception) -> None:
        # One line for an outage is enough, unless the server that comes back refuses.
        if self._stats.error is None or (is_refusal(error) and str(error) != self._stats.error):
            log.warning("the cache has lost its feed, and tries again: %s", error)
        self._stats.error = str(error)

    def stats(self) -> Stats:
        with self.lock:
            return dataclasses.replace(self._stats, entries=len(self._entries), live=self._live(time.monotonic()))

    # The rest needs the lock.

    def _live(self, now: float) -> bool:
        return now < self._live_until

    def _lookup(self, key: bytes, now: float) -> object:
        if not self._live(now) or key not in self._entries:
            return NOTHING
        entry = self._entries[key]
        if now >= entry.ends:
            self._remove(key)
            return NOTHING
        return entry.value

    def _joinable(self, key: bytes, now: float) -> Flight | None:
        """Returns the newest load of a key, unless it is so old that it may hang."""
        flights = self._flights.get(key)
        if flights and now - flights[-1].began < min(self.limits.staleness, self.limits.age):
            return flights[-1]
        return None

    def _store(self, key: bytes, entry: Entry) -> None:
        self._remove(key)
        if entry.size > self.limits.bytes:
            return
        while len(self._entries) + 1 > self.limits.entries or self._stats.bytes + entry.size > self.limits.bytes:
            self._stats.bytes -= self._entries.popitem()[1].size
        self._entries[key] = entry
        self._stats.bytes += entry.size

    def _remove(self, key: bytes) -> bool:
        entry = self._entries.pop(key, None)
        self._stats.bytes -= entry.size if entry else 0
        return entry is not None

    def _drop(self) -> None:
        self._entries.clear()
        self._flights.clear()
        self._stats.bytes = 0
