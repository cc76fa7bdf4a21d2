"""Servers for the tests. TESTKIT_KEVY names their binary; without it, Go builds one from this repository."""

import contextlib
import os
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
import redis


def until(condition: Callable[[], object]) -> None:
    end = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < end
        time.sleep(0.005)


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return int(listener.getsockname()[1])


class Server:
    def __init__(self, command: list[str], folder: Path) -> None:
        self.port = free_port()
        self.url = f"redis://127.0.0.1:{self.port}"
        self.db = redis.from_url(self.url)
        self._command = [*command, "--bind", "127.0.0.1", "--port", str(self.port), "--dir", str(folder)]
        self.start()

    def start(self) -> None:
        self._process = subprocess.Popen(self._command)
        until(self._answers)

    def stop(self) -> None:
        self.db.connection_pool.disconnect()
        self._process.terminate()
        self._process.wait()

    def _answers(self) -> bool:
        assert self._process.poll() is None, "the server has ended"
        with contextlib.suppress(redis.ConnectionError):
            return bool(self.db.ping())
        return False


Serve = Callable[..., Server]


@pytest.fixture(scope="session")
def binary(tmp_path_factory: pytest.TempPathFactory) -> str:
    if path := os.environ.get("TESTKIT_KEVY"):
        return path
    path = str(tmp_path_factory.mktemp("bin") / "kevy")
    subprocess.run(["go", "build", "-o", path, "./cmd/kevy"], cwd=Path(__file__).parents[3], check=True)
    return path


@pytest.fixture
def serve(binary: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Serve]:
    """Starts kevy with some flags, or another program."""
    with contextlib.ExitStack() as servers:

        def start(*flags: str, program: str | None = None) -> Server:
            command = [program] if program else [binary, "serve"]
            server = Server([*command, *flags], tmp_path_factory.mktemp("data"))
            servers.callback(server.stop)
            return server

        yield start


@pytest.fixture
def server(serve: Serve) -> Server:
    return serve()
