"""A voice channel over TLS for unmodified discord.py and @discordjs/voice."""

import json
import shutil
from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import pytest

from tests.support.cli import hearth
from tests.support.conformance.discord_py import point_library_at
from tests.support.conformance.voice import (
    VOICE,
    Room,
)
from tests.support.harness import Server, SocketActivatedServer


@pytest.fixture(scope="package")
def secure(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Server, Path]]:
    """Start a server with TLS, which voice libraries require, and return it with its authority."""
    if not VOICE:
        pytest.skip("@discordjs/voice is not installed")
    if shutil.which("openssl") is None:
        pytest.skip("the openssl command is missing")
    data = tmp_path_factory.mktemp("voice") / "data"
    done = hearth("admin", "--data", data, "cert", "--json")
    assert done.returncode == 0, done.stderr
    tls = data / "tls"
    created = json.loads(done.stdout)
    env = {"HEARTH_TLS_CERTIFICATE": created["certificate"], "HEARTH_TLS_KEY": created["key"]}
    # discord.js ends its session if a connection is rejected, so the socket stays open during
    # restarts.
    running = SocketActivatedServer(data, **env)
    running.start()
    yield running, tls / "ca.pem"
    if running.process is not None:
        assert running.stop() == 0
    running.socket.close()


@pytest.fixture
async def room(secure: tuple[Server, Path], monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Room]:
    """Create a guild, and point discord.py to the server."""
    server, ca = secure
    if server.process is None:
        server.start()
    point_library_at(monkeypatch, server.url)
    created = Room(server, ca)
    yield created
    await created.close()
