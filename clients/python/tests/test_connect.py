"""URLs, refusals, outages and forks, for the cache and for follow."""

import asyncio
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest
from conftest import Serve, Server, free_port, until

import kevycache
from kevycache import Cache, Error, Event, afollow, follow


def check_invalidation(server: Server, cache: Cache, key: str = "user:1") -> None:
    until(lambda: cache.get(key, len) and cache.stats().entries)
    server.db.set(key, "Ada")
    until(lambda: cache.stats().invalidations)
    assert cache.get(key, server.db.get) == b"Ada"


def check_refusal(url: str, cause: str) -> None:
    for offline in False, True:
        with pytest.raises(Error, match="(?i)" + cause):
            Cache(url, "user:", start_offline=offline)
    with pytest.raises(Error, match="(?i)" + cause):
        next(follow(url, "user:"))


def test_refusals(server: Server) -> None:
    address = f"127.0.0.1:{server.port}"
    server.db.execute_command("ACL SETUSER other on >pass ~order:* +feed.follow")
    check_refusal(f"redis://other:wrong@{address}", "password")
    check_refusal(f"redis://other:pass@{address}", "permissions")
    check_refusal(f"redis://{address}/9999", "out of range")
    server.db.config_set("requirepass", "secret")
    check_refusal(server.url, "auth")


@pytest.mark.skipif(not shutil.which("redis-server"), reason="it needs redis-server")
def test_redis_is_refused(serve: Serve) -> None:
    check_refusal(serve(program="redis-server").url, "not kevy")


@pytest.mark.parametrize("option", ["max_entries", "max_staleness", "max_age", "max_bytes", "max_entrys"])
def test_wrong_option(server: Server, option: str) -> None:
    with pytest.raises((ValueError, TypeError), match=option):
        Cache(server.url, "user:", **{option: 0})  # type: ignore[arg-type]


def test_prefix_is_no_pattern(server: Server) -> None:
    with pytest.raises(ValueError, match="use 'user:'"):
        Cache(server.url, "user:*")


@pytest.mark.parametrize("query", ["protocol=3", "max_connections=5&decode_responses=True"])
def test_url_of_the_application(server: Server, query: str) -> None:
    with Cache(f"{server.url}?{query}", "user:") as cache:
        check_invalidation(server, cache)
    assert next(follow(f"{server.url}?{query}")).status == "primary"


def test_unix_socket(serve: Serve) -> None:
    with tempfile.TemporaryDirectory() as folder:  # pytest's paths can be too long for a socket
        server = serve("--unixsocket", f"{folder}/socket")
        with Cache(f"unix://{folder}/socket", "user:") as cache:
            check_invalidation(server, cache)


def test_tls(serve: Serve, tmp_path: Path) -> None:
    cert, key, port = str(tmp_path / "cert"), str(tmp_path / "key"), str(free_port())
    request = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=kevy -addext subjectAltName=IP:127.0.0.1"
    subprocess.run([*request.split(), "-out", cert, "-keyout", key], check=True)
    server = serve("--tls-port", port, "--tls-cert-file", cert, "--tls-key-file", key, "--tls-auth-clients", "no")
    server.db.execute_command("ACL SETUSER cache on >p@ss ~user:* +feed.follow")

    url = f"rediss://cache:p%40ss@127.0.0.1:{port}"
    check_refusal(url, "certificate")
    with Cache(url, "user:", ssl_ca_certs=cert, decode_responses=True) as cache:
        check_invalidation(server, cache)


def test_cluster(serve: Serve) -> None:
    server = serve("--cluster-enabled", "yes")
    with Cache(server.url, "user:") as cache:
        check_invalidation(server, cache)
    with pytest.raises(Error, match="relay"):
        next(follow(server.url))


def test_start_offline(server: Server, caplog: pytest.LogCaptureFixture) -> None:
    server.stop()
    with pytest.raises(Error, match="refused"):
        Cache(server.url, "user:")
    with pytest.raises(Error, match="refused"):
        next(follow(server.url))

    stranger = server.url.replace("//", "//cache:wrong@")
    with Cache(server.url, "user:", start_offline=True) as cache, Cache(stranger, "user:", start_offline=True):
        assert (cache.get("user:1", len), cache.stats().bypasses) == (6, 1)
        server.start()
        check_invalidation(server, cache)
        until(lambda: any(r.name == "kevy" and "password" in r.getMessage() for r in caplog.records))


def test_fork(server: Server) -> None:
    with Cache(server.url, "user:") as cache:
        with cache._table.lock:  # as another thread may
            if (child := os.fork()) == 0:
                try:
                    check_invalidation(server, cache, "user:child")
                    os._exit(0)
                finally:
                    os._exit(1)
        assert os.waitpid(child, 0)[1] == 0
        check_invalidation(server, cache, "user:parent")


@pytest.mark.parametrize("order", ["patch_then_fork", "fork_then_patch", "fork_without_hooks"])
def test_forks_of_web_servers(server: Server, order: str) -> None:
    pytest.importorskip("gevent")
    path = {"PYTHONPATH": str(Path(kevycache.__file__).parents[1])}
    script = Path(__file__).with_name("forks.py")
    subprocess.run([sys.executable, script, order, server.url], env=os.environ | path, check=True, timeout=100)


def test_follow_continues(server: Server) -> None:
    feed = follow(server.url, "job:")
    position = next(feed).position
    server.db.client_kill_filter(_type="normal")
    server.db.incr("job:1")
    assert next(feed).events == [Event("change", b"job:1", [b"SET", b"job:1", b"1"], None, {})]
    [event] = next(follow(server.url, position=position, flags=["KEYSONLY", "WITHMETA"])).events
    assert (event.cmd, event.fields["cause"]) == (None, b"client")


def test_afollow_continues(server: Server) -> None:
    async def read() -> None:
        feed = afollow(server.url, "job:")
        await anext(feed)
        server.db.client_kill_filter(_type="normal")
        server.db.set("job:2", 1)
        assert [event.key for event in (await anext(feed)).events] == [b"job:2"]
        await feed.aclose()

    asyncio.run(read())


def test_former_name() -> None:
    program = """if True:
        import pickle
        event_class = pickle.loads(b"ckevy._follow\\nEvent\\n.")
        import kevy, kevycache
        assert event_class is kevycache.Event
        assert all(getattr(kevy, name) is getattr(kevycache, name) for name in kevycache.__all__)
    """
    path = {"PYTHONPATH": str(Path(kevycache.__file__).parents[1])}
    subprocess.run([sys.executable, "-W", "error", "-c", program], env=os.environ | path, check=True, timeout=100)
