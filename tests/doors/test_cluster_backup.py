"""A backup of a cluster that runs comes back in a new cluster, by the steps of `docs/grow.md`."""

import asyncio
from contextlib import ExitStack
from pathlib import Path

import aiohttp
import pytest

from tests import postgres
from tests.command import hearth
from tests.doors.conftest import Den
from tests.harness import Server
from tests.nodes import cluster, insist, owner
from tests.outages import kill, three_nodes, whole
from tests.s3_server import S3Server


@pytest.mark.slow
@pytest.mark.timeout(300)
async def test_a_backup_comes_back_in_empty_databases(tmp_path: Path, s3: S3Server) -> None:
    old, new, backup = tmp_path / "old", tmp_path / "new", tmp_path / "backup"
    old.mkdir()
    new.mkdir()
    with three_nodes(old, s3) as nodes:
        den = await asyncio.to_thread(Den, nodes[1])
        place, form = f"/channels/{den.channel}/messages", aiohttp.FormData()
        form.add_field("content", "kept")
        form.add_field("files[0]", b"heron", filename="bird.txt")
        assert (await den.ann.call("POST", place, data=form)).status == 200
        serving = await owner(nodes)
        done = hearth("admin", "--data", serving.data, "backup", backup, **serving.env)
        assert done.returncode == 0, done.stderr
        await den.say(den.ann, "too late")
        await den.ann.close()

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
        await whole([first])
        await whole(nodes)

        await insist(den.ann, nodes, "POST", place, json={"content": "again"})
        for den.ann.server in nodes:
            again, kept = (await den.ann.get(place)).body
            assert (kept["content"], again["content"]) == ("kept", "again")
            path = kept["attachments"][0]["url"].split("/", 3)[3]
            async with den.ann.session.get(f"{den.ann.server.url}/{path}") as file:
                assert await file.read() == b"heron"
        await den.ann.close()
