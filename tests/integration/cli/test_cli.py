"""The command line: output and exit codes for scripts, with and without a running server."""

import asyncio
import json
import os
import signal
import stat
import time
from pathlib import Path
from typing import Any

import pytest

from hearth import __version__
from hearth.util.source_commit import COMMIT
from tests.support.cli import hearth
from tests.support.harness import PASSWORD, STOP_TIMEOUT_S, Client, Server
from tests.support.integration.guilds import GuildEnv
from tests.support.paths import ROOT


def admin(data: Path, *words: str | int, stdin: str = "") -> dict[str, Any]:
    """Return the JSON that `hearth admin WORDS --json` prints."""
    done = hearth("admin", "--data", data, *map(str, words), "--json", stdin=stdin)
    assert (done.returncode, done.stderr) == (0, ""), done
    assert len(done.stdout.splitlines()) == 1
    return json.loads(done.stdout)


def expect_error(data: Path, *words: str | int, stdin: str = "") -> str:
    """Return the error message of `hearth admin WORDS`."""
    done = hearth("admin", "--data", data, *map(str, words), stdin=stdin)
    assert (done.returncode, done.stdout) == (1, ""), done
    assert len(done.stderr.splitlines()) == 1, done.stderr
    assert done.stderr.startswith("Error: ")
    return done.stderr.strip().removeprefix("Error: ")


@pytest.fixture(params=["with a server", "without a server"])
def data(request: pytest.FixtureRequest, tmp_path: Path) -> Any:
    """Return a data directory, with or without a running server."""
    path = tmp_path / "data"
    if request.param == "without a server":
        yield path
        return
    server = Server(path).start()
    yield path
    assert server.stop() == 0


def test_commands_print_stable_json(data: Path) -> None:
    ann = admin(data, "user", "create", "ann", "--password-stdin", stdin=f"{PASSWORD}\n")
    assert ann.keys() == {"id", "username", "token"}
    assert ann["username"] == "ann"
    bob = admin(data, "user", "create", "bob", "--password-stdin", stdin=PASSWORD)
    eve = admin(data, "user", "create", "eve", "--link")
    assert eve.keys() == {"id", "username", "token", "link"}
    assert admin(data, "user", "token", "bob").keys() == {"token"}
    assert admin(data, "user", "token", bob["id"])["token"].startswith(bob["token"][:8])
    guild = admin(data, "guild", "create", "Den", "--owner", "ann")
    assert guild.keys() == {"id", "channels"}
    assert all(channel.keys() == {"id", "name", "type"} for channel in guild["channels"])
    assert {("general", 0), ("General", 2)} <= {(c["name"], c["type"]) for c in guild["channels"]}
    assert admin(data, "guild", "join", "Den", "bob") == {}
    assert (
        admin(data, "guild", "join", guild["id"], bob["id"]) == {}
    )  # repeating the command changes nothing
    args = ("--owner", ann["id"], "--guild", "Den", "--permissions", 8)
    bot = admin(data, "bot", "create", "Pinger", *args)
    assert bot.keys() == {"application_id", "user_id", "token"}
    why = admin(data, "why", "bob", "general", "SEND_MESSAGES")
    assert why["allowed"] is True
    assert all(isinstance(line, str) for line in why["because"])
    assert admin(data, "check") == {"faults": []}


def test_wrong_arguments_are_rejected_with_a_reason(tmp_path: Path) -> None:
    data = tmp_path / "data"
    admin(data, "user", "create", "ann", "--password-stdin", stdin=PASSWORD)
    taken = expect_error(data, "user", "create", "ann", "--password-stdin", stdin=PASSWORD)
    assert "username" in taken
    assert "unavailable" in taken
    assert "password" in expect_error(
        data, "user", "create", "bob", "--password-stdin", stdin="short"
    )
    assert expect_error(data, "user", "token", "nobody").startswith("There is no such user;")
    assert expect_error(data, "guild", "join", "Nowhere", "ann").startswith(
        "There is no such guild;"
    )
    ids = [admin(data, "guild", "create", "Den", "--owner", "ann")["id"] for _ in range(2)]
    ambiguous = expect_error(data, "guild", "join", "Den", "ann")
    assert all(guild_id in ambiguous for guild_id in ids)
    assert admin(data, "guild", "join", ids[1], "ann") == {}
    assert "channel" in expect_error(data, "why", "ann", "general", "SEND_MESSAGES")
    assert "FLY" in expect_error(data, "why", "ann", "general", "FLY")


