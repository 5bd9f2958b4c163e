"""Secrets survive upgrades from, and rollbacks to, the last version that cannot read AES-GCM."""

import asyncio
import signal
import sqlite3
import subprocess
import sys
import time
from base64 import b32encode
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, closing
from pathlib import Path

import psycopg
import pytest

from hearth.core.users.auth.totp import code_at
from hearth.net.cluster.encryption import ClusterKey
from hearth.store.backups.carry_over import carry_backup_settings, immutable_uri
from tests.support.cli import hearth
from tests.support.cluster.nodes import KEY, cluster, retry_at_leader
from tests.support.cluster.outages import kill, start_all
from tests.support.earlier_versions import RELEASES, check_out, write_executable
from tests.support.harness import PASSWORD, Client, Server, wait_until
from tests.support.integration.maintenance import change_settings
from tests.support.integration.rollback import good, kept_in, rollback
from tests.support.integration.workers import leader_pid, workers
from tests.support.paths import ROOT
from tests.support.services import postgres
from tests.support.services.s3 import S3Server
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
async def test_an_upgrade_and_its_rollback(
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
    change_settings(server, {"backups.keep_days": 99})
    await asyncio.to_thread(server.stop)

    good(rollback(server.data, **env))
    if engine == "sqlite":  # The console adds this step.
        newer = immutable_uri(kept_in(server.data) / "metadata.db")
        carry_backup_settings(
            newer, server.data / "metadata.db", (server.data / "key").read_bytes()
        )
    server.prefix = old
    server.start()
    await assert_secrets(ann, "old")
    assert (setting(server, "backups.keep_days") == 99) == (engine == "sqlite")
    await asyncio.to_thread(server.stop)

    for name, backup in ("old", tmp_path / "backup"), ("new", kept_in(server.data)):
        good(hearth("admin", "restore", backup, "--data", tmp_path / name))
        ann.server = Server(tmp_path / name).start()
        await assert_secrets(ann, name)
        await asyncio.to_thread(ann.server.stop)


async def test_old_workers_follow_a_new_leader(
    tmp_path: Path, old: Prefix, stack: AsyncExitStack
) -> None:
    program = str(write_executable(tmp_path / "hearth", ROOT))
    server = Server(tmp_path / "data", HEARTH_SERVER_WORKERS="2", HEARTH_EXECUTABLE=program)
    server.prefix = old
    ann = await populate(server.start(), stack)
    stack.callback(server.kill)
    bob, secret, step = (
        server.create_user("bob", PASSWORD),
        bytes(range(20)),
        int(time.time()) // 30,
    )
    totp = {
        "password": PASSWORD,
        "secret": b32encode(secret).decode(),
        "code": code_at(secret, step),
    }
    stack.push_async_callback(bob.close)
    assert (await bob.post("/users/@me/mfa/totp/enable", totp)).status == 200
    ticket = (await ann.post("/auth/login", {"login": "bob", "password": PASSWORD})).body["ticket"]
    old_workers = {*workers(server)} - {leader_pid(server)}

    # Pause the supervisor between replacing the leader and replacing the workers.
    server.process.send_signal(signal.SIGHUP)
    await wait_until(lambda: server.log.read_text().count("owner starts") == 2)
    server.process.send_signal(signal.SIGSTOP)
    await wait_until(lambda: server.log.read_text().count("ready listeners=") == 2)
    login = {"ticket": ticket, "code": code_at(secret, max(step + 1, int(time.time()) // 30))}
    assert (await ann.post("/auth/mfa/totp", login)).status == 200
    assert await write_secrets(ann, "mixed") == LEGACY
    assert {*workers(server)} - {leader_pid(server)} == old_workers

    server.process.send_signal(signal.SIGCONT)
    await wait_until(lambda: "workers replaced" in server.log.read_text())
    assert await write_secrets(ann, "new") == AEAD


@pytest.mark.timeout(600)
async def test_a_cluster_upgrades_and_rolls_back(
    tmp_path: Path, s3: S3Server, old: Prefix, stack: AsyncExitStack
) -> None:
    leader, follower = nodes = await cluster(tmp_path, s3, count=2)
    follower.env["HEARTH_CLUSTER_ROLES"] = "gateway,rest"
    for node in nodes:
        node.prefix = old
        stack.callback(kill, node)
    await start_all(nodes)
    ann = await populate(follower, stack)

    for node, name, expected in (leader, "mixed", LEGACY), (follower, "new", AEAD):
        await asyncio.to_thread(node.stop)
        node.prefix = ()
        await start_all(nodes)
        await retry_at_leader(ann, nodes, "PATCH", "/users/@me", json={})
        ann.server = follower
        assert await write_secrets(ann, name) == expected

    for node in follower, leader:
        await asyncio.to_thread(node.stop)
    with psycopg.connect(leader.env["HEARTH_STORAGE_METADATA"]) as sql:
        renewed = ClusterKey(KEY).seal(b"renewed since the upgrade")
        sql.execute("INSERT INTO hearth_notes VALUES ('certificate', %s)", [renewed])
    for node in nodes:
        good(rollback(node.data, **node.env))
        node.prefix = old
    note = select(leader, "content FROM hearth_notes WHERE name = 'certificate'")
    script = "from hearth.net.cluster.encryption import ClusterKey"
    run_python(old, "-c", f"{script}; assert ClusterKey({KEY!r}).unseal({note!r})")
    await start_all(nodes)
    await assert_secrets(ann, "old")
