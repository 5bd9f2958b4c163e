"""This version takes over from the real program of an earlier one: its backups and its cluster."""

import asyncio
import subprocess
import sys
from contextlib import AsyncExitStack
from pathlib import Path

import pytest

from tests import earlier
from tests.command import hearth
from tests.earlier import FILES, TEXTS, history
from tests.harness import Server
from tests.nodes import cluster, insist, linked, owner
from tests.outages import kill, whole
from tests.s3_server import S3Server
from tests.support.paths import ROOT

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]


@pytest.fixture(scope="module")
def previous(tmp_path_factory: pytest.TempPathFactory) -> tuple[str, ...]:
    """The prefix that runs the previous version."""
    return earlier.checked_out(earlier.COMMITS[-1], tmp_path_factory.mktemp("previous") / "code")


async def test_a_backup_is_restored(tmp_path: Path, previous: tuple[str, ...]) -> None:
    old, new = Server(tmp_path / "old"), Server(tmp_path / "new")
    old.prefix = previous
    lived = await earlier.live(old.start())
    backup = sys.executable, "-m", "hearth", "admin", "backup", tmp_path / "backup"
    await asyncio.to_thread(subprocess.run, [*previous, *backup, "--data", old.data], check=True)
    assert old.stop() == 0
    done = hearth("admin", "restore", tmp_path / "backup", "--data", new.data)
    assert done.returncode == 0, done.stderr
    assert await history(new.start(), lived) == [*TEXTS, *FILES]
    assert new.operate("check_storage")["faults"] == []
    assert new.stop() == 0


@pytest.mark.parametrize("order", ["owner last", "owner first"])
async def test_a_cluster_upgrades_node_by_node(
    tmp_path: Path, s3: S3Server, previous: tuple[str, ...], order: str
) -> None:
    """The cluster takes a message after each step, and each node has all of them in the end."""
    nodes = await cluster(tmp_path, s3, count=3)
    async with AsyncExitStack() as stack:
        for node in nodes:
            node.prefix = previous
            stack.callback(kill, node)
        await whole(nodes)
        first = await owner(nodes)
        lived = await earlier.live(first)
        bot, path = earlier.scribe(first, lived), f"/channels/{lived['channel']}/messages"
        stack.push_async_callback(bot.close)
        expected = [*TEXTS, *FILES]
        for node in sorted(nodes, key=lambda each: each is first, reverse=order == "owner first"):
            assert await asyncio.to_thread(node.stop) == 0
            node.install(ROOT)
            await asyncio.to_thread(node.start)
            message = {"content": node.host, "nonce": node.host, "enforce_nonce": True}
            await insist(bot, nodes, "POST", path, json=message)
            expected.append(node.host)
        await whole(nodes)
        await linked(nodes)
        for node in nodes:
            assert await history(node, lived) == expected
            assert "Traceback" not in node.log.read_text()
        assert (await owner(nodes)).operate("check_storage")["faults"] == []
