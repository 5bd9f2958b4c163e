"""Offers a server twice the load that it can serve, over TLS, and then half of it.

The evening's simulated pages would saturate before the server, so most sessions here read nothing.
"""

import asyncio
import gc
import os
import random
import re
import socket
import tempfile
import time
from collections import Counter, defaultdict, deque
from contextlib import suppress
from itertools import cycle
from pathlib import Path
from typing import Any

import uvloop
from msgspec import json
from websockets.frames import Opcode

from hearth.server.http import raise_open_file_limit
from perf.support import harness
from perf.support.evening import dataset, deployment
from perf.support.evening.page import TIMEOUT_S, wait_for
from perf.support.evening.wire import READ_BUFFER, Connection, Link
from perf.support.harness import BenchmarkError, Server, progress
from perf.support.registry import Result, Scale, scenario
from perf.support.seed import API
from tests.support.harness import METRICS_HEADERS

PEOPLE, OBSERVERS, CONNECTIONS = 500, 3, 1500
CALIBRATION_CLIENTS = 32
ACTIONS = "type", "post", "read", "type", "post", "read", "presence"


class Member(Connection):
    """A gateway session. After READY, only observers decrypt their events."""

    is_observer = is_ready = False

    async def log_in(self, user_id: int, population: dataset.Population) -> None:
        self.user_id, self.token, self.status = str(user_id), population.tokens[user_id], "online"
        self.channels = [c.channels[0] for c in population.communities if user_id in c.online]
        self.statuses: dict[tuple[str, str | None], str] = {}
        self.arrivals: dict[str, float] = {}
        await self.upgrade("/gateway?v=10&encoding=json", self._on_event)
        self.send(2, {"token": self.token, "properties": {}})
        await wait_for(lambda: self.is_ready, "a session")

    def send(self, op: int, data: object) -> None:
        if not self.is_open:
            raise BenchmarkError("a session was disconnected")
        self.send_frame(json.encode({"op": op, "d": data}))

    def _read(self) -> None:
        if self.is_observer or not self.is_ready:
            super()._read()
        else:
            with suppress(BlockingIOError):
                if not self._socket.recv_into(READ_BUFFER, 0, socket.MSG_DONTWAIT):
                    self.close()

    def _on_event(self, opcode: int, frame: bytes) -> None:
        event: dict[str, Any] = json.decode(frame) if opcode == Opcode.TEXT else {}
        kind, data = event.get("t"), event.get("d", {})
        if kind == "READY":
            self.is_ready = True
        elif kind == "MESSAGE_CREATE":
            self.arrivals[data["id"]] = self.arrived_at
        elif kind == "PRESENCE_UPDATE":
            self.statuses[data["user"]["id"], data.get("guild_id")] = data["status"]


