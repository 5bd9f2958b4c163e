"""This version takes over from the real program of an earlier one: its backups and its cluster."""

import asyncio
import subprocess
import sys
from contextlib import AsyncExitStack
from pathlib import Path

import pytest

from hearth.core.operator.releases import (
    MIN_ROLLBACK_FORMAT,
    PREVIOUS_FORMAT,
    PREVIOUS_MIGRATION_COUNT,
)
from hearth.core.users.relationships import RelationshipType
from hearth.store.upgrades.metadata import StoredMetadata, known_schema
from tests.support import earlier_versions
from tests.support.cli import hearth
from tests.support.cluster.nodes import cluster, coordinator, retry_at_leader, wait_balanced
from tests.support.cluster.outages import ClusterGuild, kill, start_all
from tests.support.earlier_versions import (
    FILES,
    LAST_RELEASE,
    RELEASES,
    TEXTS,
    history,
)
from tests.support.harness import Client, Gateway, Server, wait_until
from tests.support.integration.guilds import GuildEnv
from tests.support.services.s3 import S3Server
from tests.support.variants import variants

pytestmark = [pytest.mark.timeout(600)]

WITH_BACKUPS = [
    RELEASES[number] for number in reversed(RELEASES) if number != earlier_versions.TEXT_ONLY_FORMAT
]
WITH_ROLLBACK = [RELEASES[n] for n in reversed(RELEASES) if n >= MIN_ROLLBACK_FORMAT]


@pytest.fixture(scope="module")
def previous(request: pytest.FixtureRequest) -> tuple[str, ...]:
    """The prefix that runs the last release, or the commit that is the parameter."""
    commit = getattr(request, "param", LAST_RELEASE)
    return earlier_versions.check_out(commit)


@pytest.mark.parametrize("previous", variants(*WITH_ROLLBACK), indirect=True)
async def test_a_recent_release_upgrades_and_takes_its_data_back(
    tmp_path: Path, previous: tuple[str, ...]
) -> None:
    server = Server(tmp_path / "data")
    server.prefix = previous
    lived = await earlier_versions.populate(server.start())
    cat, dan = server.create_user("cat"), server.create_user("dan")
    old_format = StoredMetadata(server.data, None).schema()
    assert server.stop() == 0

    server.prefix = ()
    assert await history(server.start(), lived) == [*TEXTS, *FILES]
    server.create_user("bob")
    await cat.put(f"/users/@me/relationships/{dan.id}", {"type": RelationshipType.BLOCKED})
    await cat.patch("/users/@me/settings", {"default_guilds_restricted": True})
    await dan.post("/auth/logout", {})
    await asyncio.gather(cat.close(), dan.close())
    assert server.stop() == 0

    # Without a migration there is no snapshot, and the release must open the data as they are.
    if old_format != known_schema():
        done = hearth("rollback", "--data", server.data)
        assert done.returncode == 0, done.stderr
        assert "could not be carried over" not in done.stdout
    server.prefix = previous
    assert await history(server.start(), lived) == [*TEXTS, *FILES]
    cat, dan = (Client(server, user.id, user.token, name=user.name) for user in (cat, dan))
    [block] = (await cat.get("/users/@me/relationships")).body
    assert block["type"] == RelationshipType.BLOCKED
    assert (await cat.get("/users/@me/settings")).body["default_guilds_restricted"]
    assert (await dan.call("GET", "/users/@me")).status == 401
    await asyncio.gather(cat.close(), dan.close())
    assert server.admin_call("check_storage")["faults"] == []
    assert server.stop() == 0


@pytest.mark.parametrize("previous", variants(*WITH_BACKUPS), indirect=True)
async def test_a_backup_is_restored(tmp_path: Path, previous: tuple[str, ...]) -> None:
    old, new = Server(tmp_path / "old"), Server(tmp_path / "new")
    old.prefix = previous
    lived = await earlier_versions.populate(old.start())
    backup = sys.executable, "-m", "hearth", "admin", "--data", old.data, "backup"
    await asyncio.to_thread(subprocess.run, [*previous, *backup, tmp_path / "backup"], check=True)
    assert old.stop() == 0
    done = hearth("admin", "restore", tmp_path / "backup", "--data", new.data)
    assert done.returncode == 0, done.stderr
    assert await history(new.start(), lived) == [*TEXTS, *FILES]
    assert new.admin_call("check_storage")["faults"] == []
    assert new.stop() == 0


