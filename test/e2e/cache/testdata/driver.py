"""driver.py threads|asyncio|gevent URL LIMIT_MS. ../doc.go has the protocol.

With threads, the judge talks to a forked child. With gevent, it talks to a parent that forks.
"""

import sys

mode, url, limit = sys.argv[1:]
lines = sys.stdin
if mode == "gevent":
    from gevent import fileobject, monkey

    monkey.patch_all()
    lines = fileobject.FileObject(0, "r")

import asyncio
import os
import threading
import time
from concurrent.futures import Future, ThreadPoolExecutor

import kevycache

kind = kevycache.AsyncCache if mode == "asyncio" else kevycache.Cache
cache = kind(url, "user:", max_staleness=int(limit) / 1000)
if mode == "threads" and os.fork():
    os.wait()
    sys.exit()

loads: dict[str, Future[list[str]]] = {}
pool = ThreadPoolExecutor(16)
if mode == "asyncio":
    loop = asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever, daemon=True).start()


def say(*words: str) -> None:
    os.write(1, f"{' '.join(words)}\n".encode())


def load(id: str, keys: list[str]) -> Future[list[str]]:
    future = loads[id] = Future()
    say("load", id, ",".join(keys))
    return future


def read(verb: str, id: str, keys: str) -> list[str]:
    if verb == "many":
        return cache.get_many(keys.split(","), lambda missing: load(id, missing).result())
    return [cache.get(keys, lambda key: load(id, [key]).result()[0])]


async def read_async(verb: str, id: str, keys: str) -> list[str]:
    async def load_one(key: str) -> str:
        return (await asyncio.wrap_future(load(id, [key])))[0]

    if verb == "many":
        return await cache.get_many(keys.split(","), lambda missing: asyncio.wrap_future(load(id, missing)))
    return [await cache.get(keys, load_one)]


def begin(verb: str, id: str, keys: str) -> None:
    if mode == "asyncio":
        result = asyncio.run_coroutine_threadsafe(read_async(verb, id, keys), loop)
    else:
        result = pool.submit(read, verb, id, keys)
    result.add_done_callback(lambda _: say("done", id, str(result.exception() or ",".join(result.result()))))


def fork() -> None:
    """The child inherits all greenlets. Those of the reads must not answer the judge."""
    if os.fork() == 0:
        os.dup2(os.open(os.devnull, os.O_WRONLY), 1)
        time.sleep(1)
        os._exit(0)


for line in lines:
    match line.split():
        case ("get" | "many") as verb, id, keys:
            begin(verb, id, keys)
        case "loaded", id, "error":
            loads.pop(id).set_exception(OSError("error"))
        case "loaded", id, values:
            loads.pop(id).set_result(values.split(","))
        case "invalidate", id, key:
            cache.invalidate(key)
            say("done", id, "-")
        case "fork", id, _:
            fork()
            say("done", id, "-")

# A read may still wait for its load.
os._exit(0)
