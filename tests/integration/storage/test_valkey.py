"""A server with Valkey or Redis: counters and sessions survive a restart, and nothing needs it."""

import asyncio
import json
import signal
from collections.abc import Iterator
from pathlib import Path

import pytest

from hearth.actions.users.auth.attempts import FREE_ATTEMPTS_PER_NAME
from hearth.server.storage.cache import open_cache
from hearth.store.secret_key import load_secret_key
from tests.support.cli import hearth
from tests.support.cluster.nodes import cluster, leader_of, wait_balanced
from tests.support.cluster.outages import kill
from tests.support.harness import Client, Gateway, Server, poll_until, wait_until
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.s3 import send
from tests.support.integration.workers import connections
from tests.support.services.s3 import S3Server
from tests.support.services.valkey import Valkey, address


@pytest.fixture
def valkey(tmp_path: Path) -> Iterator[Valkey]:
    with Valkey(tmp_path) as running:
        yield running


@pytest.fixture
def server(tmp_path: Path, valkey: Valkey, request: pytest.FixtureRequest) -> Iterator[Server]:
    running = Server(
        tmp_path / "data",
        scale=1,
        HEARTH_STORAGE_COUNTERS=address(valkey.port),
        HEARTH_MEDIA_USER_BYTES_PER_HOUR="1000",
        HEARTH_SERVER_WORKERS=getattr(request, "param", "1"),
    ).start()
    yield running
    assert running.stop() == 0
    assert "Traceback" not in running.log.read_text()


async def resume(who: Client, old: Gateway) -> Gateway:
    await old.close()
    who.gateway = await Gateway.open(who.server)
    await who.gateway.send(6, {"token": who.token, "session_id": old.session_id, "seq": old.seq})
    return who.gateway


async def test_counters_survive_a_crash(
    guild_env: GuildEnv, server: Server, valkey: Valkey
) -> None:
    await guild_env.ann.patch(f"/channels/{guild_env.channel}", {"rate_limit_per_user": 3600})
    await guild_env.say(guild_env.bob, "first")
    assert (await send(guild_env.ann, guild_env.channel, bytes(600))).status == 200
    assert (await guild_env.ann.post("/guilds", {"name": "One"})).headers[
        "X-RateLimit-Remaining"
    ] == "9"
    async with open_cache(address(valkey.port), load_secret_key(server.data)) as cache:

        async def is_saved() -> bool:
            stored = b"".join([value async for page in cache.scan("counts") for value in page])
            return all(table in stored for table in (b"slow_mode", b"uploads", b"calls"))

        await poll_until(is_saved)
    server.kill()
    for client in guild_env.clients:
        await client.close()
    server.start()
    await wait_until(lambda: "counters loaded count=4" in server.log.read_text())
    assert (
        await guild_env.bob.post(f"/channels/{guild_env.channel}/messages", {"content": "x"})
    ).status == 429
    assert (await send(guild_env.ann, guild_env.channel, bytes(600))).status == 429
    assert (await guild_env.ann.post("/guilds", {"name": "Two"})).headers[
        "X-RateLimit-Remaining"
    ] == "8"


async def test_counters_survive_a_takeover(tmp_path: Path, s3: S3Server, valkey: Valkey) -> None:
    nodes = await cluster(tmp_path, s3, count=2, counters=address(valkey.port))
    try:
        for node in nodes:
            node.env |= {"HEARTH_MEDIA_USER_BYTES_PER_HOUR": "1000", "HEARTH_LIMITS_SCALE": "1"}
            await asyncio.to_thread(node.start)
        await wait_balanced(nodes)
        ann = nodes[0].create_user("ann")
        _, channel = nodes[0].guild("Den", "ann")
        first = await leader_of(nodes, ann.id)
        [ann.server] = others = [node for node in nodes if node is not first]
        assert (await send(ann, channel, bytes(600))).status == 200
        await wait_until(lambda: valkey.keys("counters"))
        kill(first)
        await wait_balanced(others)
        assert (await send(ann, channel, bytes(600))).status == 429
        await ann.close()
    finally:
        for node in nodes:
            kill(node)


