"""`hearth bot run` relays faithfully, keeps the real token, and behaves like its program."""

import asyncio
import json
import logging
import os
import pty
import signal
import socket
import ssl
import subprocess
import sys
from base64 import b64encode
from pathlib import Path

import aiohttp
import click
import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer
from click.testing import CliRunner
from yarl import URL

from hearth.commands.bot.relay import run_sidecar
from hearth.net.bot_relay.certificates import write_bundle
from hearth.net.bot_relay.sidecar import Sidecar
from hearth.net.tls.local_ca import LocalCa
from tests.support.bot_relay import API, bot_run, running_relay
from tests.support.cli import hearth
from tests.support.harness import Gateway, Server, is_running, poll_until, reserve_port, wait_until


@pytest.fixture
def bot(guild_env):
    return guild_env.bot(8)


@pytest.fixture
def relay(server, bot, capfd):
    with running_relay(server.url, bot.token, OTHER=f"Bot {bot.token}", NO_PROXY="*") as running:
        yield running
    errors = capfd.readouterr().err
    assert bot.token not in errors
    assert "Traceback" not in errors
    assert running.process.returncode == 0
    assert not Path(running.env["SSL_CERT_FILE"]).parent.exists()


async def log_in(relay, op=2, **fields):
    http = relay.client()
    gateway = Gateway(http, await http.ws_connect("wss://gateway.discord.gg/?v=10&encoding=json"))
    login = {"token": relay.env["DISCORD_TOKEN"], "properties": {}, "intents": 513}
    await gateway.send(op, login | fields)
    return gateway


async def open_tunnel(relay, authority, password=None):
    proxy = URL(relay.env["HTTPS_PROXY"])
    credentials = b64encode(f"{proxy.user}:{password or proxy.password}".encode()).decode()
    reader, writer = await asyncio.open_connection(proxy.host, proxy.port)
    head = f"CONNECT {authority} HTTP/1.1\r\nProxy-Authorization: Basic {credentials}\r\n\r\n"
    writer.write(head.encode())
    return reader, writer


async def test_the_program_never_learns_the_real_token(guild_env, bot, relay):
    stand_in = relay.env["DISCORD_TOKEN"]
    assert bot.token not in json.dumps(relay.env)
    assert (relay.env["OTHER"], relay.env["NO_PROXY"]) == (f"Bot {stand_in}", "")
    assert hearth("bot", "token", DISCORD_TOKEN=bot.token).stdout == f"{stand_in}\n"
    direct = await bot.get("/users/@me", headers={"Authorization": f"Bot {stand_in}"})
    assert direct.status == 401
    directory = Path(relay.env["SSL_CERT_FILE"]).parent
    assert not any(b"PRIVATE KEY" in file.read_bytes() for file in directory.glob("*.*"))

    await guild_env.bob.connect()
    activities = [{"name": stand_in, "type": 0}]
    presence = {"status": "online", "activities": activities, "afk": False, "since": None}
    gateway = await log_in(relay, presence=presence)
    assert (await gateway.event("READY"))["resume_gateway_url"] == "wss://gateway.discord.gg"
    while not (seen := (await guild_env.bob.event("PRESENCE_UPDATE"))["activities"]):
        pass
    assert seen[0]["name"] == stand_in
    reply = await gateway.http.get(f"{API}/gateway/bot")
    assert (await reply.json())["url"] == "wss://gateway.discord.gg"
    url = f"{API}/channels/{guild_env.channel}/messages"
    reply = await gateway.http.post(url, json={"content": stand_in})
    assert (await reply.json())["content"] == stand_in
    await gateway.close()


async def test_an_unsupported_gateway_dialect_is_explained(server, bot, capfd):
    cases = [("v=9&encoding=etf", 4002, "npm remove erlpack"), ("v=6", 4012, "newer release")]
    with running_relay(server.url, bot.token) as relay:
        for query, code, remedy in cases:
            http = relay.client()
            gateway = Gateway(http, await http.ws_connect(f"wss://gateway.discord.gg/?{query}"))
            assert await gateway.closed() == code
            await gateway.close()
            assert remedy in capfd.readouterr().err