class Load:
    """Random actions of members, over a fixed pool of connections."""

    def __init__(self, members: list[Member], pool: list[Connection]) -> None:
        self.members, self._monitor, self._pool = members, pool.pop(), deque(pool)
        self.counts = Counter[str]()
        self.acknowledged = defaultdict[int, dict[str, float]](dict)
        """Send times by channel and message ID."""
        self._rng, self._actions = random.Random(1), cycle(ACTIONS)

    async def saturate(self, seconds: float) -> float:
        """Act as fast as the server responds, and return the actions per second."""
        self.counts.clear()
        start = time.monotonic()

        async def work() -> None:
            while time.monotonic() < start + seconds:
                await self._act()

        await asyncio.gather(*(work() for _ in range(CALIBRATION_CLIENTS)))
        return self.counts.total() / (time.monotonic() - start)

    async def offer(self, rate: float, seconds: float, tasks: asyncio.TaskGroup) -> None:
        """Start actions at a fixed rate, however slowly the server responds."""
        start, started = time.monotonic(), 0
        while started < (total := int(rate * seconds)):
            await asyncio.sleep(0.002)
            while started < min(total, (time.monotonic() - start) * rate):
                tasks.create_task(self._act())
                started += 1

    async def beat(self) -> None:
        for member in cycle(self.members):
            member.send(1, None)
            await asyncio.sleep(10 / PEOPLE)

    async def metrics(self) -> str:
        """Return the lines about load shedding."""
        _, _, body = await self._monitor.request("GET", "/metrics", METRICS_HEADERS)
        return ", ".join(re.findall(r"(?m)^hearth_(?:overloaded|shed).*", body.decode()))

    def has_converged(self) -> bool:
        actual = {member.user_id: member.status for member in self.members}
        seen = [item for member in self.members[:OBSERVERS] for item in member.statuses.items()]
        return bool(seen) and all(actual[user_id] == status for (user_id, _), status in seen)

    async def count_lost(self) -> int:
        """Count acknowledged messages that are missing from the history or at an observer."""
        lost = set[str]()
        for channel, sent in self.acknowledged.items():
            readers = [member for member in self.members if channel in member.channels]
            stored, after = set[str](), 0
            while page := json.decode(
                await self._call(readers[0], "GET", f"{channel}/messages?limit=100&after={after}")
                or b""
            ):
                stored.update(message["id"] for message in page)
                after = max(int(message["id"]) for message in page)
            for seen in (stored, *(member.arrivals for member in readers if member.is_observer)):
                lost |= sent.keys() - seen
        return len(lost)

    def delivery_p99_ms(self, since: float, until: float) -> float:
        delays = sorted(
            member.arrivals[id] - sent_at
            for member in self.members[:OBSERVERS]
            for channel in member.channels
            for id, sent_at in self.acknowledged[channel].items()
            if since <= sent_at <= until and id in member.arrivals
        )
        return 1000 * delays[len(delays) * 99 // 100]

    async def _act(self) -> None:
        kind, member = next(self._actions), self._rng.choice(self.members)
        channel, sent_at, reply = self._rng.choice(member.channels), time.time(), b""
        if kind == "presence":
            member.status = "idle" if member.status == "online" else "online"
            member.send(3, {"status": member.status})
        elif not self._pool:
            kind = "unsent"
        elif kind == "type":
            reply = await self._call(member, "POST", f"{channel}/typing")
        elif kind == "read":
            reply = await self._call(member, "GET", f"{channel}/messages?limit=50")
        else:
            body = json.encode({"content": dataset.random_text(self._rng)})
            if reply := await self._call(member, "POST", f"{channel}/messages", body):
                self.acknowledged[channel][json.decode(reply)["id"]] = sent_at
        self.counts["refused" if reply is None else kind] += 1

    async def _call(
        self, member: Member, method: str, path: str, body: bytes = b""
    ) -> bytes | None:
        """Return the response's body, or None after a 429."""
        headers = {"Authorization": member.token, "Accept-Encoding": "gzip"}
        if method == "POST":
            headers |= {"Content-Type": "application/json", "Content-Length": str(len(body))}
        connection = self._pool.popleft()
        async with asyncio.timeout(TIMEOUT_S):
            status, _, body = await connection.request(
                method, f"{API}/channels/{path}", headers, body
            )
        self._pool.append(connection)
        if status >= 400 and status != 429:
            raise BenchmarkError(f"{method} {path}: {status} {body!r}")
        return None if status == 429 else body


async def connect(population: dataset.Population, link: Link) -> Load:
    members, pool, user_ids = list[Member](), list[Connection](), iter(population.tokens)

    async def work() -> None:
        for user_id in user_ids:
            members.append(member := await Member.open(link))
            member.is_observer = len(members) <= OBSERVERS
            await member.log_in(user_id, population)
        while len(pool) < CONNECTIONS:
            pool.append(connection := await Connection.open(link))
            await connection.request("GET", f"{API}/gateway", {})

    await asyncio.gather(*(work() for _ in range(16)))
    return Load(members, pool)


async def measure(
    server: Server, population: dataset.Population, link: Link, scale: Scale
) -> list[Result]:
    load = await connect(population, link)
    heartbeats = asyncio.create_task(load.beat())
    await load.saturate(scale.of(6, 4))
    capacity = await load.saturate(scale.of(10, 3))
    progress(f"  capacity: {capacity:.0f} actions/s, {await load.metrics()}")
    load.counts.clear()
    memory_mb, began = [server.rss_bytes() / 1e6], time.time()
    async with asyncio.TaskGroup() as tasks:
        for _ in range(scale.of(10, 3)):
            await load.offer(2 * capacity, 4, tasks)
            memory_mb.append(server.rss_bytes() / 1e6)
        ended, counts = time.time(), load.counts.copy()
        progress(f"  {dict(counts)}, MB: {[*map(round, memory_mb)]}")
        calm = tasks.create_task(load.offer(capacity / 2, TIMEOUT_S, tasks))
        while "overloaded 0" not in (metrics := await load.metrics()) and not calm.done():
            await asyncio.wait([calm], timeout=0.25)
        recovery_s = time.time() - ended
        calm.cancel()
    await wait_for(load.has_converged, "presences")
    lost = await load.count_lost()
    heartbeats.cancel()
    for member in load.members:
        member.send(1, None)  # Fails if it was disconnected.
    servable = capacity * (ended - began)
    offered = (counts.total() - counts["unsent"]) / servable
    progress(f"  offered {offered:.2f} times the capacity, {metrics}")
    if offered < 1.8 and not scale.quick:
        raise BenchmarkError("the load generator fell behind, or ran out of connections")
    goodput = counts["post"] / (servable * ACTIONS.count("post") / len(ACTIONS))
    return [
        Result("overload.goodput", f"{goodput:.2f}", "", None),
        Result("overload.p99", f"{load.delivery_p99_ms(began, ended):.0f}", "", None),
        Result("overload.lost", str(lost), "0", not lost),
        Result(
            "overload.memory", f"{max(memory_mb) / memory_mb[0]:.2f}", "", None, {"mb": memory_mb}
        ),
        Result("overload.recovery", f"{recovery_s:.1f}", "≤ 15", recovery_s <= 15),
    ]


@scenario(
    "overload.goodput",
    "overload.p99",
    "overload.lost",
    "overload.memory",
    "overload.recovery",
    rounds=1,
)
def overload(scale: Scale) -> list[Result]:
    raise_open_file_limit()
    harness.BUILD.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=harness.BUILD) as directory:
        population = dataset.copy_cached(data := Path(directory, "data"), PEOPLE)
        server, context = deployment.start(data)
        with server:
            os.sched_setaffinity(0, {harness.LOAD_CORE})
            gc.freeze()
            return uvloop.run(measure(server, population, Link(server.port, context), scale))
