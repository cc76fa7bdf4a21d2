"""What a cache does with entries and loads. The judge in test/e2e/cache tests the guarantee under faults."""

import asyncio
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NoReturn

import pytest
import redis
from conftest import Server, until

from kevycache import AsyncCache, Cache, Error


def not_loaded(key: object) -> NoReturn:
    pytest.fail(f"{key!r} is loaded")


@pytest.fixture
def cache(server: Server) -> Iterator[Cache]:
    with Cache(server.url, "user:", max_staleness=600) as cache:
        yield cache


def test_write_invalidates(server: Server, cache: Cache) -> None:
    assert cache.get("user:é", server.db.get) is None
    assert cache.get("user:é".encode(), not_loaded) is None
    server.db.set("user:é", "Ada")
    until(lambda: cache.stats().invalidations)
    assert cache.get("user:é", server.db.get) == b"Ada"


def test_wrong_use(cache: Cache) -> None:
    with pytest.raises(ValueError, match="order:1"):
        cache.get("order:1", len)
    with pytest.raises(TypeError, match="AsyncCache"):
        cache.get("user:a", lambda _: asyncio.sleep(0)).close()
    with pytest.raises(TypeError, match="list of keys"):
        cache.get_many("user:a", not_loaded)
    with pytest.raises(ValueError, match="1 values for 2 keys"):
        cache.get_many(["user:a", "user:b"], lambda _: [1])
    with pytest.raises(TypeError, match="not a dict"):
        cache.get_many(["user:a"], dict.fromkeys)
    assert cache.stats().entries == 0
    cache.close()
    with pytest.raises(Error, match="closed"):
        cache.get("user:a", len)


def test_many_keys_take_one_load(cache: Cache) -> None:
    values = {"user:a": b"1", "user:b": b"2"}  # the event of a write to the server could come between the reads
    cache.get("user:a", values.get)
    loads = []

    def load(keys: list[str]) -> list[object]:
        loads.append(keys)
        cache.invalidate("user:c")
        return [values.get(key) for key in keys]

    keys = ["user:b", "user:a", "user:c", "user:b"]
    assert cache.get_many(keys, load) == cache.get_many(keys, load) == [b"2", b"1", None, b"2"]
    assert loads == [["user:b", "user:c"], ["user:c"]]


def test_subclass_may_have_its_own_get_many(server: Server) -> None:
    class Threads(Cache):
        def get_many(self, keys: Any, load: Any) -> Any:
            return {key: self.get(key, load) for key in keys}

    class Tasks(AsyncCache):
        async def get_many(self, keys: Any, load: Any) -> Any:
            return {key: await self.get(key, load) for key in keys}

    with Threads(server.url, "user:") as threads, Tasks(server.url, "user:") as tasks:
        assert threads.get_many(["user:a"], len) == {"user:a": 6}
        assert asyncio.run(tasks.get_many(["user:a"], lambda _: asyncio.sleep(0, 6))) == {"user:a": 6}


def test_clear_also_drops_loads(cache: Cache) -> None:
    cache.get("user:a", len)
    cache.get("user:b", lambda _: cache.clear())
    assert (cache.stats().entries, cache.stats().live) == (0, True)


def test_bounds(server: Server) -> None:
    with Cache(server.url, "user:", max_staleness=600, max_entries=3, max_bytes=100) as cache:
        for key, size, entries, total in [
            ("user:a", 4, 1, 10),
            ("user:b", 4, 2, 20),
            ("user:c", 4, 3, 30),
            ("user:d", 4, 3, 30),
            ("user:e", 84, 2, 100),
            ("user:f", 95, 2, 100),
        ]:
            cache.get_many([key], lambda _, value=b"x" * size: [value])  # type: ignore[misc]
            assert (cache.stats().entries, cache.stats().bytes) == (entries, total)
        cache.invalidate("user:e")
        assert cache.stats().bytes == 10
        with pytest.raises(TypeError, match="size_of"):
            cache.get("user:g", len)

    with Cache(server.url, "user:", max_staleness=600, max_bytes=100, size_of=lambda n: n * 10) as cache:
        cache.get("user:a", len)
        assert cache.stats().bytes == 66


