"""Restores a cluster backup by following `docs/scale/cluster-operations.md`."""

import asyncio
from contextlib import ExitStack
from pathlib import Path

import aiohttp
import pytest

from tests.integration.conftest import GuildEnv
from tests.support.cli import hearth
from tests.support.cluster.nodes import cluster, retry_at_leader, wait_for_leader
from tests.support.cluster.outages import kill, start_all, three_nodes
from tests.support.harness import Server
from tests.support.services import postgres
from tests.support.services.s3 import S3Server


@pytest.mark.slow
@pytest.mark.timeout(300)
async def test_a_backup_comes_back_in_empty_databases(tmp_path: Path, s3: S3Server) -> None:
    old, new, backup = tmp_path / "old", tmp_path / "new", tmp_path / "backup"
    old.mkdir()
    new.mkdir()
    with three_nodes(old, s3) as nodes:
        guild_env = await asyncio.to_thread(GuildEnv, nodes[1])
        place, form = f"/channels/{guild_env.channel}/messages", aiohttp.FormData()
        form.add_field("content", "kept")
        form.add_field("files[0]", b"heron", filename="bird.txt")
        assert (await guild_env.ann.call("POST", place, data=form)).status == 200
        serving = await wait_for_leader(nodes)
        done = hearth("admin", "--data", serving.data, "backup", backup, **serving.env)
        assert done.returncode == 0, done.stderr
        await guild_env.say(guild_env.ann, "too late")
        await guild_env.ann.close()

    nodes, database = (await cluster(new, s3))[:3], postgres.server().create()
    with ExitStack() as stack:
        for node in nodes:
            node.env["HEARTH_STORAGE_METADATA"] = database
            # A backup has only the list of the files in a bucket.
            node.env["HEARTH_STORAGE_FILES"] = serving.env["HEARTH_STORAGE_FILES"]
            stack.callback(kill, node)
        first = nodes[0]
        done = hearth("admin", "--data", first.data, "restore", backup, **first.env)
        assert done.returncode == 0, done.stderr
        storage = {name: text for name, text in first.env.items() if "_STORAGE_" in name}
        assert Server(first.data, **storage).start().stop() == 0
        await start_all([first])
        await start_all(nodes)

        await retry_at_leader(guild_env.ann, nodes, "POST", place, json={"content": "again"})
        for guild_env.ann.server in nodes:
            again, kept = (await guild_env.ann.get(place)).body
            assert (kept["content"], again["content"]) == ("kept", "again")
            path = kept["attachments"][0]["url"].split("/", 3)[3]
            async with guild_env.ann.session.get(f"{guild_env.ann.server.url}/{path}") as file:
                assert await file.read() == b"heron"
        await guild_env.ann.close()
