"""Several workers on one port: clients notice nothing, whichever of them they reach."""

import asyncio
import os
import signal
import sqlite3
from collections.abc import AsyncGenerator, AsyncIterator, Iterator
from contextlib import asynccontextmanager, closing, suppress
from pathlib import Path
from typing import Any

import aiohttp
import click
import pytest

from hearth.commands.doctor.cluster import fetch_cluster_status
from hearth.core.backups.manifest import METADATA_FILE
from hearth.net import admin_client
from hearth.server.shutdown import LATE_IDLE_TIMEOUT_S
from hearth.server.workers.partial_replicas import MAX_REPLICATED_MEMBERSHIPS
from hearth.server.workers.standby import MIN_MEMBERS
from tests.support.cli import hearth
from tests.support.cluster.voice_traffic import Caller, run_call, wait_for_audio
from tests.support.earlier_versions import LAST_RELEASE, RELEASES, check_out, write_executable
from tests.support.fork_server import override_constants
from tests.support.harness import (
    METRICS_HEADERS,
    Gateway,
    Server,
    is_running,
    poll_until,
    wait_until,
)
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.workers import (
    PROCESSES,
    WORKERS,
    connect_many,
    connections,
    leader_pid,
    workers,
)
from tests.support.paths import ROOT
from tests.support.requirements import unsupported
from tests.support.services import cassandra
from tests.support.services.postgres import PostgresServer
from tests.support.variants import variants
from tests.support.voice_bot import VoiceBot


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    """Start a server with three workers."""
    data = tmp_path_factory.mktemp("workers") / "data"
    running = Server(data, HEARTH_SERVER_WORKERS=str(WORKERS))
    running.start()
    yield running
    assert running.stop() == 0


async def metric(server: Server, name: str) -> int:
    """Return one metric of the whole server."""
    async with aiohttp.request("GET", f"{server.url}/metrics", headers=METRICS_HEADERS) as response:
        lines = (await response.text()).splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith(f"{name} "))


async def test_events_reach_sessions_of_every_worker(guild_env: GuildEnv) -> None:
    sessions = await connect_many(guild_env, 12)
    for number in range(20):
        await guild_env.say(guild_env.ann, str(number))
    for session in sessions:
        received = [(await session.event("MESSAGE_CREATE"))["content"] for _ in range(20)]
        assert received == [str(number) for number in range(20)]


async def test_a_session_resumes_on_any_worker(guild_env: GuildEnv) -> None:
    """Sessions move between workers while messages arrive, and lose and repeat nothing."""
    (session, *_) = await connect_many(guild_env, 8)
    over = asyncio.Event()

    async def talk() -> int:
        count = 0
        while not over.is_set():
            await guild_env.say(guild_env.ann, str(count))
            count += 1
        return count

    talking = asyncio.create_task(talk())
    heard: list[Any] = []
    for _ in range(30):
        await session.event("MESSAGE_CREATE")
        await session.close(4000)
        heard += session.dispatches
        seq = heard[-1][0]
        again = await Gateway.open(guild_env.server)
        again.session_id = session.session_id
        await again.send(
            6, {"token": guild_env.bob.token, "session_id": session.session_id, "seq": seq}
        )
        await again.event("RESUMED")
        session = again
    over.set()
    count = await talking
    while (
        not heard or heard[-1][1] != "MESSAGE_CREATE" or heard[-1][2]["content"] != str(count - 1)
    ):
        heard.append(session.dispatches.pop(0)) if session.dispatches else await asyncio.sleep(0)
    await session.close()
    assert [s for s, _, _ in heard] == list(range(1, len(heard) + 1))
    received = [d["content"] for _, name, d in heard if name == "MESSAGE_CREATE"]
    assert received == [str(number) for number in range(count)]


@pytest.fixture
async def guild_env(server: Server) -> AsyncIterator[GuildEnv]:
    """Create a guild for one test, and close its connections afterwards."""
    env = GuildEnv(server)
    yield env
    for client in env.clients:
        await client.close()


def elsewhere(server: Server, pid: int, sessions: list[Gateway]) -> list[Gateway]:
    """Return the sessions that are connected to other workers than this one."""
    ports = {session: session.socket.get_extra_info("sockname")[1] for session in sessions}
    return [session for session in sessions if not connections(server, ports[session])[pid]]


