"""driver.py threads|asyncio URL LIMIT_MS. ../doc.go has the protocol."""

import asyncio
import os
import sys
import threading
from concurrent.futures import Future, ThreadPoolExecutor

import kevy

mode, url, limit = sys.argv[1:]
cache = (kevy.Cache if mode == "threads" else kevy.AsyncCache)(url, "user:", max_staleness=int(limit) / 1000)
loads, pool, loop = {}, ThreadPoolExecutor(16), asyncio.new_event_loop()
threading.Thread(target=loop.run_forever, daemon=True).start()


def say(*words):
    os.write(1, f"{' '.join(words)}\n".encode())


def load(id):
    future = loads[id] = Future()
    say("load", id, "-")
    return future


def get(id, key):
    if mode == "threads":
        read = pool.submit(cache.get, key, lambda _: load(id).result())
    else:
        read = asyncio.run_coroutine_threadsafe(cache.get(key, lambda _: asyncio.wrap_future(load(id))), loop)
    read.add_done_callback(lambda _: say("done", id, str(read.exception() or read.result())))


for line in sys.stdin:
    match line.split():
        case "get", id, key:
            get(id, key)
        case "loaded", id, "error":
            loads.pop(id).set_exception(OSError("error"))
        case "loaded", id, value:
            loads.pop(id).set_result(value)
        case "invalidate", id, key:
            cache.invalidate(key)
            say("done", id, "-")
