"""Tries every choice of the setup page on an installation, in an isolated network."""

import asyncio
import json
import os
import shutil
import socket
import ssl
import subprocess
import sys
from collections.abc import AsyncIterator, Callable
from contextlib import AsyncExitStack, asynccontextmanager, closing, suppress
from functools import partial
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any, get_args
from urllib.parse import urlsplit

import pytest

from hearth.core.voice.ports import MediaRoute
from hearth.net.rest.trust_page import CA_FILE
from hearth.server.tls.setup_choices import SetupMode
from hearth.sfu.transport.probe import build_check, is_response_to
from tests.packages.chroot import ChrootServer
from tests.support.cluster.namespaces import NetworkNamespace, can_create_namespaces
from tests.support.harness import PASSWORD, poll_until, wait_until
from tests.support.packages.engine import Container, Engine
from tests.support.packages.guide import code_blocks, start_commands
from tests.support.packages.home import socket_in
from tests.support.requirements import probe, require_program, unsupported
from tests.support.services.pebble import Pebble, run_pebble
from tests.support.services.router import HOME, VISITOR, configure
from tests.support.setup_server import setup_codes

LOOPBACK, LAN = "127.0.0.1", HOME
DOMAIN = "chat.example.org"

_ALLOW_LOW_PORTS = "echo 80 >/proc/sys/net/ipv4/ip_unprivileged_port_start"

CHOICES = [
    # The choice, what the operator enters, and where browsers or the proxy then connect.
    ("domain", DOMAIN, f"https://{LAN}:443"),
    ("address", LOOPBACK, f"https://{LAN}:443"),  # Pebble can validate no other address.
    ("home", LAN, f"https://{LAN}:443"),
    ("home", "localhost", f"https://{LOOPBACK}:443"),
    ("local", "", f"http://{LOOPBACK}:8080"),
    ("proxy", DOMAIN, f"http://{LOOPBACK}:8080"),
    ("tunnel", DOMAIN, f"http://{LOOPBACK}:8080"),
]


def _new_socket(protocol: str) -> socket.socket:
    return socket.socket(type=socket.SOCK_DGRAM if protocol == "udp" else socket.SOCK_STREAM)


class Machine:
    """A machine in the isolated network. `new_socket` makes a `tcp` or `udp` socket on it."""

    def __init__(self, new_socket: Callable[[str], socket.socket] = _new_socket) -> None:
        self._new_socket = new_socket
        self.trust = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)

    def connect(self, protocol: str, address: str, port: int) -> socket.socket:
        """Connect to an address of the isolated network."""
        with self._new_socket(protocol) as sock:
            sock.settimeout(60)
            sock.connect((address, port))
            return sock.dup()

    def request(self, url: str, body: object = None, name: str = "", **headers: str) -> Any:
        """Return a response's JSON or page. `name` is the host in the browser's address bar."""
        parts = urlsplit(url)
        with closing(HTTPConnection(name or parts.netloc)) as http:
            http.sock = self.connect("tcp", parts.hostname, parts.port or 80)
            if parts.scheme == "https":
                http.sock = self.trust.wrap_socket(http.sock, server_hostname=name)
            headers |= {"Content-Type": "application/json"}
            method, data = ("GET", None) if body is None else ("POST", json.dumps(body))
            http.request(method, parts.path, data, headers)
            response = http.getresponse()
            text = response.read().decode()
        assert response.status == 200, (url, response.status, text)
        return text if text.startswith("<") else json.loads(text)


async def try_on_host(server: ChrootServer | None, folder: Path) -> None:
    """Make each choice in turn, then finish the setup and restart. None runs the source tree."""
    if not can_create_namespaces():
        unsupported("network namespaces")
    async with AsyncExitStack() as stack:
        host = stack.enter_context(closing(NetworkNamespace()))
        probe(
            "bridges", *host.enter(), require_program("ip"), "link", "add", "lan", "type", "bridge"
        )
        configure(
            host, f"addr add {LAN}/24 dev lan", "link set lan up", "route add default dev lan"
        )
        probe("network settings", *host.enter(), "sh", "-c", _ALLOW_LOW_PORTS)
        machine = Machine(host.socket)
        pebble = stack.enter_context(run_pebble(folder / "pebble"))
        await connect_ca(pebble, host.socket("tcp"), machine, LAN, stack)
        if server is None:
            data = folder / "data"
            command = [sys.executable, "-m", "hearth", "serve", "--data", str(data)]
        else:
            shutil.copy(pebble.own_root, server.root.folder / "pebble.pem")
            server.root.variables |= pebble.env | {"HEARTH_TLS_ACME_ROOT": "/pebble.pem"}
            data, command = server.data, server.root.command(*server.command)
        command, log = [*host.enter(), *command], folder / "server.log"
        async with _serve(command, pebble.env, log):
            await wait_until(lambda: setup_codes(log.read_text()))
            await _make_every_choice(machine, log.read_text(), data, is_bridged=False)
            await wait_until(lambda: "setup page closed" in log.read_text())
        async with _serve(command, pebble.env, log):
            _check_tunnel(machine)