async def test_a_killed_worker_takes_only_its_own_sessions(guild_env: GuildEnv) -> None:
    sessions = await connect_many(guild_env, 12)
    victim = min({*workers(guild_env.server)} - {leader_pid(guild_env.server)})
    left = elsewhere(guild_env.server, victim, sessions)
    crashes = await metric(guild_env.server, "hearth_worker_crashes_total")
    os.kill(victim, signal.SIGKILL)
    await wait_until(
        lambda: all(session.socket.closed for session in sessions if session not in left)
    )
    await wait_until(
        lambda: (
            len(workers(guild_env.server)) == PROCESSES and victim not in workers(guild_env.server)
        )
    )
    assert left
    await guild_env.say(guild_env.ann, "after")
    for item in left:
        assert (await item.event("MESSAGE_CREATE"))["content"] == "after"
    assert await connect_many(guild_env, 6)
    assert await metric(guild_env.server, "hearth_worker_crashes_total") == crashes + 1
    assert await metric(guild_env.server, "hearth_workers") == WORKERS


@asynccontextmanager
async def call_of_two(guild_env: GuildEnv) -> AsyncGenerator[list[Caller]]:
    """Let two users talk during the block."""
    created = await guild_env.ann.post(
        f"/guilds/{guild_env.guild}/channels", {"name": "talk", "type": 2}
    )
    users = guild_env.member("cat"), guild_env.member("cat")
    async with run_call(guild_env.guild, int(created.body["id"]), *users) as callers:
        await wait_for_audio(callers, "127.0.0.1")
        yield callers


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL], ids=["restart", "crash"])
async def test_a_call_goes_on_while_the_leader_is_replaced(
    guild_env: GuildEnv, number: int
) -> None:
    """Only the workers know that the callers' sessions still exist."""
    leader = leader_pid(guild_env.server)
    async with call_of_two(guild_env) as callers:
        before = [caller.bot for caller in callers]
        os.kill(leader, number)
        await wait_until(lambda: not any(caller.bot in before for caller in callers))
        await wait_for_audio(callers, "127.0.0.1")


async def test_a_caller_who_leaves_between_two_leaders_stays_out(guild_env: GuildEnv) -> None:
    leader = leader_pid(guild_env.server)
    async with call_of_two(guild_env) as (staying, leaving):
        before = staying.bot
        os.kill(leader, signal.SIGSTOP)
        await leaving.bot.join(None)
        os.kill(leader, signal.SIGKILL)
        await wait_until(lambda: staying.bot is not before)
        received = await leaving.bot.own_state()
        assert received["channel_id"] is None


async def test_a_voice_socket_gets_a_close_code_if_the_leader_crashes(guild_env: GuildEnv) -> None:
    created = await guild_env.ann.post(
        f"/guilds/{guild_env.guild}/channels", {"name": "talk", "type": 2}
    )
    owner, bot = leader_pid(guild_env.server), VoiceBot(guild_env.ann, guild_env.guild)
    await guild_env.ann.connect()
    await bot.join(int(created.body["id"]))
    await bot.dial()
    os.kill(owner, signal.SIGKILL)
    assert await bot.closed() == 4014
    await bot.close()
    await wait_until(
        lambda: (
            owner not in workers(guild_env.server) and len(workers(guild_env.server)) == PROCESSES
        )
    )
    await connect_many(guild_env, 1)


async def test_a_disconnection_between_two_leaders_lasts(guild_env: GuildEnv) -> None:
    """The request waits for the next leader, while the caller's worker has the old voice state."""
    leader = leader_pid(guild_env.server)
    async with call_of_two(guild_env) as (caller, _):
        os.kill(leader, signal.SIGTERM)
        await wait_until(lambda: leader not in workers(guild_env.server))
        place, ann = f"/guilds/{guild_env.guild}", guild_env.ann
        done = await ann.patch(f"{place}/members/{caller.client.id}", {"channel_id": None})
        assert done.status == 200
        await guild_env.say(ann, "after")
        await caller.client.event("MESSAGE_CREATE")
        assert (await ann.get(f"{place}/voice-states/{caller.client.id}")).status == 404


async def test_sessions_survive_the_end_of_the_leader(guild_env: GuildEnv) -> None:
    """Another leader takes over. No session has a gap, and a request only waits."""
    sessions = await connect_many(guild_env, 12)
    await guild_env.say(guild_env.ann, "before")
    leader = leader_pid(guild_env.server)
    assert not connections(guild_env.server)[leader]
    os.kill(leader, signal.SIGKILL)
    body = {"content": "after", "nonce": "1", "enforce_nonce": True}
    assert (await guild_env.ann.post(f"/channels/{guild_env.channel}/messages", body)).status == 200
    for session in sessions:
        received = [(await session.event("MESSAGE_CREATE"))["content"] for _ in range(2)]
        assert received == ["before", "after"]
        assert [s for s, _, _ in session.dispatches] == list(range(1, len(session.dispatches) + 1))


