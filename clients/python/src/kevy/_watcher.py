"""Applies the feeds of all groups to a table, by the rules in docs/guides/cache.md."""

import json
import random
import threading
import time
from typing import Any, NoReturn

import redis

from ._connection import Address, Unavailable, ask, fields, pauses, prefix_options, raise_if_final, settings
from ._table import Table

SLOTS = 16384
ALONE = ""  # the name of the only group outside a cluster


def count_slots(ranges: str) -> int:
    """Counts slots such as "0-99,200"."""
    bounds = [part.split("-") for part in ranges.split(",") if part]
    return sum(int(b[-1]) - int(b[0]) + 1 for b in bounds)


class Watcher(threading.Thread):
    def __init__(self, seed: redis.ConnectionPool, prefixes: tuple[bytes, ...], table: Table) -> None:
        super().__init__(name="kevy-cache", daemon=True)
        self.stopping = threading.Event()
        self._seed = seed
        self._table = table
        self._options = ["KEYSONLY", "NOMOVES", "WITHMARKERS", "WITHSTATUS", "COUNT", "4096", *prefix_options(prefixes)]

        self._reached = False
        self._nodes: set[Address] = set()  # of a cluster
        self._opened: list[redis.Connection] = []
        self._feeds: dict[str, redis.Connection] = {}  # by group; empty while disconnected
        self._positions: dict[str, bytes] = {}  # by group; they outlive the connections
        self._settled = False  # all groups have caught up once since their first positions

    def check(self) -> None:
        """Makes the first round, and raises an error that points at a wrong setup."""
        try:
            self._round()
        except redis.RedisError as error:
            self._disconnect()
            raise_if_final(error, reached=self._reached)
            self._table.fail(error)

    def run(self) -> None:
        # The limit needs regular requests anyway. With BLOCK, each write would wake all caches on top of that.
        backoff = pauses()
        while not self.stopping.is_set():
            began = time.monotonic()
            try:
                if self._round():
                    backoff = pauses()
                    self.stopping.wait(began + min(self._table.limit / 2, 1) - time.monotonic())
            except Exception as error:  # nobody would restart this thread
                self._disconnect()
                self._table.fail(error)
                self.stopping.wait(next(backoff))
        self._disconnect()
        self._table.reset(count=False)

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

            if status == b"behind":
                caught_up = False
            elif status != b"primary" and group != ALONE:
                raise Unavailable(f"the group {group} has another primary")
            elif status not in (b"primary", b"replica"):
                raise Unavailable("the server lacks changes of its primary")
        if caught_up:
            self._settled = True
            self._table.confirm(asked)
        return caught_up

    def _apply(self, event: dict[str, Any]) -> None:
        match event:
            case {"op": b"change", "key": key}:
                self._table.invalidate(key)
            case {"op": b"reset", "reason": b"gap"}:  # it may hide a marker
                self._start_over("the feed has a gap")
            case {"op": b"reset"}:
                self._table.reset()
            case {"op": b"marker", "cmd": [*_, text]}:
                # Slots may move among the followed groups. A move between the first positions of two
                # groups, however, may have had their slots counted twice.
                marker = json.loads(text)
                leaves = marker["event"] == "released" and marker["other"] not in self._positions
                if leaves or not self._settled or marker["group"] not in self._positions:
                    self._start_over("the cluster's groups have changed")

    def _start_over(self, why: str) -> NoReturn:
        """Gives up the positions, and with them the entries."""
        self._table.reset()
        self._positions, self._settled = {}, False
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
        arguments = settings(self._seed.connection_kwargs, block=0)
        if address:
            arguments["host"], arguments["port"] = address
        connection = self._seed.connection_class(**arguments)
        self._opened.append(connection)
        return connection, fields(ask(connection, "HELLO", 2, "SETNAME", "kevy-cache"))["mode"] == b"cluster"

    def _disconnect(self) -> None:
        self._feeds.clear()
        while self._opened:
            self._opened.pop().disconnect()
