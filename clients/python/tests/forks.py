"""forks.py ORDER URL forks as web servers do. It is a program of its own, because gevent patches all of it."""

import ctypes
import os
import signal
import sys
import time
import types

from gevent import monkey

order, url = sys.argv[1:]
if order == "patch_then_fork":
    monkey.patch_all()
if order == "fork_without_hooks":
    sys.modules["uwsgi"] = types.ModuleType("uwsgi")

import redis  # noqa: E402

from kevycache import Cache  # noqa: E402

LIMIT = 0.1
cache = Cache(url, "user:", max_staleness=LIMIT)


def check(key: str) -> None:
    """Writes a key again and again, until the cache has served ten hits. None may be too old."""
    signal.alarm(60)
    db = redis.from_url(url)
    while cache.stats().hits < 10:
        written = db.incr(key)
        time.sleep(LIMIT)
        assert [cache.get(key, db.get) for _ in range(2)] == [str(written).encode()] * 2


# Let the watcher begin its work.
time.sleep(LIMIT)

# uWSGI calls fork from C.
child = ctypes.PyDLL(None).fork() if order == "fork_without_hooks" else os.fork()
if child == 0:
    if order == "fork_then_patch":
        monkey.patch_all()
    check("user:child")
    os._exit(0)

check("user:parent")
assert os.waitpid(child, 0)[1] == 0
assert cache.stats().invalidations