def test_entries_end_at_their_age(server: Server) -> None:
    with Cache(server.url, "user:", max_staleness=600, max_age=0.05) as cache:
        cache.get("user:a", lambda _: "old")
        time.sleep(0.05)
        assert cache.get("user:a", lambda _: "new") == "new"


def test_hanging_load_blocks_no_later_read(server: Server) -> None:
    with Cache(server.url, "user:", max_staleness=0.2) as cache, ThreadPoolExecutor(1) as pool:
        ending = threading.Event()

        # A load that began as a bypass would not be shared anyway.
        def hang(_: str) -> str:
            if cache.stats().misses:
                ending.wait(20)
            return "slow"

        while not cache.stats().misses:
            slow = pool.submit(cache.get, "user:a", hang)
            until(lambda: slow.done() or cache.stats().misses)  # noqa: B023
        time.sleep(0.2)
        with pytest.raises(ZeroDivisionError):
            cache.get("user:a", lambda _: 1 / 0)

        ending.set()
        assert slow.result() == "slow"
        assert cache.stats().entries == 1


def raised_after(context: Exception) -> Exception:
    error = KeyError()
    error.__context__ = context
    return error


@pytest.mark.parametrize(
    ("failures", "loads", "outcomes"),
    [
        ([redis.TimeoutError()], 2, ["TimeoutError", "value", "value", "value"]),
        ([KeyError()], 1, ["KeyError"] * 4),
        ([TimeoutError(), KeyError()], 2, ["TimeoutError", "KeyError", "KeyError", "KeyError"]),
        ([raised_after(TimeoutError())], 2, ["KeyError", "value", "value", "value"]),
        ([ExceptionGroup("tasks", [TimeoutError()])], 2, ["ExceptionGroup", "value", "value", "value"]),
        ([TimeoutError(), redis.TimeoutError()], 4, ["TimeoutError", "TimeoutError", "value", "value"]),
    ],
)
def test_waiters_share_a_second_load(
    server: Server, failures: list[Exception], loads: int, outcomes: list[str]
) -> None:
    calls: list[str] = []

    async def load(key: str) -> str:
        calls.append(key)
        n = len(calls)
        await asyncio.sleep(0.01)
        if n <= len(failures):
            raise failures[n - 1]
        return "value"

    async def read() -> list[str]:
        async with AsyncCache(server.url, "user:", max_staleness=600) as cache:
            results = await asyncio.gather(*(cache.get("user:a", load) for _ in range(4)), return_exceptions=True)
            assert cache.stats().misses == 4
            return [r if isinstance(r, str) else type(r).__name__ for r in results]

    assert asyncio.run(read()) == outcomes
    assert len(calls) == loads


def test_threads_keep_their_own_timeouts(cache: Cache) -> None:
    def time_out(_: str) -> int:
        until(lambda: cache.stats().misses >= 3)
        raise redis.TimeoutError

    with ThreadPoolExecutor(3) as pool:
        first = pool.submit(cache.get, "user:a", time_out)
        until(lambda: cache.stats().misses)
        others = [pool.submit(cache.get, "user:a", len) for _ in range(2)]
        assert isinstance(first.exception(), redis.TimeoutError)
        assert [read.result() for read in others] == [6, 6]


def test_cancelling_one_read_leaves_the_others(server: Server) -> None:
    async def read(cache: AsyncCache, seconds: float) -> str:
        return await cache.get("user:a", lambda key: asyncio.sleep(seconds, key))

    async def cancel() -> None:
        async with AsyncCache(server.url, "user:", max_staleness=600) as cache:
            loading, leaving, staying = (asyncio.create_task(read(cache, seconds)) for seconds in (99, 99, 0))
            for task in leaving, loading:
                await asyncio.sleep(0.01)
                assert not staying.done()
                task.cancel()
            assert await staying == "user:a"

    asyncio.run(cancel())