async def test_why_explains_a_permission(guild_env: GuildEnv) -> None:
    response = await guild_env.ann.put(
        f"/channels/{guild_env.channel}/permissions/{guild_env.bob.id}",
        {"type": 1, "deny": str(1 << 11), "allow": "0"},
    )
    assert response.status == 204
    args = (guild_env.bob.name, str(guild_env.channel), "SEND_MESSAGES")
    done = await asyncio.to_thread(hearth, "admin", "--data", guild_env.server.data, "why", *args)
    assert done.returncode == 0
    lines = done.stdout.splitlines()
    assert len(lines) >= 2
    assert "SEND_MESSAGES" in done.stdout
    assert "overwrite" in done.stdout
    why = await asyncio.to_thread(admin, guild_env.server.data, "why", *args)
    assert (why["allowed"], why["because"]) == (False, lines)


async def test_changes_by_the_operator_are_announced_at_once(guild_env: GuildEnv) -> None:
    cat = guild_env.create_user("cat")
    gateway = await cat.connect()
    run, data = asyncio.to_thread, guild_env.server.data
    await run(admin, data, "guild", "join", guild_env.guild, cat.name)
    assert (await gateway.event("GUILD_CREATE"))["id"] == str(guild_env.guild)
    created = await run(
        admin, data, "bot", "create", f"bot-of-{cat.name}", "--owner", guild_env.ann.name,
        "--guild", guild_env.guild, "--permissions", 1 << 11,
    )  # fmt: skip
    bot = Client(guild_env.server, int(created["user_id"]), created["token"], name="bot", bot=True)
    guild_env.clients.append(bot)
    assert (await guild_env.say(bot, "pong"))["author"]["bot"] is True
    token = (await run(admin, data, "user", "token", guild_env.ann.id))["token"]
    again = Client(guild_env.server, guild_env.ann.id, token, name="ann")
    guild_env.clients.append(again)
    assert (await again.get("/users/@me")).body["id"] == str(guild_env.ann.id)
    # Only the operator sees new tokens. The log does not contain them.
    log = guild_env.server.log.read_text()
    assert token not in log
    assert created["token"] not in log


def test_only_the_operator_can_use_the_socket(server: Server) -> None:
    socket = server.data / "admin.sock"
    assert stat.S_ISSOCK(socket.stat().st_mode)
    assert stat.S_IMODE(socket.stat().st_mode) == 0o600
    assert stat.S_IMODE(server.data.stat().st_mode) == 0o700


def test_signals_stop_the_server_cleanly(tmp_path: Path) -> None:
    """Test both signals. Standard output has only the ready line, and the socket is deleted."""
    server = Server(tmp_path / "data")
    for number in (signal.SIGTERM, signal.SIGINT):
        server.start()
        process = server.process
        assert process is not None
        assert process.stdout is not None
        process.send_signal(number)
        assert process.wait(timeout=STOP_TIMEOUT_S) == 0
        assert process.stdout.read() == ""
        process.stdout.close()
        server.process = None
        assert not (server.data / "admin.sock").exists()


async def test_the_server_stops_within_ten_seconds(tmp_path: Path) -> None:
    """Gateway clients are asked to reconnect, and a half-sent request does not delay the end."""
    server = Server(tmp_path / "data").start()
    ann = server.create_user("ann")
    guild, _ = server.guild("Den", "ann")
    bot = server.bot("pinger", "ann", guild)
    gateways = [await ann.connect(), await bot.connect()]
    reader, writer = await asyncio.open_connection("127.0.0.1", server.port)
    writer.write(
        b"POST /api/v10/auth/login HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"
        b"Content-Length: 99\r\n\r\n{"
    )
    await writer.drain()
    idle_reader, idle = await asyncio.open_connection("127.0.0.1", server.port)
    start = time.monotonic()
    assert await asyncio.to_thread(server.stop) == 0
    assert time.monotonic() - start < 10
    for gateway in gateways:
        assert (await gateway.other(7))["op"] == 7
        assert await gateway.closed() not in (1000, 1001)  # these codes would end the session
    for stream in (reader, idle_reader):
        await asyncio.wait_for(stream.read(), 20)
    for stream in (writer, idle):
        stream.close()
    # Reading commands keep the saved sessions. After a change, clients must identify again.
    sessions = server.data / "sessions"
    assert sessions.exists()
    await asyncio.to_thread(admin, server.data, "check")
    assert sessions.exists()
    await asyncio.to_thread(admin, server.data, "guild", "create", "Other", "--owner", "ann")
    assert not sessions.exists()
    await ann.close()
    await bot.close()