async def try_with_compose(engine: Engine, *, is_bridged: bool) -> None:
    """Do the same with the Compose project in the engine's directory."""
    machine = Machine()
    async with AsyncExitStack() as stack:
        pebble = stack.enter_context(run_pebble(engine.directory / "pebble"))
        (engine.directory / ".env").write_text(f"HEARTH_VOICE_ADDRESSES={LAN}\n")
        use_ca(engine, pebble)
        engine.shell(f"{_ALLOW_LOW_PORTS}\n{start_commands()}")
        server = Container(engine)
        await connect_ca(pebble, socket_in(server) if is_bridged else None, machine, LAN, stack)
        log = server.wait_for("Setup code")
        await _make_every_choice(machine, log, server.data, is_bridged=is_bridged)
        server.wait_for("setup page closed")
    assert server.stop() == 0
    engine.shell(code_blocks("Through a tunnel")[0])
    Container(engine)
    _check_tunnel(machine)


def use_ca(engine: Engine, pebble: Pebble) -> None:
    """Replace Let's Encrypt in `.env`, and give Pebble's certificate to every new container."""
    engine.shell(f"""
        install -D -m 644 {pebble.own_root} /run/pebble/root.pem
        echo /run/pebble:/run/pebble >/etc/containers/mounts.conf
        echo HEARTH_TLS_ACME_DIRECTORY={pebble.directory} >>.env
        echo HEARTH_TLS_ACME_ROOT=/run/pebble/root.pem >>.env
    """)


async def _make_every_choice(machine: Machine, log: str, data: Path, *, is_bridged: bool) -> None:
    assert {choice for choice, *_ in CHOICES} == {*get_args(SetupMode)}
    page, code = f"http://{LAN}:8080/setup", setup_codes(log)[0]
    for choice, entered, origin in CHOICES:
        state = await choose(machine, page, code, choice, entered)
        assert (state["chosen"]["way"], state["chosen"]["state"]) == (choice, "ready"), state
        assert state["container"] == is_bridged
        if choice == "home":
            machine.trust.load_verify_locations(data / CA_FILE)
            help_page = state["chosen"]["url"].replace("localhost", LOOPBACK)
            assert machine.request(f"{help_page}/facts")["fingerprint"]
        visit(machine, origin, state["chosen"]["host"])
    account = {"username": "ann", "password": PASSWORD, "claim": code}
    machine.request(f"{origin}/api/v10/auth/register", account)


def _check_tunnel(machine: Machine) -> None:
    """Check the last choice after a restart."""
    origin = CHOICES[-1][2]
    visit(machine, origin, DOMAIN)
    # Visitors from the internet get no private routes, so the tunnel must be trusted.
    forwarded = {"X-Forwarded-For": VISITOR}
    assert machine.request(f"{origin}/api/v10/voice/check", {}, **forwarded)["routes"] == []
    with pytest.raises(ConnectionRefusedError):
        machine.connect("tcp", LAN, 8080)


async def choose(machine: Machine, page: str, code: str, choice: str, host: str) -> Any:
    state = machine.request(page, {"code": code, "way": choice, "host": host})

    async def is_applied() -> bool:
        with suppress(OSError, HTTPException):  # The server is restarting.
            state.update(await asyncio.to_thread(machine.request, page, {"code": code}))
        return state["chosen"]["state"] != "waiting"

    await poll_until(is_applied)
    return state


def visit(machine: Machine, origin: str, name: str) -> None:
    """Reach the API, and the media port that the server advertises."""
    assert urlsplit(machine.request(f"{origin}/api/v10/gateway", name=name)["url"]).hostname == name
    check = machine.request(f"{origin}/api/v10/voice/check", {}, name)
    route = MediaRoute(**check["routes"][0])
    with machine.connect("udp", *route[1:3]) as udp:
        udp.send(request := build_check(route))
        assert is_response_to(udp.recv(1500), request, route.password)


@asynccontextmanager
async def _serve(command: list[str], env: dict[str, str], log: Path) -> AsyncIterator[None]:
    with log.open("w") as file:
        process = await asyncio.create_subprocess_exec(
            *command, env=os.environ | env, stdout=subprocess.PIPE, stderr=file
        )
    try:
        assert (await process.stdout.readline()).startswith(b"ready "), await asyncio.to_thread(
            log.read_text
        )
        yield
    finally:
        with suppress(ProcessLookupError):
            process.terminate()
        await process.communicate()
    assert process.returncode == 0
    assert "Traceback" not in await asyncio.to_thread(log.read_text)


async def connect_ca(
    pebble: Pebble, orders: socket.socket | None, outside: Machine, host: str, stack: AsyncExitStack
) -> None:
    """Relay Pebble's challenges from `outside` to the public ports of `host`.

    `orders` is a socket of the server's network, unless Pebble runs in the same one.
    """
    outside.trust.load_verify_locations(pebble.root)
    for listener, port, connect in (
        (orders, pebble.port, partial(socket.create_connection, (LOOPBACK, pebble.port))),
        (socket.socket(), pebble.https_port, partial(outside.connect, "tcp", host, 443)),
        (socket.socket(), pebble.http_port, partial(outside.connect, "tcp", host, 80)),
    ):
        if listener is None:
            continue
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        listener.bind((LOOPBACK, port))
        stack.callback((await asyncio.start_server(partial(_relay, connect), sock=listener)).close)


async def _relay(
    connect: Callable[[], socket.socket], reader: asyncio.StreamReader, writer: asyncio.StreamWriter
) -> None:
    async def copy(source: asyncio.StreamReader, target: asyncio.StreamWriter) -> None:
        with closing(target), suppress(OSError):
            while data := await source.read(1 << 16):
                target.write(data)

    with closing(writer), suppress(OSError):
        far_reader, far_writer = await asyncio.open_connection(sock=connect())
        await asyncio.gather(copy(reader, far_writer), copy(far_reader, writer))