async def test_the_owner_sees_whether_an_invisible_bot_is_connected(guild_env, bot):
    async def reports(connected):
        response = await guild_env.ann.get(f"/applications/{bot.id}/bot/status")
        return response.body == {"connected": connected}

    assert await reports(False)
    await bot.connect(presence={"status": "invisible"})
    await poll_until(lambda: reports(True))
    await bot.close()
    await poll_until(lambda: reports(False))


async def test_only_the_program_is_served_and_only_discords_urls(server, relay):
    reader, writer = await open_tunnel(relay, f"127.0.0.1:{server.port}", "guess")
    assert (await reader.read()).startswith(b"HTTP/1.1 407")
    writer.close()
    settings = json.loads(relay.env["BOT_RELAY"])
    context = ssl.create_default_context(cadata=settings["ca"])

    def request(server_name, target, host="discord.com"):
        plain = socket.create_connection(("127.0.0.1", settings["port"]), 10)
        with context.wrap_socket(plain, server_hostname=server_name) as sock:
            sock.sendall(f"GET {target} HTTP/1.1\r\nHost: {host}\r\n\r\n".encode())
            return int(sock.recv(1000).split()[1])

    with pytest.raises((ssl.SSLError, ConnectionError)):
        request("discord.com", "/api/gateway")
    secret = settings["server_name"]
    assert request(secret, "/api/gateway", "Discord.com.:443") == 200
    assert request(secret, "/api/gateway", "localhost") == 421
    assert request(secret, "/api/%2e%2e/metrics") == 421
    assert request(secret, "/metrics") == 307


async def test_other_hosts_are_tunneled_through_the_operators_proxy(server, bot):
    async def echo(reader, writer):
        writer.write(await reader.readuntil(b"\xff"))
        writer.close()

    async with await asyncio.start_server(echo, "127.0.0.1", 0) as listener:
        address = f"127.0.0.1:{listener.sockets[0].getsockname()[1]}"
        with running_relay(server.url, bot.token, https_proxy=f"http://a:b@{address}") as relay:
            for target, head in (address, b"established"), ("other.invalid:443", b"Basic YTpi"):
                reader, writer = await open_tunnel(relay, target)
                writer.write(b"\x16\x03\xff")
                assert (await reader.read()).endswith(head + b"\r\n\r\n\x16\x03\xff")
                writer.close()


async def test_files_pass_in_both_directions(guild_env, relay):
    content, url = os.urandom(900_000), f"{API}/channels/{guild_env.channel}/messages"
    async with relay.client() as http:
        for options in {}, {"chunked": True, "expect100": True}:
            form = aiohttp.FormData()
            form.add_field("files[0]", content, filename="noise.bin")
            (file,) = (await (await http.post(url, data=form, **options)).json())["attachments"]
            link = f"https://cdn.discordapp.com/{file['url'].partition('/cdn/')[2]}"
            assert await (await http.get(link)).read() == content
        assert (await http.head(link)).content_length == len(content)
        assert await (await http.get(link, headers={"Range": "bytes=5-9"})).read() == content[5:10]


async def test_an_upload_that_is_refused_midway_gets_the_servers_error(guild_env, relay):
    async def endless():
        while True:
            yield bytes(1 << 16)

    url = f"{API}/channels/{guild_env.channel}/messages"
    async with asyncio.timeout(60), relay.client() as http:
        for headers, error in ({}, (400, 50045)), ({"Authorization": "wrong"}, (401, 0)):
            form = aiohttp.FormData()
            form.add_field("files[0]", endless(), filename="zeros.bin")
            async with http.post(url, data=form, headers=headers) as reply:
                assert (reply.status, (await reply.json())["code"]) == error
        assert (await http.post(url, json={"content": "Still here"})).status == 200


