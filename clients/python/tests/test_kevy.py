"""test/e2e/cache starts the servers, and passes their URLs in the environment."""

import asyncio
import json
import os
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import redis

import kevy

URL, TLS_URL, CLUSTER_URL = (os.environ[name] for name in ("URL", "TLS_URL", "CLUSTER_URL"))
db = redis.from_url(URL)


def until(condition):
    end = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < end
        time.sleep(0.005)


class Threads(unittest.TestCase):
    def open(self, url=URL, prefix="user:", **options):
        return self.enterContext(kevy.Cache(url, prefix, max_staleness=30, **options))

    def check_invalidation(self, cache, key):
        self.assertIsNone(cache.get(key, db.get))
        self.assertIsNone(cache.get(key.encode(), self.fail))
        db.set(key, "Ada")
        until(lambda: cache.stats().invalidations)
        self.assertEqual(cache.get(key, db.get), b"Ada")

    def test_wrong_setup_fails_at_once(self):
        for url, cause in json.loads(os.environ["REFUSALS"]).items():
            self.assertRaisesRegex(kevy.Error, "(?i)" + cause, self.open, url)
            self.assertRaisesRegex(kevy.Error, "(?i)" + cause, next, kevy.follow(url, "user:"))
        self.assertRaisesRegex(ValueError, "use 'user:'", self.open, URL, "user:*")
        self.assertRaisesRegex(TypeError, "max_entrys", self.open, max_entrys=1)
        self.assertRaisesRegex(TypeError, "AsyncCache", self.open().get, "user:a", asyncio.sleep)
        self.assertRaisesRegex(kevy.Error, "relay", next, kevy.follow(CLUSTER_URL))

    def test_write_invalidates_over_tls(self):
        self.check_invalidation(self.open(TLS_URL, ssl_ca_certs=os.environ["CA_FILE"], decode_responses=True), "user:é")

    def test_misses_share_a_load_and_its_error_is_not_cached(self):
        cache, loads = self.open(CLUSTER_URL), []

        def load(key):
            loads.append(key)
            until(lambda: cache.stats().misses == 3)
            raise KeyError(key)

        with ThreadPoolExecutor(3) as pool:
            for read in [pool.submit(cache.get, "user:a", load) for _ in range(3)]:
                self.assertRaises(KeyError, read.result)
        self.assertEqual(loads, ["user:a"])
        self.assertEqual(cache.get("user:a", len), 6)

    def test_bounds(self):
        cache = self.open(max_entries=2)
        for name in "abc":
            cache.get("user:" + name, db.get)
        self.assertEqual(cache.stats().entries, 2)
        self.assertRaisesRegex(ValueError, "order:1", cache.get, "order:1", db.get)
        cache.close()
        self.assertRaisesRegex(kevy.Error, "closed", cache.get, "user:a", db.get)

    def test_fork(self):
        cache = self.open()
        with cache._table.lock:  # as another thread may
            if (child := os.fork()) == 0:
                try:
                    until(lambda: cache.get("user:a", len) and cache.stats().live)
                    self.check_invalidation(cache, "user:child")
                    os._exit(0)
                finally:
                    os._exit(1)
        self.assertEqual(os.waitpid(child, 0)[1], 0)
        self.check_invalidation(cache, "user:parent")

    def test_follow_continues(self):
        feed = kevy.follow(URL, "job:")
        position = next(feed).position
        db.client_kill_filter(_type="normal")
        db.incr("job:1")
        self.assertEqual(next(feed).events, [kevy.Event("change", b"job:1", [b"SET", b"job:1", b"1"], None, {})])
        [event] = next(kevy.follow(URL, position=position, flags=["KEYSONLY", "WITHMETA"])).events
        self.assertEqual((event.cmd, event.fields["cause"]), (None, b"client"))


class Asyncio(unittest.IsolatedAsyncioTestCase):
    async def test_cancelling_one_read_leaves_the_others(self):
        async with kevy.AsyncCache(URL, "user:", max_staleness=30) as cache:
            loading, leaving, staying = (
                asyncio.create_task(cache.get("user:a", lambda key, s=s: asyncio.sleep(s, key))) for s in (99, 99, 0)
            )
            for read in leaving, loading:
                await asyncio.sleep(0.01)
                self.assertFalse(staying.done())
                read.cancel()
            self.assertEqual(await staying, "user:a")

    async def test_follow_continues(self):
        feed = kevy.afollow(URL, "job:")
        await anext(feed)
        db.client_kill_filter(_type="normal")
        db.set("job:2", 1)
        self.assertEqual([event.key for event in (await anext(feed)).events], [b"job:2"])
        await feed.aclose()
