"""The snapshot and `hearth rollback` with messages in Cassandra: one machine, and a cluster."""

import asyncio
import os
import shutil
import signal
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, closing
from itertools import count
from pathlib import Path
from typing import Any

import psycopg
import pytest

from hearth.store.cassandra.bulk.log_file import LogFile
from hearth.store.messages.backend import read_keyspace_id
from tests.support import crash_injection, earlier_versions, fork_server
from tests.support.cli import hearth
from tests.support.cluster.nodes import (
    Node,
    cluster,
    coordinator,
    retry_at_leader,
    wait_balanced,
    wait_connected,
)
from tests.support.cluster.outages import kill
from tests.support.earlier_versions import FILES, TEXTS, history
from tests.support.harness import Server, poll_until, wait_until
from tests.support.integration.rollback import (
    Done,
    expect_error,
    good,
    kept_in,
    kill_at,
    rollback,
    upgrade,
)
from tests.support.services import cassandra, postgres
from tests.support.services.s3 import S3Server
from tests.support.sizes import size
from tests.support.variants import variants

pytestmark = [pytest.mark.timeout(1800)]

FIRST_WITH_CASSANDRA = earlier_versions.RELEASES[28]
MAP_BYTES = 1 << 30
NEXT = "CREATE TABLE next_things (id ID PRIMARY KEY) STRICT;\n"

ARMED = f"""
import runpy, sys
runpy.run_path({crash_injection.__file__!r})["arm"]()
sys.argv = sys.argv[3:]
runpy.run_module("hearth", run_name="__main__")
"""
"""Runs `python -m hearth` so that `kill_at` works, also with the code of another version."""


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as created:
        yield created


def end(server: Server) -> None:
    if server.process is not None:
        server.kill()


def lose_copy(data: Path) -> None:
    """Delete the first format's replica, so that the next start shows what the keyspace has."""
    (data / "messages/data.mdb").unlink()


def log_hash(data: Path) -> str:
    with closing(LogFile(data / "messages", MAP_BYTES)) as file:
        return file.hash().hexdigest()


async def test_the_first_format_is_migrated_whatever_step_is_killed(
    tmp_path: Path, stack: ExitStack
) -> None:
    data, env = tmp_path / "data", {"HEARTH_STORAGE_MESSAGES": cassandra.reset_keyspace()}
    cassandra.allow_first_format()
    oldest = earlier_versions.check_out(FIRST_WITH_CASSANDRA)
    server = Server(data, **env)
    stack.callback(end, server)
    server.prefix = oldest
    lived = await earlier_versions.populate(server.start())
    server.kill()
    server.prefix = ()
    before = log_hash(data)
    lose_copy(data)  # The snapshot must have what Cassandra has.
    for step in count(1, 11):
        if upgrade(data, **env, **kill_at(step, data)).returncode != -signal.SIGKILL:
            break
    assert log_hash(data / "upgrades/snapshot") == before
    assert "cannot be rolled back" in expect_error(rollback(data, **env))
    assert await history(server.start(), lived) == [*TEXTS, *FILES]
    assert server.admin_call("check_storage")["faults"] == []
    assert server.stop() == 0


@pytest.mark.parametrize("data_format", variants(*reversed(earlier_versions.ROLLBACK_FORMATS)))
async def test_one_machine_goes_there_and_back_whatever_step_is_killed(
    tmp_path: Path, stack: ExitStack, data_format: int
) -> None:
    data, env = tmp_path / "data", {"HEARTH_STORAGE_MESSAGES": cassandra.reset_keyspace()}
    older = earlier_versions.check_out(earlier_versions.RELEASES[data_format])
    server = Server(data, **env)
    stack.callback(end, server)
    server.prefix = older
    lived = await earlier_versions.populate(server.start())
    server.kill()
    server.prefix = ()
    bot = earlier_versions.bot_client(server.start(), lived)
    await bot.post(f"/channels/{lived['channel']}/messages", {"content": "later"})
    await bot.close()
    server.kill()

    former = read_keyspace_id(data)
    assert kill_everywhere(data, (), env) > 2
    assert read_keyspace_id(data) != former
    assert "later" in (kept_in(data) / "messages.jsonl").read_text()
    server.prefix = older
    assert await history(server.start(), lived) == [*TEXTS, *FILES]
    server.kill()
    server.prefix = ()
    assert await history(server.start(), lived) == [*TEXTS, *FILES]
    assert server.admin_call("check_storage")["faults"] == []
    assert server.stop() == 0
    assert "- messages:" not in good(rollback(data, **env))