async def test_the_start_waits_for_a_server_behind_a_proxy():
    statuses = [502, None, None, 503, 200]

    async def answer(request):
        if (status := statuses.pop(0)) is None:  # As a published container port does.
            request.transport.abort()
        return web.json_response({"url": "ws://localhost/gateway"}, status=status or 500)

    async with RawTestServer(answer) as proxy:
        command = "bot", "run", "--server", proxy.make_url("/"), "echo", "started"
        result = await asyncio.to_thread(hearth, *command)
    assert (result.stdout, statuses) == ("started\n", []), result.stderr


def test_a_sidecar_that_has_run_before_starts_without_its_server(tmp_path, monkeypatch):
    async def listen(*_):
        raise click.ClickException("Listening")

    monkeypatch.setattr("hearth.net.bot_relay.upstream.RESTART_WAIT_S", 0.01)
    monkeypatch.setattr(Sidecar, "listen", listen)  # Port 443 needs a network namespace.
    monkeypatch.setattr(logging.getLogger("aiohttp"), "setLevel", lambda _: None)
    args = f"--server=http://127.0.0.1:{reserve_port()}", "--client=bot", f"--directory={tmp_path}"
    assert "Error: Listening" not in CliRunner().invoke(run_sidecar, args).output
    (tmp_path / "relay.pem").touch()
    assert "Error: Listening" in CliRunner().invoke(run_sidecar, args).output


def test_other_hosts_stay_trusted_without_a_system_bundle(tmp_path, monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "missing"))
    write_bundle(bundle := tmp_path / "bundle.pem", b"")
    assert bundle.read_text().count("BEGIN CERTIFICATE") > 50


async def test_a_hangup_under_nohup_does_not_cancel_the_start():
    async def answer(_request):
        process.send_signal(signal.SIGHUP)
        return web.json_response({"url": "ws://localhost/gateway"})

    async with RawTestServer(answer) as server:
        command = "nohup", *bot_run(str(server.make_url("/"))), "true"
        process = await asyncio.create_subprocess_exec(*command, stdout=subprocess.DEVNULL)
        assert await asyncio.wait_for(process.wait(), 60) == 0


async def test_a_busy_program_still_gets_the_close_code(relay):
    async with asyncio.timeout(30), relay.client() as http:
        gateway = await http.ws_connect("wss://gateway.discord.gg/?v=10", autoclose=False)
        await gateway.send_json({"op": 2, "d": {"token": "x", "properties": {}, "intents": 1}})
        async for _ in gateway:
            pass
        await asyncio.sleep(0.2)  # The relay must not hang up before the reply.
        await gateway.close()
    assert gateway.close_code == 4004


async def test_sessions_end_and_resume_as_without_the_relay(server, relay):
    refused = await log_in(relay, token="wrong")
    assert await refused.closed() == 4004
    await refused.close()

    gateway = await log_in(relay)
    resume = {"session_id": (await gateway.event("READY"))["session_id"], "seq": 1}
    gateway.cut()
    await gateway.close()
    gateway = await log_in(relay, 6, **resume)
    await gateway.event("RESUMED")

    await asyncio.to_thread(server.stop)
    await gateway.close()
    resuming = asyncio.create_task(log_in(relay, 6, **resume | {"seq": gateway.seq}))
    await asyncio.to_thread(server.start)
    gateway = await resuming
    await gateway.event("RESUMED")

    await gateway.close(1000)
    gateway = await log_in(relay, 6, **resume | {"seq": gateway.seq})
    await gateway.other(9)
    await asyncio.to_thread(server.kill)
    assert await gateway.closed() in (None, 1006)
    await gateway.close()
    await asyncio.to_thread(server.start)


