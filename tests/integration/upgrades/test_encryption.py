"""Secrets survive an upgrade from the last version that cannot read AES-GCM."""

import asyncio
import shutil
import sqlite3
import subprocess
import sys
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, closing
from pathlib import Path

import psycopg
import pytest

from tests.support.cli import hearth
from tests.support.earlier_versions import RELEASES, check_out
from tests.support.harness import PASSWORD, Client, Server
from tests.support.integration.maintenance import change_settings
from tests.support.integration.rollback import good
from tests.support.services import postgres
from tests.support.services.smtp import mailbox
from tests.support.variants import variants

Prefix = tuple[str, ...]

AEAD, LEGACY = 33, 48
"""The bytes that each format adds."""


@pytest.fixture(scope="module")
def old() -> Prefix:
    return check_out(RELEASES[58])


@pytest.fixture
async def stack() -> AsyncIterator[AsyncExitStack]:
    async with AsyncExitStack() as opened:
        yield opened


async def populate(server: Server, stack: AsyncExitStack) -> Client:
    """Enable email in the console's settings, and return a user with an address."""
    box = await stack.enter_async_context(mailbox())
    mail = {"server": "127.0.0.1", "port": box.port, "tls": "none", "sender": "den@mail.test"}
    change_settings(server, {f"mail.{name}": value for name, value in mail.items()})
    ann = server.create_user("ann", PASSWORD)
    stack.push_async_callback(ann.close)
    assert await write_secrets(ann, "old") == LEGACY
    return ann


async def write_secrets(user: Client, name: str) -> int:
    """Change a setting and the user's address, read them back, and return the stored format."""
    server, email = user.server, f"{name}@mail.test"
    await user.close()
    change_settings(server, {"server.name": name})
    response = await user.patch("/users/@me", {"email": email, "password": PASSWORD})
    assert response.status == 200, response.body
    await assert_secrets(user, name)
    return len(select(server, "address FROM mail_addresses")) - len(email)


async def assert_secrets(user: Client, name: str) -> None:
    """Workers decrypt the settings, and the address in READY, without asking the leader."""
    gateway = await user.connect()
    await user.close()
    assert gateway.dispatches[0][2]["user"]["email"] == f"{name}@mail.test"
    assert setting(user.server, "server.name") == name
    assert "console settings are damaged" not in user.server.log.read_text()


def setting(server: Server, name: str) -> object:
    return server.admin_call("show_server_settings")["settings"][name]["value"]


def select(server: Server, query: str) -> bytes:
    url = server.env.get("HEARTH_STORAGE_METADATA")
    sql = psycopg.connect(url) if url else sqlite3.connect(server.data / "metadata.db")
    with closing(sql):
        return sql.execute(f"SELECT {query}").fetchone()[0]


def run_python(prefix: Prefix, *args: str | Path) -> None:
    subprocess.run([*prefix, sys.executable, *args], check=True)


@pytest.mark.parametrize("engine", variants("sqlite", "postgres"))
async def test_an_upgrade_and_its_backups(
    tmp_path: Path, old: Prefix, stack: AsyncExitStack, engine: str
) -> None:
    env = {"HEARTH_STORAGE_METADATA": postgres.server().create()} if engine == "postgres" else {}
    server = Server(tmp_path / "data", **env)
    server.prefix = old
    ann = await populate(server.start(), stack)
    run_python(old, "-m", "hearth", "admin", "backup", tmp_path / "backup", "--data", server.data)
    await asyncio.to_thread(server.stop)

    server.prefix = ()
    server.start()
    await assert_secrets(ann, "old")
    assert await write_secrets(ann, "new") == AEAD
    await asyncio.to_thread(server.stop)

    snapshot = (server.data / "upgrades/snapshot").rename(tmp_path / "snapshot")
    shutil.rmtree(server.data)  # Otherwise, a restore would keep the newer address.
    for backup in tmp_path / "backup", snapshot:
        restored = tmp_path / f"from-{backup.name}"
        good(hearth("admin", "restore", backup, "--data", restored))
        ann.server = Server(restored).start()
        await assert_secrets(ann, "old")
        await asyncio.to_thread(ann.server.stop)
