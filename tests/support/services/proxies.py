"""Real reverse proxies with the configurations in packaging/."""

import json
import os
import re
import signal
import socket
import ssl
import subprocess
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path

import aiohttp

from tests.support.cli import hearth
from tests.support.harness import Server, reserve_port, wait_until
from tests.support.paths import ROOT
from tests.support.requirements import CACHE, require_program

ProxyCommand = Callable[[Path, Sequence[Server], int, str, str], list[str]]
"""Returns a command for a folder, the servers, the proxy's port, a certificate and its key."""

PACKAGING = ROOT / "packaging"

ROLES = "rest", "gateway"

CADDY_OFFLINE = r"\n\{\n", "\n{\n\tadmin off\n\tauto_https off\n"
"""The change that keeps Caddy from its admin port and from certificate authorities."""


def program(recipe: ProxyCommand) -> str:
    """Return the program of a configuration, or skip the test."""
    return require_program(recipe.__name__, CACHE / "traefik-3.7.1/bin")


def patch_config(recipe: str, *changes: tuple[str, str]) -> str:
    """Return a configuration after replacing each pattern exactly once."""
    text = (PACKAGING / recipe).read_text()
    for old, new in changes:
        text, count = re.subn(old, new, text)
        assert count == 1, old
    return text


def _upstream(role: str, servers: Sequence[Server]) -> tuple[str, str]:
    """Return the change that names all servers with a role in an upstream of nginx."""
    able = [server for server in servers if role in server.env.get("HEARTH_CLUSTER_ROLES", role)]
    lines = "".join(rf"server {item.host}:{item.port}\2" for item in able)
    return rf"(?s)(upstream hearth_{role} .*?)server 127\.0\.0\.1:8080(.*?;)", rf"\1{lines}"


def nginx(
    folder: Path, servers: Sequence[Server], port: int, certificate: str, key: str
) -> list[str]:
    """Return the command that runs packaging/nginx.conf."""
    recipe = patch_config(
        "nginx.conf",
        *(_upstream(role, servers) for role in ROLES),
        (r"listen 443 ssl;", f"listen 127.0.0.1:{port} ssl;"),
        (r"\n *listen \[::\]:443 ssl;", ""),
        (r"ssl_certificate /.*;", f"ssl_certificate {certificate};"),
        (r"ssl_certificate_key /.*;", f"ssl_certificate_key {key};"),
    )
    paths = "".join(
        f"{name}_temp_path {folder / name};\n"
        for name in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
    )
    user = "user root;\n" if os.geteuid() == 0 else ""
    file = folder / "nginx.conf"
    file.write_text(
        f"{user}daemon off;\nworker_processes 1;\nerror_log {folder / 'error.log'};\n"
        f"pid {folder / 'pid'};\nevents {{}}\n"
        f"http {{\naccess_log {folder / 'access.log'};\n{paths}{recipe}}}\n"
    )
    return ["nginx", "-c", str(file)]


def caddy(
    folder: Path, servers: Sequence[Server], port: int, certificate: str, key: str
) -> list[str]:
    """Return the command that runs packaging/Caddyfile with a given certificate."""
    recipe = patch_config(
        "Caddyfile",
        (
            r"\nchat\.example\.org \{\n",
            f"\nhttps://localhost:{port} {{\n\tbind 127.0.0.1\n\ttls {certificate} {key}\n",
        ),
        (r"127\.0\.0\.1:8080", f"127.0.0.1:{servers[0].port}"),
        CADDY_OFFLINE,
    )
    file = folder / "Caddyfile"
    file.write_text(recipe)
    return ["caddy", "run", "--adapter", "caddyfile", "--config", str(file)]


def haproxy(
    folder: Path, servers: Sequence[Server], port: int, certificate: str, key: str
) -> list[str]:
    """Return the command that runs packaging/haproxy.cfg. Without a certificate, it has no TLS."""
    both = folder / "both.pem"
    if certificate:
        both.write_text(Path(certificate).read_text() + Path(key).read_text())
    file = folder / "haproxy.cfg"
    lines = "".join(
        f"server {server.data.name} {server.host}:{server.port}\n" for server in servers
    )
    logged = "log stdout format iso local0\noption httplog\noption dontlog-normal\n"
    file.write_text(
        patch_config(
            "haproxy.cfg",
            (r"bind :443 ssl crt \S+", f"bind 127.0.0.1:{port} ssl crt {both}"),
            (r" ssl crt .*", r"\g<0>" if certificate else ""),
            (r"mode http\n", rf"\g<0>{logged}"),
            *(
                (rf"(?s)(\nbackend {backend}.*?)server node1 \S+", rf"\1{lines}")
                for backend in (*ROLES, "api", "bots", "assets")
            ),
        )
    )
    return ["haproxy", "-db", "-f", str(file)]


class Proxy:
    """A reverse proxy. Only names, addresses and paths differ from the shipped configuration."""

    def __init__(
        self, recipe: ProxyCommand, folder: Path, *servers: Server, port: int = 0, tls: bool = True
    ) -> None:
        self.server = servers[0]
        self._sockets: list[socket.socket] = []
        self.port = port or reserve_port()
        created = {"certificate": "", "key": ""}
        if tls:
            done = hearth("admin", "--data", folder / "certificates", "cert", "--json")
            created = json.loads(done.stdout)
            self.authority: str = created["ca"]
            self.trust = ssl.create_default_context(cafile=self.authority)
        command = recipe(folder, servers, self.port, created["certificate"], created["key"])
        command[0] = program(recipe)
        env = {**os.environ, "XDG_DATA_HOME": str(folder), "XDG_CONFIG_HOME": str(folder)}
        log = self.log = folder / f"{recipe.__name__}.log"
        with log.open("wb") as received:
            self.process = subprocess.Popen(command, stdout=received, stderr=received, env=env)
        while True:
            try:
                socket.create_connection(("127.0.0.1", self.port)).close()
            except ConnectionRefusedError:
                assert self.process.poll() is None, log.read_text()
            else:
                break

    @property
    def url(self) -> str:
        """Return the address of the proxy."""
        return f"https://localhost:{self.port}"

    def http(self, address: str = "127.0.0.1") -> aiohttp.ClientSession:
        """Return an HTTP client that uses a given local address."""
        connector = aiohttp.TCPConnector(
            ssl=self.trust, local_addr=(address, 0), family=socket.AF_INET, socket_factory=self._new
        )
        return aiohttp.ClientSession(connector=connector)

    def _new(self, _: object) -> socket.socket:
        self._sockets.append(socket.socket())
        return self._sockets[-1]

    async def hang_up(self) -> None:
        """End the connections of closed clients. The end of TLS could outlast the event loop."""
        for item in self._sockets:
            with suppress(OSError):
                item.shutdown(socket.SHUT_RDWR)
        await wait_until(lambda: all(socket.fileno() < 0 for socket in self._sockets))

    def stop(self) -> None:
        """Stop the proxy."""
        self.process.terminate()
        # HAProxy ends by the signal itself.
        assert self.process.wait(20) in (0, -signal.SIGTERM)