def kill_everywhere(data: Path, prefix: tuple[str, ...], env: dict[str, str]) -> int:
    """Kill a rollback later and later, until it is complete. Return the kills after its decision.

    A run that continues has fewer steps, so the count begins again with the decision.
    """
    step, late, decided = 1, 0, "upgrades/rolled-back-*"
    while (data / "upgrades/snapshot").exists() or (data / "upgrades/rollback").exists():
        # The long strides before the decision could pass all the steps after it.
        stop = {} if late else {crash_injection.MARKER_VARIABLE: decided}
        done = run(data, prefix, env | kill_at(step, data) | stop)
        assert done.returncode in (0, -signal.SIGKILL), done.stderr
        if any(data.glob(decided)):
            step, late = step + size(3, 1) if late else 1, late + 1
        else:
            step += size(15, 5)
    return late


def run(data: Path, prefix: tuple[str, ...], env: dict[str, str]) -> Done:
    """Run `hearth rollback` with the code that `prefix` chooses."""
    args = ["rollback", "--data", str(data)]
    with tempfile.TemporaryFile() as reported:
        armed = (*prefix, sys.executable, "-c", ARMED) if prefix else ()
        running = fork_server.start(
            args, os.environ | env, reported, stdin=reported, stdout=reported, prefix=armed
        )
        code = running.wait()
        reported.seek(0)
        text = reported.read().decode()
    return Done(args, code, text, text)


async def start(prefix: tuple[str, ...], *nodes: Node) -> None:
    for node in nodes:
        node.prefix = prefix
    await asyncio.gather(*(asyncio.to_thread(node.start) for node in nodes))
    await wait_connected(nodes)


async def verify(nodes: list[Node], lived: dict[str, Any]) -> None:
    """Check that the history and the search have what `populate` wrote, and nothing later."""
    bot = earlier_versions.bot_client(nodes[0], lived)

    async def found(word: str) -> int:
        path = f"/guilds/{lived['guild']}/messages/search?content={word}"
        return (await retry_at_leader(bot, nodes, "GET", path)).get("total_results", -1)

    async def is_indexed() -> bool:
        return await found("three") == 1

    await wait_balanced(nodes)
    for node in nodes:
        assert await history(node, lived) == [*TEXTS, *FILES]
    await poll_until(is_indexed)
    assert await found("later") == 0
    assert (await coordinator(nodes)).admin_call("check_storage")["faults"] == []
    await bot.close()


async def test_a_single_leader_cluster_survives_a_killed_migration(
    tmp_path: Path, s3: S3Server, stack: ExitStack
) -> None:
    holder, other = nodes = await cluster(tmp_path, s3, count=2)
    cassandra.allow_first_format()
    for node in nodes:
        stack.callback(kill, node)
    await start(earlier_versions.check_out(earlier_versions.RELEASES[50]), *nodes)
    leader = await coordinator(nodes)
    lived = await earlier_versions.populate(leader)
    await wait_until((other.data / "messages/data.mdb").exists)  # A standby makes its copy later.
    for node in nodes:
        kill(node)
    before = log_hash(leader.data)

    # The migration cannot finish without writing cursors.
    with psycopg.connect(holder.env["HEARTH_STORAGE_METADATA"]) as blocker:
        blocker.execute("LOCK TABLE cursors IN SHARE MODE")
        holder.prefix = ()
        await asyncio.to_thread(holder.start)
        waiting = "SELECT 1 FROM pg_locks WHERE relation = 'cursors'::regclass AND NOT granted"
        while not blocker.execute(waiting).fetchone():  # noqa: ASYNC110
            await asyncio.sleep(0.1)
        kill(holder)
    assert "migrating messages" in holder.log.read_text()
    lose_copy(other.data)
    await start((), other)
    await start((), holder)
    await verify(nodes, lived)
    assert f"hash={before}" in other.log.read_text()
    assert not any((node.data / "messages").exists() for node in nodes)