def test_commands_work_after_a_crash(tmp_path: Path) -> None:
    """The socket of a killed server blocks nobody."""
    server = Server(tmp_path / "data").start()
    server.create_user("ann")
    server.kill()
    assert (server.data / "admin.sock").exists()
    assert admin(server.data, "user", "token", "ann").keys() == {"token"}
    assert admin(server.data, "check") == {"faults": []}


def test_the_data_directory_can_come_from_environment_or_file(tmp_path: Path) -> None:
    file = tmp_path / "hearth.toml"
    file.write_text(f"[server]\ndata = '{tmp_path / 'file'}'\n")
    args = ("user", "create", "ann", "--password-stdin", "--json")
    assert hearth("admin", "--config", file, *args, stdin=PASSWORD).returncode == 0
    variable = {"HEARTH_SERVER_DATA": str(tmp_path / "environment")}
    assert hearth("admin", "--config", file, *args, stdin=PASSWORD, **variable).returncode == 0
    assert {path.name for path in tmp_path.iterdir() if path.is_dir()} == {"file", "environment"}
    # Both options can also stand behind the command.
    listed = [
        hearth("admin", "user", "list", *where, "--json")
        for where in (["--config", file], ["--data", tmp_path / "environment"])
    ]
    assert [len(json.loads(done.stdout)["users"]) for done in listed] == [1, 1], listed


def test_help_and_version_are_printed() -> None:
    version = hearth("--version")
    newest = max((ROOT / "hearth/store/migrations").glob("*.sql")).name
    assert version.stdout == f"hearth, version {__version__}\n"
    assert version.stderr == f"commit {COMMIT or 'unknown'}, data format {int(newest[:4])}\n"
    output = hearth("--help")
    assert output.returncode == 0
    assert "serve" in output.stdout
    assert "admin" in output.stdout
    assert hearth("admin", "user", "fly").returncode == 2


async def test_reading_messages_is_logged(guild_env: GuildEnv) -> None:
    data = guild_env.server.data
    await guild_env.say(guild_env.ann, "in public")
    created = await guild_env.ann.post(
        "/users/@me/channels", {"recipient_id": str(guild_env.bob.id)}
    )
    dm = created.body["id"]
    await guild_env.ann.post(f"/channels/{dm}/messages", {"content": "in private"})

    def look() -> None:
        public = admin(data, "messages", guild_env.channel)
        assert public["private"] is False
        assert [message["content"] for message in public["messages"]] == ["in public"]
        private = admin(data, "messages", dm, "--limit", 1)
        assert private["private"] is True
        assert [(message["author"], message["content"]) for message in private["messages"]] == [
            (guild_env.ann.name, "in private")
        ]
        assert expect_error(data, "messages", "5").startswith("There is no such channel;")
        shown = hearth("admin", "--data", data, "messages", dm).stdout
        assert "private" in shown.splitlines()[0]
        looks = admin(data, "log", "--limit", 3)["entries"]
        assert [(look["action"], look["target"]) for look in looks] == [
            ("read_private_messages", dm),
            ("read_private_messages", dm),
            ("read_messages", str(guild_env.channel)),
        ]
        assert {look["uid"] for look in looks} == {os.getuid()}
        # Clients cannot claim to be another operator.
        guild_env.server.admin_call("read_messages", {"channel": dm}, uid=12345)
        (newest,) = admin(data, "log", "--limit", 1)["entries"]
        assert newest["uid"] == os.getuid()

    await asyncio.to_thread(look)
