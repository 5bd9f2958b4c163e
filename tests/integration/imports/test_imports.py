"""Imports on a real server: the commands, kills at random moments, and every kind of storage."""

import asyncio
import json
import random
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from hearth.actions.imports.job import closing_source
from hearth.core.imports.ports import ImportSourceError
from hearth.runtime.load import LoadTracker
from hearth.server.imports.reader_process import ReaderOptions, SubprocessSource, create_source
from hearth.store.imports.archive import ImportArchive
from tests.support.cli import hearth
from tests.support.cluster.nodes import cluster, coordinator, leader_of, wait_balanced
from tests.support.fakes.discord_api import fake_discord
from tests.support.harness import Server, backoff
from tests.support.integration.imports import start_import, wait_for_import
from tests.support.samples.dce_export import GUILD_ID, write_export
from tests.support.samples.discord_guild import sample
from tests.support.services import cassandra, postgres
from tests.support.services.s3 import S3Server
from tests.support.sizes import size
from tests.support.variants import variants


def admin(data: Path, *words: Any, stdin: str = "", code: int = 0) -> Any:
    """Run `hearth admin import WORDS`, and return its JSON."""
    ran = hearth("admin", "--data", data, "--json", "import", *words, stdin=stdin)
    assert ran.returncode == code, ran.stderr
    return json.loads(ran.stdout)


def assert_whole(server: Server, import_id: str, messages: int) -> None:
    """Check that each message came over once, and that search and the report know all."""
    run = wait_for_import(server, import_id, "done")
    stats = server.admin_call("show_stats")
    assert stats["messages"] == run["done"]["messages"] == messages
    assert stats["totals"]["files"] == run["done"]["files"] > 0
    # With Cassandra, a guild is indexed at its first search.
    is_lazy = "HEARTH_STORAGE_MESSAGES" in server.env
    delays = backoff()
    while not is_lazy and server.admin_call("show_stats")["search"]["documents"] < messages:
        time.sleep(next(delays))
    assert server.admin_call("check_storage")["faults"] == []


@pytest.mark.low_thresholds
def test_the_commands_import_and_undo_without_a_server(tmp_path: Path) -> None:
    data, export = tmp_path / "data", tmp_path / "export"
    write_export(export, 60, channels=2, people=5)
    assert hearth("admin", "--data", data, "user", "create", "ann", "--link").returncode == 0
    checked = hearth("admin", "--data", data, "import", "check", export).stdout
    assert "60 messages" in checked
    assert "--open-channels" in checked
    import_id = checked.split()[1]
    done = admin(data, "start", import_id, "--owner", "ann", "--open-channels")
    assert (done["state"], done["done"]["messages"]) == ("done", 60)

    def author(verb: str, *args: str) -> Any:
        ran = hearth("admin", "--data", data, "--json", "author", verb, str(GUILD_ID), *args)
        assert ran.returncode == 0, ran.stderr
        return json.loads(ran.stdout)

    old = author("list")["authors"][1]["id"]
    author("assign", old, "ann")
    new = author("list")["authors"][1]["claimed_by"]["id"]
    ids = author("map")
    assert ids == {old: new}
    (levels := tmp_path / "levels").write_text(json.dumps({old: 9}))
    hearth("bot", "map-ids", "--map", "-", levels, tmp_path / "mapped", stdin=json.dumps(ids))
    assert json.loads((tmp_path / "mapped").read_text()) == {new: 9}
    assert admin(data, "undo", import_id)["state"] == "undone"


async def test_another_process_reads_an_export_as_this_one_does(tmp_path: Path) -> None:
    first, second = write_export(tmp_path, 900, channels=2, people=5)
    reading = ReaderOptions(path=tmp_path, kind="dce")
    local = create_source(ImportArchive(tmp_path), reading)
    async with closing_source(
        SubprocessSource(local, reading, LoadTracker().yield_if_due)
    ) as apart:
        assert await apart.survey() == await local.survey()
        assert await anext(apart.iter_messages(first, 0)) == await anext(
            local.iter_messages(first, 0)
        )
        pages = [page async for page in local.iter_messages(second, 0)]
        assert [page async for page in apart.iter_messages(second, 0)] == pages
        for path in tmp_path.glob("*.json"):  # noqa: ASYNC240
            path.write_bytes(path.read_bytes()[:5000])
        with pytest.raises(ImportSourceError, match="export_changed"):
            _ = [page async for page in apart.iter_messages(first, 0)]


@pytest.fixture
def storage(request: pytest.FixtureRequest) -> Iterator[dict[str, str]]:
    """Return the settings of a kind of server."""
    with ExitStack() as stack:
        if request.param == "postgres":
            database = postgres.PostgresServer()
            stack.callback(database.delete)
            yield {"HEARTH_STORAGE_METADATA": database.create()}
        elif request.param == "cassandra":
            yield {"HEARTH_STORAGE_MESSAGES": cassandra.reset_keyspace()}
        else:
            yield {"HEARTH_SERVER_WORKERS": "2"} if request.param == "workers" else {}


