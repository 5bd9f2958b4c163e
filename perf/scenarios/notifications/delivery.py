"""Measures what notifications cost the chat, and how fast they reach a push service."""

from __future__ import annotations

import asyncio
import hashlib
import http.client
import json
import os
import random
import secrets
import signal
import time
from contextlib import ExitStack
from typing import Any

from msgspec.structs import replace

from hearth.core.encryption import NONCE_BYTES, keyed_hash, seal
from hearth.core.notifications.models import NotificationPreferences, preferences_row
from hearth.core.notifications.push.models import StoredDevice
from hearth.store.metadata.store import SqlMetadataStore
from hearth.store.secret_key import load_secret_key
from perf.support import harness, seed, servers
from perf.support.harness import LOAD_CORE, BenchmarkError, PinnedProcess, module_command, progress
from perf.support.registry import Result, Scale, Values, scenario
from tests.support.fakes.push_service import SubscriptionKeys

USERS = 10_000
DELAY_S = 2
"""The delay that everyone chose, so that notifications go out during the run."""

RATE = 20
"""Messages per second."""


SLICE_S = 5
"""Short time slices expose both servers to the same machine load."""

SLICES = 4
"""Time slices per server and round."""


@scenario("notify", "notify.push")
def notify(scale: Scale) -> list[Result]:
    users = scale.of(USERS, 50)
    guilds = {
        "without": seed.create_guild(harness.BUILD / "guild" / "plain", users),
        "with": seed.create_guild(harness.BUILD / "guild" / "data", users),
    }
    with _start_sink(10) as sink:
        port = int(sink.line(10))
        progress(f"  registering {users} devices")
        asyncio.run(_register(guilds["with"], port))
        posts, out = _alternate(scale, guilds, port, sink)
    few = seed.create_guild(harness.BUILD / "guild" / "few", scale.of(200, 20))
    with _start_sink(1) as sink:
        port = int(sink.line(10))
        asyncio.run(_register(few, port, mentions_only=True))
        with servers.hearth(few.data, **_allow_host(port)) as server:
            out["push"] = _mention(server, few, sink)
    slower, range_ = _slowdown(posts["without"], posts["with"])
    push = sorted(out["push"])
    p99 = push[len(push) * 99 // 100]
    return [
        Result("notify", f"{slower:.2f} ({range_})", "≤ 1.10", slower <= 1.1, out),
        Result("notify.push", f"{p99:.0f}", "< 500", p99 < 500),
    ]


def _alternate(
    scale: Scale, guilds: dict[str, seed.SeededGuild], port: int, sink: PinnedProcess
) -> tuple[dict[str, list[Values]], dict[str, Values]]:
    """Post to one server at a time, while the other is suspended.

    Return the latency of each post in ms by server and slice, and per-slice statistics.
    """
    posts: dict[str, list[Values]] = {kind: [] for kind in guilds}
    out: dict[str, Values] = {}
    times = harness.BUILD / "times"
    with ExitStack() as stack:
        loads: dict[str, harness.LoadGenerator] = {}
        for kind, seeded in guilds.items():
            server = stack.enter_context(servers.hearth(seeded.data, **_allow_host(port)))
            loads[kind] = stack.enter_context(harness.LoadGenerator(server))
            # A stopped process would not end.
            stack.callback(os.kill, server.pid, signal.SIGCONT)
            _post(loads[kind], seeded, DELAY_S + 1)
            os.kill(server.pid, signal.SIGSTOP)
        for order in harness.rotate_order(scale.of(scale.rounds * SLICES, 1), [*guilds]):
            for kind in order:
                load, seeded = loads[kind], guilds[kind]
                os.kill(load.server.pid, signal.SIGCONT)
                _post(load, seeded, 1)
                answer = _post(load, seeded, SLICE_S, times=times)
                if kind == "with":
                    sink.line(30)  # Some notifications were sent.
                os.kill(load.server.pid, signal.SIGSTOP)
                posts[kind].append([int(part) / 1e6 for part in times.read_text().split()])
                out.setdefault(kind, []).append(answer["ack"]["p99"])
                out.setdefault(f"cpu {kind}", []).append(answer["cpu_us"] / SLICE_S / 1e6)
        for kind, turns in posts.items():
            progress(f"  p99 {kind} notifications: {_p99(turns):.1f} ms")
    return posts, out


def _post(
    load: harness.LoadGenerator, seeded: seed.SeededGuild, seconds: int, **more: object
) -> dict[str, Any]:
    return load.run(requests=seeded.posts, rate=RATE, seconds=seconds, size=400, **more)


def _allow_host(port: int) -> dict[str, str]:
    return {"HEARTH_OUTSIDE_ALLOWED_HOSTS": f"127.0.0.1:{port}"}


def _p99(turns: list[Values]) -> float:
    """Return the p99 latency of all posts in these slices."""
    posts = sorted(item for turn in turns for item in turn)
    return posts[len(posts) * 99 // 100]


def _slowdown(without: list[Values], notifying: list[Values]) -> tuple[float, str]:
    """Return the ratio of the p99 latencies, and its bootstrapped 95% confidence interval."""
    chance, found = random.Random(1), list[float]()
    for _ in range(1000):
        turns = chance.choices(range(len(without)), k=len(without))
        found.append(_p99([notifying[i] for i in turns]) / _p99([without[i] for i in turns]))
    found.sort()
    return _p99(notifying) / _p99(without), f"{found[25]:.2f} to {found[974]:.2f}"


def _start_sink(every: int) -> PinnedProcess:
    """Start a push service that reports every N-th request."""
    return PinnedProcess(module_command("perf.support.push_sink", every), LOAD_CORE)


async def _register(made: seed.SeededGuild, port: int, *, mentions_only: bool = False) -> None:
    """Give everyone a device at the push service, and a short delay."""
    key, browser = load_secret_key(made.data), SubscriptionKeys()
    store = await SqlMetadataStore.open(made.data / seed.DATABASE)
    tokens = made.tokens.read_text().split()
    for start in range(0, len(tokens), 1000):
        devices: list[StoredDevice] = []
        for i, user_id in enumerate(made.users[start : start + 1000], start):
            address = f"http://127.0.0.1:{port}/{user_id}"
            nonce = secrets.token_bytes(NONCE_BYTES)
            devices.append(
                StoredDevice(
                    id=user_id + 1,
                    user_id=user_id,
                    login=hashlib.sha256(tokens[i].encode()).digest(),
                    provider="web_push",
                    mark=keyed_hash(key, "device address", f"web_push {address}".encode()),
                    address=seal(key, f"device {user_id + 1}", address.encode(), nonce),
                    key=browser.keys["p256dh"],
                    auth=seal(key, f"auth {user_id + 1}", browser.keys["auth"].encode(), nonce),
                    name="",
                    created_at_ms=1,
                )
            )
        own = NotificationPreferences(delay_s=DELAY_S)
        wishes = [preferences_row(device.user_id, own) for device in devices]
        await store.commit([*devices, *wishes], [])
    aggregate = await store.load_snapshot(made.guild)
    if mentions_only and aggregate is not None and aggregate.guild is not None:
        await store.commit([replace(aggregate.guild, default_message_notifications=1)], [])
    await store.close()


def _mention(server: harness.Server, made: seed.SeededGuild, sink: PinnedProcess) -> Values:
    """Mention users one after another; return the time until each push request in ms."""
    found: Values = []
    chat = http.client.HTTPConnection(server.host, server.port)
    headers = {"Authorization": made.owner_token, "Content-Type": "application/json"}
    path = f"{seed.API}/channels/{made.channels[0]}/messages"
    for user_id in made.users:
        began = time.monotonic_ns()
        chat.request("POST", path, json.dumps({"content": f"<@{user_id}>"}), headers)
        response = chat.getresponse()
        response.read()
        if response.status != 200:
            raise BenchmarkError(f"message refused with {response.status}")
        found.append((int(sink.line(10)) - began) / 1e6)
    return found