async def follow(guild_env: GuildEnv, session: Gateway, last: asyncio.Future[str]) -> list[Any]:
    """Return all events of a client that resumes when it is told to, up to the `last` message."""
    heard: list[Any] = []

    def ended() -> bool:
        reported = (d["content"] for _, name, d in session.dispatches if name == "MESSAGE_CREATE")
        return last.done() and last.result() in reported

    while True:
        await wait_until(lambda: ended() or session.socket.closed)  # noqa: B023
        heard += session.dispatches
        if ended():
            await session.close()
            return heard
        await session.close()
        again = await Gateway.open(guild_env.server)
        again.session_id = session.session_id
        resume = {
            "token": guild_env.bob.token,
            "session_id": session.session_id,
            "seq": heard[-1][0],
        }
        await again.send(6, resume)
        await again.event("RESUMED")
        session = again


async def knock(port: int, pause_s: float, over: asyncio.Future[str]) -> int:
    """Send requests on open connections, with pauses. Return the number of lost requests.

    Like many clients, this one does not notice that a connection has ended before it sends.
    """
    now, lost, used = asyncio.get_running_loop().time, 0, 0.0
    streams = None
    while not over.done():
        if streams is None:
            used = now()
            streams = await asyncio.open_connection("127.0.0.1", port)
        (reader, writer), before, used = streams, used, now()
        try:
            writer.write(b"GET /healthz HTTP/1.1\r\nHost: here\r\n\r\n")
            head = (await reader.readuntil(b"\r\n\r\n")).lower()
            await reader.readexactly(int(head.partition(b"content-length: ")[2].split()[0]))
        except (OSError, asyncio.IncompleteReadError):
            # A busy machine can make the pause longer than the server promises to wait.
            lost += used - before < LATE_IDLE_TIMEOUT_S
            head = b"connection: close"
        if b"connection: close" in head:
            writer.close()
            streams = None
        await asyncio.wait([over], timeout=pause_s)
    if streams is not None:
        streams[1].close()
    return lost


async def test_an_upgrade_replaces_every_worker_and_loses_no_session(guild_env: GuildEnv) -> None:
    await check_reload(guild_env)


PAUSED_STANDBY = """
import asyncio, os
from hearth.cli import main
from hearth.server.workers.standby import Preloader, logger

name, pause_file = os.environ["PAUSE_AFTER"], os.environ["PAUSE_FILE"]
step = getattr(Preloader, name)

async def pause_after(*arguments):
    await step(*arguments)
    logger.info("standby paused")
    while os.path.exists(pause_file):
        await asyncio.sleep(0.02)

setattr(Preloader, name, pause_after)
main()
"""


@pytest.fixture
def database(engine: str) -> Iterator[PostgresServer | None]:
    """Start a PostgreSQL server that the test may stop, if it uses one."""
    created = PostgresServer() if engine == "postgres" else None
    yield created
    if created is not None:
        created.delete()


def add_idle_members(server: Server, database: PostgresServer | None) -> None:
    """Make a stopped server large enough to preload its guilds."""
    numbers = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {})"
    script = f"""
        {numbers.format(MIN_MEMBERS)}
        INSERT INTO users (id, username) SELECT i, 'idle' || i FROM n;
        {numbers.format(MAX_REPLICATED_MEMBERSHIPS // MIN_MEMBERS)}
        INSERT INTO guilds (id, name, owner_id) SELECT i, 'Idle', 1 FROM n;
        INSERT INTO members (guild_id, user_id, joined_at_ms)
        SELECT guilds.id, users.id, 1 FROM guilds, users WHERE username LIKE 'idle%';
    """
    if database is not None:
        database.run(script, server.env["HEARTH_STORAGE_METADATA"].rpartition("/")[2])
        return
    with closing(sqlite3.connect(server.data / METADATA_FILE)) as sql:
        sql.executescript(f"BEGIN; {script} COMMIT;")


@pytest.mark.parametrize(
    ("engine", "change"),
    variants(
        ("sqlite", "none"),
        ("postgres", "during-read"),
        ("postgres", "after-read"),
        ("postgres", "outage"),
        ("cassandra", "during-read"),
    ),
)
async def test_a_large_server_preloads_its_guilds_in_a_reload(
    tmp_path: Path, engine: str, change: str, database: PostgresServer | None
) -> None:
    server = Server(tmp_path / "data", HEARTH_SERVER_WORKERS=str(WORKERS))
    if database is not None:
        server.env["HEARTH_STORAGE_METADATA"] = database.create()
    if engine == "cassandra":
        server.env["HEARTH_STORAGE_MESSAGES"] = cassandra.reset_keyspace()
    guild_env = GuildEnv(server.start())
    server.stop()
    add_idle_members(server, database)
    try:
        if change == "none":
            server.start()
            await check_reload(guild_env)
            assert f"preloaded guilds=1 users={MIN_MEMBERS + 2}" in server.log.read_text()
        else:
            await check_changes_in_preload(guild_env, change, database)
    finally:
        await asyncio.gather(*(client.close() for client in guild_env.clients))
        server.kill()