@pytest.mark.parametrize(
    ("storage", "messages", "kills"),
    variants(
        ("local", size(5_000, 12_000), size(3, 15)),
        ("postgres", 5_000, 3),
        ("cassandra", 5_000, 3),
    ),
    indirect=["storage"],
)
@pytest.mark.timeout(600)
def test_a_killed_import_goes_on_by_itself(
    tmp_path: Path, storage: dict[str, str], messages: int, kills: int
) -> None:
    rng = random.Random(19)
    write_export(tmp_path / "export", messages, channels=5, people=30, file_every=500)
    server = Server(tmp_path / "data", **storage).start()
    try:
        server.create_user("ann")
        import_id = start_import(server, tmp_path / "export")
        # The first point is before any message, while the community is being created.
        points = [rng.randrange(1, messages // 2 if kills == 1 else messages) for _ in range(kills)]
        for point in sorted(points if kills == 1 else [0, *points]):
            wait_for_import(server, import_id, "done", point)
            time.sleep(rng.random() * 0.05)  # The moment between two notes of the progress.
            server.kill()
            server.start()
        assert_whole(server, import_id, messages)
        if kills > 1:
            server.admin_call("steer_import", {"id": import_id, "step": "undo"})
            server.kill()
            wait_for_import(server.start(), import_id, "undone")
            assert server.admin_call("show_stats")["messages"] == 0
            assert_whole(server, start_import(server, tmp_path / "export"), messages)
    finally:
        server.kill()
    assert "Traceback" not in server.log.read_text()


@pytest.mark.timeout(600)
@pytest.mark.parametrize("storage", variants("local", "workers", "cassandra"), indirect=True)
async def test_users_post_through_an_import_and_a_kill(
    tmp_path: Path, storage: dict[str, str]
) -> None:
    write_export(tmp_path / "export", 20_000, channels=4, people=30, file_every=5_000)
    server = Server(tmp_path / "data", **storage).start()
    ann, posted = server.create_user("ann"), 0
    try:
        guild, channel = server.guild("Den", "ann")
        path = f"/channels/{channel}/messages"
        import_id = start_import(server, tmp_path / "export")
        for goal in (12_000, 20_000):
            while server.admin_call("show_import", {"id": import_id})["done"]["messages"] < goal:
                assert (await ann.post(path, {"content": "meanwhile"})).status == 200
                posted += 1
                await asyncio.sleep(0.05)
            await ann.close()
            server.kill()
            server.start()
        wait_for_import(server, import_id, "done")
        total = 20_000 + posted
        # With Cassandra, only searched guilds are indexed.
        assert (await ann.get(f"/guilds/{guild}/messages/search?content=meanwhile")).status < 300
        indexed = posted if "HEARTH_STORAGE_MESSAGES" in storage else total
        for delay_s in backoff():
            if server.admin_call("show_stats")["search"]["documents"] == indexed:
                break
            await asyncio.sleep(delay_s)
        assert server.admin_call("show_stats")["messages"] == total
        assert server.admin_call("check_storage")["faults"] == []
    finally:
        await ann.close()
        server.kill()
    assert "Traceback" not in server.log.read_text()


async def test_a_bot_follows_until_the_finish_and_every_worker_shows_it(tmp_path: Path) -> None:
    async with fake_discord(sample(messages=300)) as discord:
        server = Server(tmp_path / "data", HEARTH_SERVER_WORKERS="2", **discord.settings())
        ann = server.start().create_user("ann")

        async def run(*words: Any, **more: Any) -> Any:
            return await asyncio.to_thread(admin, server.data, *words, **more)

        try:
            await ann.connect()
            id = (await run("check", "--bot", stdin=f"{discord.token}\n"))["id"]
            assert (await run("start", id, "--owner", "ann", "--follow"))["state"] == "following"
            assert (await ann.event("GUILD_CREATE"))["id"] == str(discord.guild_id)
            last, first_token = discord.say("general", "the last word"), discord.token
            token = discord.revoke()
            assert (await run("finish", id, code=1))["problem"]["reason"] == "token_refused"
            assert (await run("resume", id, "--new-token", stdin=token))["state"] == "done"
            for _ in range(8):  # New connections reach both workers.
                await ann.close()
                channels = (await ann.get(f"/guilds/{discord.guild_id}/channels")).body
                assert str(last) in {channel.get("last_message_id") for channel in channels}
        finally:
            await ann.close()
            await asyncio.to_thread(server.stop)
    log = server.log.read_text()
    assert not any(item in log for item in (first_token, token, "Traceback"))


@pytest.mark.timeout(600)
async def test_the_guilds_next_leader_resumes_its_import(tmp_path: Path, s3: S3Server) -> None:
    counts = write_export(tmp_path / "export", 8_000, channels=5, people=30, file_every=500)
    nodes = (await cluster(tmp_path, s3))[:3]
    try:
        for node in nodes:
            await asyncio.to_thread(node.start)
        await wait_balanced(nodes)
        first = await leader_of(nodes, GUILD_ID)
        ann = first.create_user("ann")
        import_id = start_import(first, tmp_path / "export")
        assert wait_for_import(first, import_id, "done", 1)["state"] == "running"
        first.kill()
        rest = [node for node in nodes if node is not first]
        second = await coordinator(rest)
        await wait_balanced(rest)
        (ann.server,) = (item for item in rest if item is not second)
        await ann.connect()
        await asyncio.to_thread(assert_whole, second, import_id, 8_000)
        await ann.close()
        gateway = await ann.connect()
        (guild,) = gateway.dispatches[0][2]["guilds"]
        heads = {
            int(channel["id"]) for channel in guild["channels"] if channel.get("last_message_id")
        }
        assert (int(guild["id"]), heads) == (GUILD_ID, set(counts))
        await ann.close()
    finally:
        for node in nodes:
            if node.process is not None:
                node.kill()


def test_an_objection_takes_a_number_or_a_member_id_of_slack(server: Server) -> None:
    args = "admin", "--data", server.data, "author", "object", "--yes"
    for id in ("123", "U012AB3CD"):
        assert "This user is now excluded from imports" in hearth(*args, id).stdout
    assert "not a user ID" in hearth(*args, "ursula").stderr
