"""Restores a cluster backup by following `docs/scale/cluster-operations.md`."""

import asyncio
from contextlib import ExitStack, closing
from pathlib import Path

import aiohttp
import pytest
from psycopg.errors import LockNotAvailable

from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.store.sql.postgres import PostgresEngine
from hearth.store.sql.postgres_leases import create_lease_tables
from tests.support.cli import hearth
from tests.support.cluster.nodes import cluster, coordinator, guild_led_by, retry_at_leader
from tests.support.cluster.outages import kill, start_all, three_nodes
from tests.support.integration.guilds import GuildEnv
from tests.support.services import cassandra, postgres
from tests.support.services.s3 import S3Server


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
        serving = await coordinator(nodes)
        channels = [(await guild_led_by(nodes, node, guild_env.ann.name))[1] for node in nodes]
        sent: list[str] = []

        async def write() -> None:
            """Post in turn through each leader. Every message also changes SQL."""
            channel, upload = channels[len(sent) % 3], aiohttp.FormData()
            upload.add_field("files[0]", b"%d" % len(sent), filename="number.txt")
            response = await guild_env.ann.post(f"/channels/{channel}/messages", data=upload)
            assert response.status == 200
            sent.append(response.body["id"])

        for _ in channels:
            await write()
        command = "admin", "--data", serving.data, "backup", backup
        running = asyncio.create_task(asyncio.to_thread(hearth, *command, **serving.env))
        while not running.done() and len(sent) < 60:
            await write()
        assert (done := await running).returncode == 0, done.stderr
        assert serving.admin_call("show_stats")["messages"] > len(sent)
        assert serving.admin_call("compact_storage", {})["failures"] == []
        assert all((node.data / "compacted").exists() for node in nodes)
        await guild_env.say(guild_env.ann, "too late")
        await guild_env.ann.close()

    nodes, database = await cluster(new, s3, count=2), postgres.server().create()
    with ExitStack() as stack:
        for node in nodes:
            node.env["HEARTH_STORAGE_METADATA"] = database
            # A backup has only the list of the files in a bucket.
            node.env["HEARTH_STORAGE_FILES"] = serving.env["HEARTH_STORAGE_FILES"]
            stack.callback(kill, node)
        first = nodes[0]
        done = hearth("admin", "--data", first.data, "restore", backup, **first.env)
        assert done.returncode == 0, done.stderr
        # As after a point-in-time restore, the database doesn't know the keyspace's stamp.
        insert = "INSERT INTO {}.server (name, value) VALUES ('stamp', ?)"
        cassandra.shared_connection().all(insert, ('{"term": 1, "value": 1}',))
        await start_all([first])
        guild_env.ann.server = await coordinator([first])
        for method, body in ("GET", None), ("POST", {"content": "refused"}):
            response = await guild_env.ann.call(method, place, json=body)
            assert response.status == 503
            assert "`hearth admin confirm-data`" in response.body["message"]
        assert first.admin_call("check_storage")["faults"] == []
        assert first.admin_call("show_stats")["messages"]
        await guild_env.ann.connect()  # The console needs a session.
        first.admin_call("confirm_data")
        await start_all(nodes)

        await retry_at_leader(guild_env.ann, nodes, "POST", place, json={"content": "again"})
        for guild_env.ann.server in nodes:
            again, kept = (await guild_env.ann.get(place)).body
            assert (kept["content"], again["content"]) == ("kept", "again")
            path = kept["attachments"][0]["url"].split("/", 3)[3]
            async with guild_env.ann.session.get(f"{guild_env.ann.server.url}/{path}") as file:
                assert await file.read() == b"heron"
        restored: dict[str, bytes] = {}
        for channel in channels:
            for message in (await guild_env.ann.get(f"/channels/{channel}/messages")).body:
                path = message["attachments"][0]["url"].split("/", 3)[3]
                async with guild_env.ann.session.get(f"{first.url}/{path}") as file:
                    restored[message["id"]] = await file.read()
        assert len(restored) >= len(channels)
        assert restored == {id: b"%d" % n for n, id in enumerate(sent[: len(restored)])}
        assert first.admin_call("check_storage")["faults"] == []
        await guild_env.ann.close()


def test_a_backup_pauses_all_leaders_and_gives_way_to_a_frozen_one() -> None:
    address, write = postgres.server().create(), "UPDATE hearth_writers SET n = n + 1"
    engine = PostgresEngine(address, "", new=False, readonly=True)
    with (
        closing(engine.connect(write=False)) as leader,
        closing(engine.open_snapshot()) as snapshot,
    ):
        create_lease_tables(leader)
        leader.execute("SET lock_timeout = 1")
        with snapshot.pause_leaders(), pytest.raises(LockNotAvailable):
            leader.execute(write)
        leader.begin(write=True)
        leader.execute(write)
        leader.flush()
        with pytest.raises(DatabaseUnavailableError), snapshot.pause_leaders():
            pytest.fail("a leader is still writing")