async def check_changes_in_preload(
    guild_env: GuildEnv, change: str, database: PostgresServer | None
) -> None:
    """Members change after the standby has read them, and the next leader knows it."""
    server, ann, guild = guild_env.server, guild_env.ann, f"/guilds/{guild_env.guild}"
    pause_file = server.data.with_name("pause")
    pause_file.touch()
    server.program = PAUSED_STANDBY
    server.env["PAUSE_FILE"] = str(pause_file)
    server.env["PAUSE_AFTER"] = "run" if change == "after-read" else "_read"
    server.start()
    joining = guild_env.create_user("joining")
    leaving, banned, demoted = map(guild_env.member, ("leaving", "banned", "demoted"))
    role = await ann.post(f"{guild}/roles", {"name": "Admin", "permissions": "8"})
    assignment = f"{guild}/members/{demoted.id}/roles/{role.body['id']}"
    await ann.put(assignment)
    await ann.patch(guild, {"system_channel_id": None})

    async def read_access() -> list[bool]:
        messages = f"/channels/{guild_env.channel}/messages"
        responses = [await user.get(messages) for user in (joining, leaving, banned)]
        responses.append(await demoted.get(f"{guild}/bans"))
        assert {response.status for response in responses} <= {200, 403, 404}
        return [response.status == 200 for response in responses]

    async def change_members() -> None:
        await wait_until(lambda: "standby paused" in server.log.read_text())
        server.join(guild_env.guild, joining.name)
        await leaving.delete(f"/users/@me{guild}")
        await ann.put(f"{guild}/bans/{banned.id}", {})
        await ann.delete(assignment)
        if change != "outage":
            pause_file.unlink()
            return
        await asyncio.to_thread(database.stop, "immediate")
        pause_file.unlink()
        await wait_until(lambda: "waiting for a storage server" in server.log.read_text())
        await asyncio.to_thread(database.start)

    assert await read_access() == [False, True, True, True]
    await asyncio.gather(check_reload(guild_env), change_members())
    assert await read_access() == [True, False, False, False]
    log = server.log.read_text()
    assert ("preloaded guilds=1" in log) == (change == "during-read")  # It was read again.
    assert ("preload incomplete" in log) == (change == "outage")


async def test_released_workers_hand_their_sessions_to_this_version(tmp_path: Path) -> None:
    program = str(write_executable(tmp_path / "hearth", ROOT))
    server = Server(
        tmp_path / "data", HEARTH_SERVER_WORKERS=str(WORKERS), HEARTH_EXECUTABLE=program
    )
    server.prefix = check_out(LAST_RELEASE)
    guild_env = GuildEnv(server.start())
    try:
        await check_reload(guild_env)
    finally:
        await asyncio.gather(*(client.close() for client in guild_env.clients))
        server.kill()


async def test_a_reload_from_an_older_release_is_refused(tmp_path: Path) -> None:
    program = str(write_executable(tmp_path / "hearth", ROOT))
    server = Server(tmp_path / "data", HEARTH_SERVER_WORKERS="2", HEARTH_EXECUTABLE=program)
    server.prefix = check_out(RELEASES[76])
    guild_env = GuildEnv(server.start())
    try:
        before = workers(server)
        server.process.send_signal(signal.SIGHUP)
        await wait_until(lambda: "workers not replaced" in server.log.read_text())
        assert "Stop all processes, then start the new version." in server.log.read_text()
        await guild_env.say(guild_env.ann, "The old version goes on serving.")
        assert workers(server) == before
    finally:
        await asyncio.gather(*(client.close() for client in guild_env.clients))
        server.kill()


