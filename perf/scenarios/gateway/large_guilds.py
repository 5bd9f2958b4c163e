"""Measures the CPU time of large operations, and how long they block the event loop."""

from __future__ import annotations

import http.client
import json
import socket
import struct
from collections.abc import Callable
from functools import partial

from perf.support import seed, servers
from perf.support.harness import (
    BenchmarkError,
    LoadGenerator,
    Server,
    format_spread,
    median,
    progress,
)
from perf.support.registry import Result, Scale, scenario, seed_guild, server_with_load

ALL_INTENTS = (1 << 26) - 1 & ~(1 << 17 | 1 << 18 | 1 << 19 | 1 << 22 | 1 << 23)


class BlockingSession:
    """A gateway session on a blocking socket."""

    def __init__(self, server: Server) -> None:
        self.socket = socket.create_connection((server.host, server.port), 60)
        self.socket.sendall(
            b"GET /gateway/?v=10&encoding=json HTTP/1.1\r\nHost: perf\r\nUpgrade: websocket\r\n"
            b"Connection: Upgrade\r\nSec-WebSocket-Key: AAECAwQFBgcICQoLDA0ODw==\r\n"
            b"Sec-WebSocket-Version: 13\r\n\r\n"
        )
        self.stream = self.socket.makefile("rb", buffering=1 << 20)
        while self.stream.readline() != b"\r\n":
            pass
        self.read()  # HELLO

    def read(self) -> bytes:
        """Return the payload of the next text frame."""
        while True:
            head = self.stream.read(2)
            if len(head) < 2:
                raise BenchmarkError("the gateway hung up")
            count = head[1]
            if count == 126:
                (count,) = struct.unpack(">H", self.stream.read(2))
            elif count == 127:
                (count,) = struct.unpack(">Q", self.stream.read(8))
            payload = self.stream.read(count)
            if head[0] & 15 == 8:
                raise BenchmarkError(f"the gateway closed with {payload[:2].hex()}")
            if head[0] & 15 == 1:
                return payload

    def send(self, op: int, d: object) -> None:
        text = json.dumps({"op": op, "d": d}).encode()
        if len(text) > 125:
            head = bytes((0x81, 0xFE)) + struct.pack(">H", len(text))
        else:
            head = bytes((0x81, 0x80 | len(text)))
        self.socket.sendall(head + bytes(4) + text)  # masked with zeros

    def identify(self, token: str) -> None:
        properties = {"os": "linux", "browser": "perf", "device": "perf"}
        self.send(2, {"token": token, "intents": ALL_INTENTS, "properties": properties})
        self.until("READY")

    def until(self, name: str, times: int = 1) -> None:
        wanted = f'"t":"{name}"'.encode()
        while times:
            times -= wanted in self.read()[:200]

    def close(self) -> None:
        self.stream.close()
        self.socket.close()