@pytest.mark.parametrize(
    "previous", variants(LAST_RELEASE, "fe38b314", RELEASES[66]), indirect=True
)
@pytest.mark.parametrize("workers", variants("1", "2"))
async def test_an_upgrade_keeps_sessions_and_loses_no_event(
    tmp_path: Path, previous: tuple[str, ...], workers: str
) -> None:
    server = Server(tmp_path / "data", HEARTH_SERVER_WORKERS=workers)
    server.prefix = previous
    env = GuildEnv(server.start())
    try:
        sessions = [(user, await user.connect()) for user in (env.ann, env.bob)]
        focus = {"nonce": 7, "guilds": {env.guild: {}}, "keywords": ["meanwhile"]}
        await sessions[0][1].send(37, {"subscriptions": {}, "focus": focus})
        await sessions[0][1].event("FOCUS_UPDATE")
        assert await asyncio.to_thread(server.stop) == 0
        server.prefix = ()
        await asyncio.to_thread(server.start)
        await env.say(env.ann, "meanwhile")
        for (user, before), nonce in zip(sessions, (7, None), strict=True):
            await before.closed()
            await before.close()
            after = user.gateway = await Gateway.open(server)
            resume = {"token": user.token, "session_id": before.session_id, "seq": before.seq}
            await after.send(6, resume)
            assert (await after.event("RESUMED")).get("focus") == nonce
            assert (await after.event("MESSAGE_CREATE"))["content"] == "meanwhile"
            assert [each[0] for each in after.dispatches] == [*range(before.seq + 1, after.seq + 1)]
    finally:
        await asyncio.gather(*(client.close() for client in env.clients))
        server.kill()


@pytest.mark.parametrize("order", variants("leader last", "leader first"))
async def test_a_cluster_upgrades_node_by_node_and_loses_no_message(
    tmp_path: Path, s3: S3Server, previous: tuple[str, ...], order: str
) -> None:
    """People chat on every node throughout, and the cluster takes a message after each step."""
    nodes = await cluster(tmp_path, s3, count=3)
    async with AsyncExitStack() as stack:
        for node in nodes:
            node.prefix = previous
            stack.callback(kill, node)
        await start_all(nodes)
        first = await coordinator(nodes)
        lived = await earlier_versions.populate(first)
        bot, path = (
            earlier_versions.bot_client(first, lived),
            f"/channels/{lived['channel']}/messages",
        )
        stack.push_async_callback(bot.close)
        expected = [*TEXTS, *FILES]
        in_turn = sorted(nodes, key=lambda item: item is first, reverse=order == "leader first")
        crowd = ClusterGuild(nodes)
        await asyncio.to_thread(crowd.gather)
        traffic = await crowd.traffic()
        async with traffic.running():
            for node in in_turn:
                assert await asyncio.to_thread(node.stop) == 0
                node.log.unlink()  # The earlier version can log a traceback as it stops.
                node.prefix = ()
                await asyncio.to_thread(node.start)
                message = {"content": node.host, "nonce": node.host, "enforce_nonce": True}
                await retry_at_leader(bot, nodes, "POST", path, json=message)
                expected.append(node.host)
            await start_all(nodes)
            await wait_balanced(nodes)
        for node in nodes:
            assert await history(node, lived) == expected
            assert not (node.data / "messages").exists()
            assert "Traceback" not in node.log.read_text()
        assert (await coordinator(nodes)).admin_call("check_storage")["faults"] == []


def test_the_previous_release_is_the_last_one() -> None:
    assert max(RELEASES) == PREVIOUS_FORMAT
    migrations = earlier_versions.cached_source(LAST_RELEASE) / "hearth/store/migrations"
    assert len([*migrations.glob("*.sql")]) == PREVIOUS_MIGRATION_COUNT


@pytest.mark.parametrize("previous", [RELEASES[76]], indirect=True)
async def test_an_older_node_is_refused_and_a_full_stop_loses_no_message(
    tmp_path: Path, s3: S3Server, previous: tuple[str, ...]
) -> None:
    old, new = nodes = await cluster(tmp_path, s3, count=2)
    async with AsyncExitStack() as stack:
        for node in nodes:
            stack.callback(kill, node)
        old.prefix = previous
        await start_all([old])
        lived = await earlier_versions.populate(old)
        starting = asyncio.ensure_future(start_all([new]))
        refusal = "runs a version before 0.2.0. Stop all processes, then start the new version."
        await wait_until(lambda: new.log.exists() and refusal in new.log.read_text())
        assert await history(old, lived) == [*TEXTS, *FILES]
        assert await asyncio.to_thread(old.stop) == 0
        await starting
        assert await history(new, lived) == [*TEXTS, *FILES]
