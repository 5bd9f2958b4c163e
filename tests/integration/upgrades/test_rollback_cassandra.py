"""The snapshot and `hearth rollback` with messages in Cassandra: one machine, and a cluster."""

import asyncio
import os
import shutil
import signal
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack
from itertools import count
from pathlib import Path
from typing import Any

import pytest

from hearth.store.messages.backend import read_keyspace_id, transfer_to_cassandra
from tests.integration.upgrades.test_rollback import (
    Done,
    expect_error,
    good,
    kept_in,
    kill_at,
    rollback,
    upgrade,
)
from tests.support import crash_injection, earlier_versions, fork_server
from tests.support.cluster.nodes import (
    Node,
    cluster,
    retry_at_leader,
    wait_connected,
    wait_for_leader,
)
from tests.support.earlier_versions import FILES, TEXTS, history
from tests.support.harness import Server, poll_until
from tests.support.services import cassandra, postgres
from tests.support.services.s3 import S3Server
from tests.support.sizes import size

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1800)]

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
    """Delete the copy of the messages, so that the next start shows what the keyspace has."""
    (data / "messages/data.mdb").unlink()


async def test_one_machine_goes_there_and_back_whatever_step_is_killed(
    tmp_path: Path, stack: ExitStack
) -> None:
    data, env = tmp_path / "data", {"HEARTH_STORAGE_MESSAGES": cassandra.reset_keyspace()}
    lived, server = earlier_versions.unpack_old_data(data), Server(data, **env)
    stack.callback(end, server)
    transfer_to_cassandra(data, env["HEARTH_STORAGE_MESSAGES"], MAP_BYTES)
    lose_copy(data)  # The snapshot must have what Cassandra has.
    for step in count(1, 11):
        if upgrade(data, **env, **kill_at(step, data)).returncode != -signal.SIGKILL:
            break
    bot = earlier_versions.bot_client(server.start(), lived)
    await bot.post(f"/channels/{lived['channel']}/messages", {"content": "later"})
    await bot.close()
    server.kill()
    lose_copy(data)

    former = read_keyspace_id(data)
    assert kill_everywhere(data, (), env) > 2
    assert read_keyspace_id(data) != former
    assert "later" in (kept_in(data) / "messages.jsonl").read_text()
    lose_copy(data)
    assert await history(server.start(), lived) == [*TEXTS, *FILES]
    assert server.admin_call("check_storage")["faults"] == []
    assert server.stop() == 0
    assert "- messages:" not in good(rollback(data, **env))


def kill_everywhere(data: Path, prefix: tuple[str, ...], env: dict[str, str]) -> int:
    """Kill a rollback later and later, until it is complete. Return the kills after its decision.

    A run that continues has fewer steps, so the count begins again with the decision.
    """
    step, late = 1, 0
    while (data / "upgrades/snapshot").exists() or (data / "upgrades/rollback").exists():
        done = run(data, prefix, env | kill_at(step, data))
        assert done.returncode in (0, -signal.SIGKILL), done.stderr
        if any(data.glob("upgrades/rolled-back-*")):
            step, late = step + 1 if late else 1, late + 1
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


async def test_a_cluster_goes_there_and_back(
    tmp_path: Path, s3: S3Server, stack: ExitStack
) -> None:
    nodes = (await cluster(tmp_path, s3))[:3]
    code = earlier_versions.next_version(tmp_path / "next", "9.0.0", NEXT)
    newer = "env", "-C", str(code)
    # This version knows nothing of snapshots in a cluster.
    older = earlier_versions.check_out("253a4e2e", tmp_path / "older")

    async def start(prefix: tuple[str, ...], *some: Node) -> Node:
        for item in some:
            item.prefix = prefix
        await asyncio.gather(*(asyncio.to_thread(item.start) for item in some))
        await wait_connected(nodes)
        return await wait_for_leader(nodes)

    async def stop(*some: Node) -> None:
        await asyncio.gather(*(asyncio.to_thread(item.stop) for item in some))

    async def found(word: str) -> int:
        path = f"/guilds/{lived['guild']}/messages/search?content={word}"
        return (await retry_at_leader(bot, nodes, "GET", path)).get("total_results", -1)

    for item in nodes:
        stack.callback(end, item)
    lived = await earlier_versions.populate(await start(older, *nodes))
    bot, messages = (
        earlier_versions.bot_client(nodes[0], lived),
        f"/channels/{lived['channel']}/messages",
    )
    last = await wait_for_leader(nodes)
    for item in sorted(nodes, key=lambda node: node is last):
        await stop(item)
        item.prefix = newer
        await asyncio.to_thread(item.start)
    await wait_connected(nodes)
    (holder,) = (node for node in nodes if (node.data / "upgrades/snapshot").exists())
    others = [node for node in nodes if node is not holder]
    newest = (await retry_at_leader(bot, nodes, "GET", messages))[0]
    await retry_at_leader(bot, nodes, "DELETE", f"{messages}/{newest['id']}")
    await stop(holder)  # Its copy lacks the next message.
    await retry_at_leader(bot, others, "POST", messages, json={"content": "later"})
    assert "Stop Hearth on all machines" in expect_error(run(holder.data, newer, holder.env))
    await stop(*others)
    name = holder.env["HEARTH_CLUSTER_NAME"]
    assert f"was made on {name}" in expect_error(run(others[0].data, newer, others[0].env))
    alone = {key: value for key, value in holder.env.items() if "_CLUSTER_" not in key}
    assert "belong to a cluster" in expect_error(run(holder.data, newer, alone))

    assert kill_everywhere(holder.data, newer, holder.env) > 2
    assert "later" in (kept_in(holder.data) / "messages.jsonl").read_text()
    others[0].prefix = older
    with pytest.raises(RuntimeError, match="belongs to another server"):
        others[0].start()
    others[0].kill()
    for item in others:
        assert "Another node has rolled the data back" in good(run(item.data, newer, item.env))

    for prefix in (older, newer):
        first = await start(prefix, *nodes)
        rest = [node for node in nodes if node is not first]
        assert await history(first, lived) == [*TEXTS, *FILES]
        await stop(first)
        second = await wait_for_leader(rest)
        await wait_connected(rest)
        assert await history(second, lived) == [*TEXTS, *FILES]
        assert second.admin_call("check_storage")["faults"] == []

        async def is_indexed() -> bool:
            return await found("three") == 1

        await poll_until(is_indexed)
        assert await found("later") == 0
        await stop(*rest)
    await bot.close()


async def test_a_rejected_start_of_a_newer_version_leaves_the_running_one_alone(
    tmp_path: Path, stack: ExitStack
) -> None:
    env: dict[str, Any] = {
        "HEARTH_STORAGE_METADATA": postgres.server().create(),
        "HEARTH_STORAGE_MESSAGES": cassandra.reset_keyspace(),
    }
    server, other = Server(tmp_path / "data", **env), Server(tmp_path / "other", **env)
    for item in (server, other):
        stack.callback(end, item)
    await earlier_versions.populate(server.start())
    shutil.copytree(server.data, other.data, ignore=shutil.ignore_patterns("*.sock", "messages"))
    other.prefix = "env", "-C", str(earlier_versions.next_version(tmp_path / "next", "9.0.0", NEXT))
    starts = "SELECT epoch FROM {}.epochs WHERE log = 0"
    before = cassandra.shared_connection().all(starts)
    with pytest.raises(RuntimeError, match="Another Hearth"):
        other.start()
    assert (
        cassandra.shared_connection().all(starts) == before
    )  # After a later one, the server stores nothing.