def test_the_servers_certificate_is_verified(tmp_path):
    ca, pem = tmp_path / "ca.pem", tmp_path / "server.pem"
    pem.write_bytes(b"".join(LocalCa.create(ca, "127.0.0.1").issue(["127.0.0.1"])))
    pem.chmod(0o600)
    server = Server(tmp_path / "data", HEARTH_TLS_CERTIFICATE=str(pem), HEARTH_TLS_KEY=str(pem))
    command = "bot", "run", "--server", server.start().url
    try:
        refused = hearth(*command, "echo", "started")
        assert (refused.returncode, refused.stdout) == (1, "")
        assert "isn't trusted" in refused.stderr
        assert hearth(*command, "--server-ca", ca, "echo", "started").stdout == "started\n"
    finally:
        server.stop()


@pytest.mark.parametrize(
    ("command", "token", "status", "message"),
    [
        (["sh", "-c", "exit 26"], "", 26, "The program failed before its first request"),
        (["true"], "", 0, "No request from the program has reached the relay"),
        (["no-such-program"], "", 127, "Cannot run no-such-program"),
        (["/opt/jdk/bin/java", "-jar", "bot.jar"], "", 1, "use the Compose sidecar"),
        (["true"], "MTIz.from.discord", 1, "rejected the token"),
        (["true"], "client-secret", 1, "must contain only the bot's token"),
    ],
)
def test_failures_are_explained(server, command, token, status, message):
    result = hearth("bot", "run", "--server", f"{server.url}/app", *command, DISCORD_TOKEN=token)
    assert (result.returncode, message in result.stderr) == (status, True), result.stderr


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_token_files_may_come_from_windows(tmp_path, encoding):
    (tmp_path / "token").write_text('"Bot MTIz.abc.def"\r\n', encoding)
    printed = hearth("bot", "token", "--token-file", tmp_path / "token").stdout
    assert printed == hearth("bot", "token", DISCORD_TOKEN="MTIz.abc.def").stdout != ""


SIGNAL_PRINTER = """
import os, signal, sitecustomize, sys
signal.alarm(30)
if sys.argv[1] == "own":
    os.setpgrp()
signals = signal.SIGHUP, signal.SIGINT, signal.SIGUSR1
signal.pthread_sigmask(signal.SIG_BLOCK, signals)
print(os.getpid(), oct(os.umask(0)), sitecustomize.OWN, os.isatty(int(sys.argv[2])), flush=True)
while True:
    print(signal.sigwait(signals).name, flush=True)
"""


@pytest.mark.parametrize(("last", "group"), [(signal.SIGTERM, "shared"), (signal.SIGKILL, "own")])
def test_the_program_gets_each_signal_once_and_keeps_its_settings(server, tmp_path, last, group):
    (tmp_path / "sitecustomize.py").write_text("OWN = 'own'")
    keyboard, terminal = pty.openpty()
    program = sys.executable, "-c", SIGNAL_PRINTER, group, str(terminal)
    with subprocess.Popen(
        ["setsid", "--ctty", *bot_run(server.url), *program],
        pass_fds=[terminal],
        env={**os.environ, "PYTHONPATH": str(tmp_path), "TMPDIR": str(tmp_path)},
        stdin=terminal,
        stdout=subprocess.PIPE,
        umask=0o027,
        text=True,
    ) as process:
        try:
            pid, *settings = process.stdout.readline().split()
            os.write(keyboard, b"\x03")
            assert process.stdout.readline() == "SIGINT\n"
            for number in signal.SIGUSR1, signal.SIGINT, signal.SIGHUP:
                process.send_signal(number)
                assert process.stdout.readline() == f"{number.name}\n"
        finally:
            process.send_signal(last)
    assert settings == ["0o27", "own", "True"]
    assert process.returncode == -last
    asyncio.run(wait_until(lambda: not is_running(int(pid))))
    os.close(keyboard)
    os.close(terminal)