def load_session(server: Server, made: seed.SeededGuild, token: str, bot: bool) -> None:
    """Identify, and read READY, the guild and all chunks of its members."""
    session = BlockingSession(server)
    session.identify(token)
    if bot:
        session.until("GUILD_CREATE")
    session.send(8, {"guild_id": str(made.guild), "query": "", "limit": 0})
    session.until("GUILD_MEMBERS_CHUNK", (len(made.users) + 2 + 999) // 1000)
    session.close()


def max_loop_stall_ms(server: Server, what: Callable[[], object]) -> float:
    """Return the longest event loop stall in ms while `what` runs."""
    assert server.child.stdin is not None
    late: list[float] = []
    for act in (None, what):
        if act is not None:
            act()
        server.child.stdin.write("\n")
        late.append(json.loads(server.line(60))["late_ms"])
    return late[-1]


@scenario("ready.bot")
def ready(scale: Scale) -> list[Result]:
    """Log in a bot with all intents, and a user, to a guild in memory."""
    members = scale.of(10_000, 1000)
    seeded = seed_guild(members)
    tokens = {"bot": seeded.bot_token, "user": seeded.tokens.read_text().split()[0]}
    cpu: dict[str, list[float]] = {"bot": [], "user": []}
    pause: list[float] = []
    with servers.hearth(seeded.data) as server:
        for kind, token in tokens.items():
            load_session(server, seeded, token, kind == "bot")
        for _ in range(scale.rounds * 2):
            for kind, token in tokens.items():
                before = server.cpu_ns()
                load_session(server, seeded, token, kind == "bot")
                cpu[kind].append((server.cpu_ns() - before) / 1e6)
    with servers.instrumented(seeded.data) as server:
        for i in range(scale.rounds * 2 + 1):
            for kind, token in tokens.items():
                late = max_loop_stall_ms(
                    server, lambda t=token, k=kind: load_session(server, seeded, t, k == "bot")
                )
                if i:  # the first one loads the guild
                    pause.append(late)
    results = [
        Result(f"ready.{kind}", format_spread(v, 1), "≤ 10", median(v) <= 10, cpu)
        for kind, v in cpu.items()
    ]
    worst = max(pause)
    results.append(Result("ready.pause", f"{worst:.1f}", "≤ 20", worst <= 20, {"pause": pause}))
    return results


def patch_role(server: Server, made: seed.SeededGuild, role: int, permissions: int) -> None:
    link = http.client.HTTPConnection(server.host, server.port, timeout=60)
    headers = {"Authorization": made.owner_token, "Content-Type": "application/json"}
    body = json.dumps({"permissions": str(permissions)})
    link.request("PATCH", f"/api/v10/guilds/{made.guild}/roles/{role}", body, headers)
    response = link.getresponse()
    text = response.read()
    link.close()
    if response.status != 200:
        raise BenchmarkError(f"the role change was refused: {response.status} {text[:200]!r}")


def wait_idle(load: LoadGenerator, server: Server) -> None:
    """Wait until the server is idle."""
    for _ in range(120):
        before = server.cpu_ns()
        load.ask("idle", seconds=0.5)
        if server.cpu_ns() - before < 100_000_000:
            return
    raise BenchmarkError("the server does not come to rest")


def measure_role_changes(scale: Scale, made: seed.SeededGuild) -> list[float]:
    """Return the pause that each change of one role causes, with everyone online."""
    # The role alternately hides and shows all channels.
    role, times = made.guild, len(made.channels)
    changes = [
        ("DELETE", seed.DEFAULT_PERMISSIONS & ~seed.P.VIEW_CHANNEL),
        ("CREATE", seed.DEFAULT_PERMISSIONS),
    ]
    pause: list[float] = []
    with server_with_load(servers.instrumented, made.data) as (server, load):
        load.open(len(made.users), made.tokens)
        witness = BlockingSession(server)
        witness.identify(made.tokens.read_text().split()[0])
        wait_idle(load, server)

        def change(event: str, permissions: int) -> None:
            patch_role(server, made, role, permissions)
            wait_idle(load, server)
            witness.until(f"CHANNEL_{event}", times)

        for i in range(scale.rounds):
            pause += [max_loop_stall_ms(server, partial(change, *item)) for item in changes]
            progress(f"  round {i + 1}: {max(pause[-2:]):.1f} ms")
        witness.close()
        live = load.ask("idle", seconds=1)
        if live["gone"] or live["told_off"]:
            raise BenchmarkError(f"sessions were lost: {json.dumps(live)}")
    return pause


@scenario("roles.all")
def roles(scale: Scale) -> list[Result]:
    """Change the role that everyone has."""
    pause = measure_role_changes(scale, seed_guild(scale.of(3000, 300), scale.of(200, 20)))
    worst = max(pause)
    return [Result("roles.all", f"{worst:.1f}", "≤ 20", worst <= 20, {"pause": pause})]