@pytest.mark.parametrize("server", ["2"], indirect=True)
async def test_uploads_count_once_for_all_workers(guild_env: GuildEnv, server: Server) -> None:
    assert (await send(guild_env.ann, guild_env.channel, bytes(600))).status == 200
    while sum(map(bool, connections(server).values())) < 2:
        guild_env.clients.append(
            other := Client(server, guild_env.ann.id, guild_env.ann.token, name="ann")
        )
        assert (await send(other, guild_env.channel, bytes(600))).status == 429


@pytest.mark.parametrize("server", ["2"], indirect=True)
async def test_failed_log_ins_count_once_for_all_workers(
    guild_env: GuildEnv, server: Server
) -> None:
    async def log_in(who: Client) -> int:
        body = {"login": guild_env.ann.name, "password": "wrong horse"}
        return (await who.post("/auth/login", body, headers={"Authorization": ""})).status

    guessers: dict[int, Client] = {}
    while len(guessers) < 2:
        before = connections(server)
        guild_env.clients.append(
            other := Client(server, guild_env.bob.id, guild_env.bob.token, name="bob")
        )
        await other.get("/gateway")
        guessers |= {pid: other for pid, now in connections(server).items() if now > before[pid]}
    first, second = guessers.values()
    assert {await log_in(first) for _ in range(FREE_ATTEMPTS_PER_NAME - 1)} == {400}
    # Both at once, because the wait after the last free attempt is only a second.
    assert sorted(await asyncio.gather(log_in(first), log_in(second))) == [400, 429]


async def test_saved_sessions_are_used_once(
    guild_env: GuildEnv, server: Server, valkey: Valkey
) -> None:
    old = await guild_env.bob.connect()
    assert server.stop() == 0
    [key] = valkey.keys("sessions")
    sealed = valkey.ask("GET", key)
    assert old.session_id.encode() not in sealed + (server.data / "sessions").read_bytes()
    server.start()
    await (await resume(guild_env.bob, old)).event("RESUMED")
    assert not valkey.keys("sessions")
    server.kill()
    await guild_env.bob.close()
    valkey.ask("SET", key, sealed)  # As a replica that missed the deletion.
    server.start()
    await (await resume(guild_env.bob, old)).other(9)


async def test_a_server_works_without_valkey(
    guild_env: GuildEnv, server: Server, valkey: Valkey
) -> None:
    valkey.process.send_signal(signal.SIGSTOP)
    old = await guild_env.bob.connect()
    assert [(await send(guild_env.ann, guild_env.channel, bytes(600))).status for _ in "12"] == [
        200,
        429,
    ]
    valkey.kill()
    assert server.stop() == 0
    server.start()
    await (await resume(guild_env.bob, old)).event("RESUMED")


def test_wrong_settings_are_explained(valkey: Valkey, tmp_path: Path) -> None:
    def refusal(at: str) -> str:
        args = "serve", "--data", tmp_path / "data", "--listen", "127.0.0.1:0"
        done = hearth(*args, HEARTH_STORAGE_COUNTERS=at)
        assert done.returncode == 1
        assert "storage.counters" in done.stderr
        assert "mistyped" not in done.stderr
        return done.stderr

    assert "username or password" in refusal(f"redis://:mistyped@127.0.0.1:{valkey.port}")
    with Valkey(tmp_path) as second:
        both = {"HEARTH_STORAGE_COUNTERS": address(second.port, valkey.port)}
        assert "Several hosts accept writes" in hearth("doctor", "counters", **both).stdout
    found = json.loads(hearth("doctor", "counters", "--json", **both).stdout)["findings"]
    assert [item["state"] for item in found] == ["warning", "ok", "ok"]
    assert "cannot be used" in refusal(address(second.port))
