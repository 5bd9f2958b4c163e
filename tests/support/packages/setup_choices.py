"""Tries every choice of the setup page on an installation, in isolated network namespaces.

No container engine runs. Like Docker's proxy, the test reaches a published port by connecting from
the host to the container's own address.
"""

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
import yaml

from hearth.core.voice.ports import MediaRoute
from hearth.net.rest.trust_page import CA_FILE
from hearth.server.tls.setup_choices import SetupMode
from hearth.sfu.transport.probe import build_check, is_response_to
from tests.packages.chroot import ChrootServer
from tests.support.cluster.namespaces import NetworkNamespace, can_create_namespaces
from tests.support.harness import PASSWORD, poll_until, wait_until
from tests.support.paths import ROOT
from tests.support.requirements import probe, require_program, unsupported
from tests.support.services.pebble import Pebble, run_pebble
from tests.support.services.router import VISITOR, configure
from tests.support.setup_server import setup_links

LOOPBACK, LAN, CONTAINER = "127.0.0.1", "192.168.77.2", "172.18.0.2"
DOMAIN = "chat.example.org"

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


class Machine:
    """A host in a LAN. `network` is that of Hearth's container: `bridge`, `host` or none."""

    def __init__(self, network: str, stack: AsyncExitStack) -> None:
        ip = require_program("ip")
        if not can_create_namespaces():
            unsupported("network namespaces")
        self.host = self.inside = host = stack.enter_context(closing(NetworkNamespace()))
        probe("bridges", *host.enter(), ip, "link", "add", "lan", "type", "bridge")
        configure(
            host, f"addr add {LAN}/24 dev lan", "link set lan up", "route add default dev lan"
        )
        if network == "bridge":
            self.inside = stack.enter_context(closing(NetworkNamespace(host)))
            link = f"link add docker0 type veth peer name eth0 netns {self.inside.pid}"
            probe("virtual Ethernet", *host.enter(), ip, *link.split())
            configure(host, "addr add 172.18.0.1/16 dev docker0", "link set docker0 up")
            configure(self.inside, f"addr add {CONTAINER}/16 dev eth0", "link set eth0 up")
            configure(self.inside, "route add default via 172.18.0.1")
        allow = "echo 80 >/proc/sys/net/ipv4/ip_unprivileged_port_start"
        probe("network settings", *self.inside.enter(), "sh", "-c", allow)
        compose = yaml.safe_load((ROOT / "packaging/compose.yaml").read_text())
        self._published = [
            port.rpartition(":")[2] for port in compose["services"]["hearth"]["ports"]
        ]
        self.trust = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)

    def connect(self, protocol: str, address: str, port: int) -> socket.socket:
        """Connect to one of the host's addresses."""
        assert address in (LOOPBACK, LAN)
        if self.inside is not self.host:
            assert f"{port}/{protocol}" in self._published
            address = CONTAINER
        with self.host.socket(protocol) as sock:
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


async def try_every_choice(server: ChrootServer | None, network: str, folder: Path) -> None:
    """Make each choice in turn, then finish the setup and restart. None runs the source tree."""
    assert {choice for choice, *_ in CHOICES} == {*get_args(SetupMode)}
    async with AsyncExitStack() as stack:
        machine = Machine(network, stack)
        pebble = stack.enter_context(run_pebble(folder / "pebble"))
        await _connect_ca(machine, pebble, stack)
        env = pebble.env
        if network:
            env |= {"container": "docker", "HEARTH_VOICE_ADDRESSES": LAN}
        if server is None:
            data = folder / "data"
            command = [sys.executable, "-m", "hearth", "serve", "--data", str(data)]
        else:
            shutil.copy(pebble.own_root, server.root.folder / "pebble.pem")
            server.root.variables |= env | {"HEARTH_TLS_ACME_ROOT": "/pebble.pem"}
            data, command = server.data, server.root.command(*server.command)
        command, log = [*machine.inside.enter(), *command], folder / "server.log"
        machine.trust.load_verify_locations(pebble.root)

        async with _serve(command, env, log):
            await wait_until(lambda: setup_links(log.read_text()))
            page, _, code = setup_links(log.read_text())[0].partition("#")
            for choice, entered, origin in CHOICES:
                state = await _choose(machine, page, code, choice, entered)
                assert (state["chosen"]["way"], state["chosen"]["state"]) == (choice, "ready"), (
                    state
                )
                assert state["container"] == (network == "bridge")
                if choice == "home":
                    machine.trust.load_verify_locations(data / CA_FILE)
                    help_page = state["chosen"]["url"].replace("localhost", LOOPBACK)
                    assert machine.request(f"{help_page}/facts")["fingerprint"]
                _visit(machine, origin, state["chosen"]["host"])
            api = f"{origin}/api/v10"
            account = {"username": "ann", "password": PASSWORD, "claim": code}
            machine.request(f"{api}/auth/register", account)
            await wait_until(lambda: "setup page closed" in log.read_text())
        async with _serve(command, env, log):
            _visit(machine, origin, DOMAIN)
            # Visitors from the internet get no private routes, so the tunnel must be trusted.
            forwarded = {"X-Forwarded-For": VISITOR}
            assert machine.request(f"{api}/voice/check", {}, **forwarded)["routes"] == []
            if network != "bridge":
                with pytest.raises(ConnectionRefusedError):
                    machine.connect("tcp", LAN, 8080)


async def _choose(machine: Machine, page: str, code: str, choice: str, host: str) -> Any:
    state = machine.request(page, {"code": code, "way": choice, "host": host})

    async def is_applied() -> bool:
        with suppress(OSError, HTTPException):  # The server is restarting.
            state.update(await asyncio.to_thread(machine.request, page, {"code": code}))
        return state["chosen"]["state"] != "waiting"

    await poll_until(is_applied)
    return state


def _visit(machine: Machine, origin: str, name: str) -> None:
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


async def _connect_ca(machine: Machine, pebble: Pebble, stack: AsyncExitStack) -> None:
    """Relay the server's orders to Pebble, and Pebble's challenges to the host's public ports."""
    for listener, port, connect in (
        (
            machine.inside.socket("tcp"),
            pebble.port,
            partial(socket.create_connection, (LOOPBACK, pebble.port)),
        ),
        (socket.socket(), pebble.https_port, partial(machine.connect, "tcp", LAN, 443)),
        (socket.socket(), pebble.http_port, partial(machine.connect, "tcp", LAN, 80)),
    ):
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
