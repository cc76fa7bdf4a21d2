"""Applies the feeds of all groups to a table, by the rules in docs/guides/cache.md."""

import json
import os
import random
import threading
import time
from typing import Any, NoReturn

import redis

from ._connection import Address, Error, Server, Unavailable, ask, fields, pause_after, prefix_options, raise_if_final
from ._table import Table

SLOTS = 16384
ALONE = ""  # the name of the only group outside a cluster

# A cache that is not live gives up its entries when it has read this many events to save them.
# A load costs a round trip, which is about as much as EVENTS_PER_LOAD events.
LEAST_BACKLOG = 50_000
EVENTS_PER_LOAD = 20


def count_slots(ranges: str) -> int:
    """Counts slots such as "0-99,200"."""
    bounds = [part.split("-") for part in ranges.split(",") if part]
    return sum(int(b[-1]) - int(b[0]) + 1 for b in bounds)


class Watcher:
    """It serves only the process that has made it."""

    def __init__(self, seed: Server, prefixes: tuple[bytes, ...], table: Table) -> None:
        self.table = table
        self._seed = seed
        self._pid = os.getpid()
        self._stopping = threading.Event()
        self._options = ["KEYSONLY", "NOMOVES", "WITHMARKERS", "WITHSTATUS", "COUNT", "4096", *prefix_options(prefixes)]

        self._reached = False
        self._nodes: set[Address] = set()  # of a cluster
        self._opened: list[redis.Connection] = []
        self._feeds: dict[str, redis.Connection] = {}  # by group; empty while disconnected
        self._positions: dict[str, bytes] = {}  # by group; they outlive the connections
        self._settled = False  # all groups have caught up once since their first positions
        self._backlog = 0  # events that were read since the cache was last live

    def check(self, *, offline: bool) -> None:
        """Makes the first round, and raises an error that points at a wrong setup."""
        try:
            self._round()
        except redis.RedisError as error:
            self.disconnect()
            if "CERTIFICATE_VERIFY_FAILED" in str(error):
                raise Error(str(error)) from error
            raise_if_final(error, reached=self._reached or offline)
            self.table.fail(error)

    def start(self) -> None:
        threading.Thread(target=self._run, name="kevy-cache", daemon=True).start()

    def stop(self) -> None:
        if self._pid == os.getpid():  # in a child, a thread of the parent may have held the event's lock
            self._stopping.set()

    def _run(self) -> None:
        # The limit needs regular requests anyway. With BLOCK, each write would wake all caches on top of that.
        # Under gevent this is a greenlet, which a forked child inherits.
        worked = time.monotonic()
        while not self._stopping.is_set() and self._pid == os.getpid():
            began = time.monotonic()
            try:
                if self._round():
                    worked = time.monotonic()
                    self._stopping.wait(began + min(self.table.limits.staleness / 2, 1) - worked)
            except Exception as error:  # nobody would restart this thread
                self.disconnect()
                if self._pid == os.getpid():
                    self.table.fail(error)
                self._stopping.wait(pause_after(time.monotonic() - worked))
        self.disconnect()
        self.table.reset(count=False)

    def _round(self) -> bool:
        """Reads each group's feed once, and returns whether all have caught up."""
        if not self._feeds:
            self._connect()

        # A reply may have been long on its way, so it only speaks for the time of its request.
        asked, caught_up = time.monotonic(), True
        for group, connection in self._feeds.items():
            position, events, status = ask(connection, "FEED.FOLLOW", self._positions[group], *self._options)
            for event in events:
                self._apply(fields(event))
            self._positions[group] = position
            self._backlog += len(events)

            if status == b"behind":
                caught_up = False
            elif status != b"primary" and group != ALONE:
                raise Unavailable(f"the group {group} has another primary")
            elif status not in (b"primary", b"replica"):
                raise Unavailable("the server lacks changes of its primary")
        if caught_up:
            self._settled, self._backlog = True, 0
            self.table.confirm(asked)
        else:
            self._check_backlog()
        return caught_up

    def _check_backlog(self) -> None:
        """Starts over if catching up costs more than loading the entries again."""
        stats = self.table.stats()
        if stats.live:
            self._backlog = 0
        elif self._backlog > LEAST_BACKLOG + EVENTS_PER_LOAD * stats.entries:
            self._start_over("the cache is too far behind the feed")

    def _apply(self, event: dict[str, Any]) -> None:
        match event:
            case {"op": b"change", "key": key}:
                self.table.invalidate(key)
            case {"op": b"reset", "reason": b"gap"}:  # it may hide a marker
                self._start_over("the feed has a gap")
            case {"op": b"reset"}:
                self.table.reset()
            case {"op": b"marker", "cmd": [*_, text]}:
                # Slots may move among the followed groups. A move between the first positions of two
                # groups, however, may have had their slots counted twice.
                marker = json.loads(text)
                leaves = marker["event"] == "released" and marker["other"] not in self._positions
                if leaves or not self._settled or marker["group"] not in self._positions:
                    self._start_over("the cluster's groups have changed")

    def _start_over(self, why: str) -> NoReturn:
        """Gives up the positions, and with them the entries."""
        self.table.reset()
        self._positions, self._settled = {}, False
        self._backlog = 0
        raise Unavailable(why)

    def _connect(self) -> None:
        """Connects to each group. The positions stay if the groups are the same."""
        # A node's map may be old. Each group's own marker says what it serves.
        now, served = {}, {}
        for address in self._discover():
            connection, cluster = self._dial(address)
            position, events, _ = ask(connection, "FEED.FOLLOW", "$", *self._options)
            group, slots = ALONE, SLOTS
            if cluster and events:
                marker = json.loads(fields(events[0])["cmd"][-1])
                group, slots = marker["group"], count_slots(marker["owned"])
            self._feeds[group] = connection
            now[group], served[group] = position, slots

        if sum(served.values()) != SLOTS:
            raise Unavailable("the cluster's primaries do not serve each slot once")
        if not self._positions:
            self._positions = now
        elif now.keys() != self._positions.keys():
            self._start_over("the cluster's groups have changed")

    def _discover(self) -> set[Address | None]:
        """Returns the addresses to follow. It asks a random node, because any one may be down or cut off."""
        connection, cluster = self._dial(random.choice([None, *self._nodes]))
        self._reached = True
        ranges = ask(connection, "CLUSTER", "SLOTS") if cluster else []
        connection.disconnect()

        # A range has its first and last slot, its primary, and then its replicas.
        groups = [[(host.decode() if host else connection.host, port) for host, port, *_ in r[2:]] for r in ranges]
        self._nodes = {node for nodes in groups for node in nodes} or self._nodes
        return {nodes[0] for nodes in groups} if cluster else {None}

    def _dial(self, address: Address | None) -> tuple[redis.Connection, bool]:
        """Connects to a node, or with None to the URL's server. It also returns whether that is in a cluster."""
        connection = self._seed.connection(address=address)
        self._opened.append(connection)
        return connection, fields(ask(connection, "HELLO", 2, "SETNAME", "kevy-cache"))["mode"] == b"cluster"

    def disconnect(self) -> None:
        self._feeds.clear()
        while self._opened:
            self._opened.pop().disconnect()