async def test_a_cluster_rolls_back(tmp_path: Path, s3: S3Server, stack: ExitStack) -> None:
    holder, other = nodes = await cluster(tmp_path, s3, count=2)
    older = earlier_versions.check_out(earlier_versions.LAST_RELEASE)
    for node in nodes:
        stack.callback(kill, node)
    await start(older, *nodes)
    await wait_balanced(nodes)
    lived = await earlier_versions.populate(await coordinator(nodes))
    await asyncio.gather(*(asyncio.to_thread(node.stop) for node in nodes))
    await start((), holder)
    await start((), other)
    await verify(nodes, lived)

    bot = earlier_versions.bot_client(other, lived)
    await asyncio.to_thread(holder.stop)
    assert "Stop Hearth on all machines" in expect_error(run(holder.data, (), holder.env))
    messages = f"/channels/{lived['channel']}/messages"
    await retry_at_leader(bot, [other], "POST", messages, json={"content": "later"})
    await bot.close()
    kill(other)
    assert "was made on node1" in expect_error(run(other.data, (), other.env))
    alone = {key: value for key, value in holder.env.items() if "_CLUSTER_" not in key}
    assert "belongs to a cluster" in expect_error(run(holder.data, (), alone))
    assert "- messages: 1 new" in good(run(holder.data, (), holder.env))
    assert "later" in (kept_in(holder.data) / "messages.jsonl").read_text()
    with pytest.raises(RuntimeError, match="belongs to another server"):
        await start(older, other)
    other.kill()
    assert "Another node has rolled the data back" in good(run(other.data, (), other.env))

    await start(older, other)  # It leads, with what it reads from the keyspace.
    await start(older, holder)
    await verify(nodes, lived)


async def test_the_next_version_leaves_a_running_server_alone_and_can_be_rolled_back(
    tmp_path: Path, stack: ExitStack
) -> None:
    env: dict[str, Any] = {
        "HEARTH_STORAGE_METADATA": postgres.server().create(),
        "HEARTH_STORAGE_MESSAGES": cassandra.reset_keyspace(),
    }
    server, other = Server(tmp_path / "data", **env), Server(tmp_path / "other", **env)
    for item in (server, other):
        stack.callback(end, item)
    lived = await earlier_versions.populate(server.start())
    ignore = shutil.ignore_patterns("*.sock", "messages", "location.json")  # An exact clone.
    shutil.copytree(server.data, other.data, ignore=ignore)
    other.prefix = "env", "-C", str(earlier_versions.next_version(tmp_path / "next", "9.0.0", NEXT))
    starts = "SELECT epoch FROM {}.epochs WHERE log = 0"
    before = cassandra.shared_connection().all(starts)
    with pytest.raises(RuntimeError, match="Another Hearth"):
        other.start()
    assert (
        cassandra.shared_connection().all(starts) == before
    )  # After a later one, the server stores nothing.

    server.kill()
    bot = earlier_versions.bot_client(other.start(), lived)
    await bot.post(f"/channels/{lived['channel']}/messages", {"content": "later"})
    await bot.close()
    other.kill()
    before_upgrade = log_hash(other.data / "upgrades/snapshot")
    if size(0, 1):
        assert kill_everywhere(other.data, other.prefix, env) > 2
    else:
        good(run(other.data, other.prefix, env))
    good(hearth("admin", "--data", other.data, "backup", tmp_path / "offline", **env))
    assert log_hash(tmp_path / "offline") == before_upgrade
    other.prefix = ()
    assert await history(other.start(), lived) == [*TEXTS, *FILES]
    assert other.admin_call("check_storage")["faults"] == []
    assert not (other.data / "messages").exists()
