"""A site for WSGI and ASGI. Its page has the worker's process id, whether the read was a hit, and the value."""

import os
import sys
import threading
from collections.abc import Awaitable, Callable

import redis

import kevycache

url = os.environ["URL"]
db = redis.from_url(url, decode_responses=True)
kind = kevycache.AsyncCache if os.environ["ENTRY"] == "asgi" else kevycache.Cache
cache = kind(url, prefix="user:", start_offline=True)

# A site may read while it loads. uWSGI's master must still have no thread when it forks.
if "uwsgi" in sys.modules and sys.modules["uwsgi"].worker_id() == 0:
    cache.get("user:0", len)
    assert threading.active_count() == 1


class Page:
    how = "hit"

    def load(self, key: str) -> str:
        self.how = "load"
        try:
            return db.get(key)
        except redis.RedisError:
            cache.invalidate(key)
            return "down"

    async def load_async(self, key: str) -> str:
        return self.load(key)

    def body(self, value: str) -> bytes:
        return f"{os.getpid()} {self.how} {value}".encode()


def wsgi(_environ: object, start: Callable[..., object]) -> list[bytes]:
    page = Page()
    start("200 OK", [])
    return [page.body(cache.get("user:1", page.load))]


async def asgi(scope: dict[str, object], _receive: object, send: Callable[..., Awaitable[None]]) -> None:
    if scope["type"] == "http":
        page = Page()
        body = page.body(await cache.get("user:1", page.load_async))
        await send({"type": "http.response.start", "status": 200, "headers": [(b"content-length", b"%d" % len(body))]})
        await send({"type": "http.response.body", "body": body})