async def check_reload(guild_env: GuildEnv) -> None:
    """SIGHUP starts the installed program anew, while messages and other requests arrive."""
    assert guild_env.server.process is not None
    sessions, before = await connect_many(guild_env, 12), set(workers(guild_env.server))
    last: asyncio.Future[str] = asyncio.get_running_loop().create_future()
    async with asyncio.timeout(200), asyncio.TaskGroup() as group:
        following = [group.create_task(follow(guild_env, session, last)) for session in sessions]
        port = guild_env.server.port
        knocking = [group.create_task(knock(port, 1 + i / 20, last)) for i in range(20)]
        guild_env.server.process.send_signal(signal.SIGHUP)
        count = 0
        while len(now := set(workers(guild_env.server))) != PROCESSES or now & before:
            await guild_env.say(guild_env.ann, str(count))
            count += 1
        await guild_env.say(guild_env.ann, str(count))
        last.set_result(str(count))
    for item in following:
        heard = item.result()
        assert [s for s, _, _ in heard] == list(range(1, len(heard) + 1))
        received = [d["content"] for _, name, d in heard if name == "MESSAGE_CREATE"]
        assert received == [str(number) for number in range(count + 1)]
    assert [item.result() for item in knocking] == [0] * len(knocking)
    await wait_until(
        lambda: f"workers replaced count={WORKERS}" in guild_env.server.log.read_text()
    )


@pytest.mark.parametrize("count", [1, 2])
async def test_auto_starts_one_worker_for_each_core(tmp_path: Path, count: int) -> None:
    """Only the cores that the server may use count. One core needs no launcher."""
    cores = sorted(os.sched_getaffinity(0))[:count]
    if len(cores) < count:
        unsupported("a second core")
    server = Server(tmp_path / "data", HEARTH_SERVER_WORKERS="auto")
    server.prefix = "taskset", "--cpu-list", ",".join(map(str, cores))

    async def has_all() -> bool:
        return await metric(server, "hearth_workers") == count

    server.start()
    await poll_until(has_all)
    assert len(workers(server)) == (count + 1 if count > 1 else 0)
    assert server.stop() == 0


def started_with(settings: Path) -> Server:
    """Start two workers as a program of their own, which SIGHUP can start again."""
    settings.touch()
    server = Server(settings.with_name("data"), HEARTH_SERVER_WORKERS="2")
    server.words = ("--config", str(settings))
    return server.start()


async def test_the_workers_stay_if_the_new_version_cannot_start(tmp_path: Path) -> None:
    settings = tmp_path / "config.toml"
    server = started_with(settings)
    assert server.process is not None
    before = workers(server)
    settings.write_text("[server]\nwrokers = 2\n")
    server.process.send_signal(signal.SIGHUP)
    await wait_until(lambda: "workers not replaced" in server.log.read_text())
    assert "wrokers" in server.log.read_text().partition("workers not replaced")[2]
    ann = server.create_user("ann")
    assert (await ann.get("/users/@me")).status == 200
    await ann.close()
    assert workers(server) == before
    assert server.stop() == 0


async def test_a_server_between_two_leaders_is_running(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(admin_client, "LEADER_TIMEOUT_S", 60)
    server = started_with(tmp_path / "config.toml")
    leader, data = leader_pid(server), ("--data", server.data)
    timeouts = "net.admin_client.LEADER_TIMEOUT_S", "server.workers.orphans.EXIT_TIMEOUT_S"
    impatient = override_constants({f"hearth.{name}": 0 for name in timeouts})
    server.process.send_signal(signal.SIGSTOP)  # The supervisor can't start the next leader.
    os.kill(leader, signal.SIGTERM)
    await wait_until(lambda: not is_running(leader))
    waiting = asyncio.create_task(asyncio.to_thread(server.admin_call, "list_users"))
    for command, refusal in {
        "admin user list": "starting or stopping",
        "doctor voice": "starting or stopping",
        "rollback --yes": "The server is running",
        "serve --listen 127.0.0.1:0": "Another Hearth is running",
    }.items():
        result = await asyncio.to_thread(hearth, *command.split(), *data, **impatient)
        assert result.returncode == 1, result
        assert refusal in result.stderr
    with pytest.raises(click.ClickException, match="starting or stopping"):
        fetch_cluster_status(server.data)
    server.process.send_signal(signal.SIGCONT)
    assert (await waiting)["users"] == []
    assert server.stop() == 0
    assert hearth("admin", "user", "list", *data).returncode == 0


async def test_a_server_stops_while_it_tries_a_new_version(tmp_path: Path) -> None:
    settings = tmp_path / "config.toml"
    server = started_with(settings)
    assert server.process is not None
    settings.unlink()
    os.mkfifo(settings)
    server.process.send_signal(signal.SIGHUP)
    opened: list[int] = []

    def waits() -> bool:
        """Return whether the new version reads its settings, which never end."""
        with suppress(OSError):
            opened.append(os.open(settings, os.O_WRONLY | os.O_NONBLOCK))
        return bool(opened)

    await wait_until(waits)
    assert server.stop() == 0
    os.close(*opened)
