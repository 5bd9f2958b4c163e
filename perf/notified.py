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

from hearth.core.models.devices import StoredDevice
from hearth.core.models.notifying import Preferences, preferences_row
from hearth.core.seal import NONCE_BYTES, keyed, seal
from hearth.store.directory.directory import SqlDirectory
from hearth.store.key import secret_key
from perf import harness, peers, seed
from perf.harness import LOAD_CORE, Failed, Process, module_command, say
from perf.rows import Figure, Scale, Values, row
from tests.push_service import Browser

PEOPLE = 10_000
DELAY_S = 2
"""The delay that everybody chose, so that notifications go out during the run."""

RATE = 20
"""Messages per second."""


SECONDS = 5
"""Length of one turn. Short turns let both servers see the same moments of a busy machine."""

TURNS = 4
"""Turns of each server in a round."""


@row("notify", "notify.push")
def notify(scale: Scale) -> list[Figure]:
    people = scale.of(PEOPLE, 50)
    worlds = {
        "without": seed.make(harness.BUILD / "world" / "plain", people),
        "with": seed.make(harness.BUILD / "world" / "data", people),
    }
    with _sink(10) as sink:
        port = int(sink.line(10))
        say(f"  registering {people} devices")
        asyncio.run(_register(worlds["with"], port))
        posts, out = _take_turns(scale, worlds, port, sink)
    few = seed.make(harness.BUILD / "world" / "few", scale.of(200, 20))
    with _sink(1) as sink:
        port = int(sink.line(10))
        asyncio.run(_register(few, port, mentions_only=True))
        with peers.hearth(few.data, **_allowed(port)) as server:
            out["push"] = _mention(server, few, sink)
    slower, range_ = _slower(posts["without"], posts["with"])
    push = sorted(out["push"])
    p99 = push[len(push) * 99 // 100]
    return [
        Figure("notify", f"{slower:.2f} ({range_})", "≤ 1.10", slower <= 1.1, out),
        Figure("notify.push", f"{p99:.0f}", "< 500", p99 < 500),
    ]


def _take_turns(
    scale: Scale, worlds: dict[str, seed.World], port: int, sink: Process
) -> tuple[dict[str, list[Values]], dict[str, Values]]:
    """Post to one server at a time, while the other one is stopped.

    Return the time of each post in ms by server and turn, and figures of the turns.
    """
    posts: dict[str, list[Values]] = {kind: [] for kind in worlds}
    out: dict[str, Values] = {}
    times = harness.BUILD / "times"
    with ExitStack() as stack:
        loads: dict[str, harness.Load] = {}
        for kind, world in worlds.items():
            server = stack.enter_context(peers.hearth(world.data, **_allowed(port)))
            loads[kind] = stack.enter_context(harness.Load(server))
            # A stopped process would not end.
            stack.callback(os.kill, server.pid, signal.SIGCONT)
            _post(loads[kind], world, DELAY_S + 1)
            os.kill(server.pid, signal.SIGSTOP)
        for order in harness.rounds(scale.of(scale.rounds * TURNS, 1), [*worlds]):
            for kind in order:
                load, world = loads[kind], worlds[kind]
                os.kill(load.server.pid, signal.SIGCONT)
                _post(load, world, 1)
                answer = _post(load, world, SECONDS, times=times)
                if kind == "with":
                    sink.line(30)  # Some notifications were sent.
                os.kill(load.server.pid, signal.SIGSTOP)
                posts[kind].append([int(each) / 1e6 for each in times.read_text().split()])
                out.setdefault(kind, []).append(answer["ack"]["p99"])
                out.setdefault(f"cpu {kind}", []).append(answer["cpu_us"] / SECONDS / 1e6)
        for kind, turns in posts.items():
            say(f"  p99 {kind} notifications: {_p99(turns):.1f} ms")
    return posts, out


def _post(load: harness.Load, world: seed.World, seconds: int, **more: object) -> dict[str, Any]:
    return load.run(requests=world.posts, rate=RATE, seconds=seconds, size=400, **more)


def _allowed(port: int) -> dict[str, str]:
    return {"HEARTH_OUTSIDE_ALLOWED_HOSTS": f"127.0.0.1:{port}"}


def _p99(turns: list[Values]) -> float:
    """Return the 99th percentile of all posts in these turns."""
    posts = sorted(each for turn in turns for each in turn)
    return posts[len(posts) * 99 // 100]


def _slower(without: list[Values], notifying: list[Values]) -> tuple[float, str]:
    """Return the ratio of the 99th percentiles, and its 95 % confidence interval.

    The interval comes from random selections of the turns (bootstrap).
    """
    chance, found = random.Random(1), list[float]()
    for _ in range(1000):
        turns = chance.choices(range(len(without)), k=len(without))
        found.append(_p99([notifying[i] for i in turns]) / _p99([without[i] for i in turns]))
    found.sort()
    return _p99(notifying) / _p99(without), f"{found[25]:.2f} to {found[974]:.2f}"


def _sink(every: int) -> Process:
    """Start a push service that reports every N-th request."""
    return Process(module_command("perf.push_sink", every), LOAD_CORE)


async def _register(made: seed.World, port: int, *, mentions_only: bool = False) -> None:
    """Give everybody a device at the push service, and a short delay."""
    key, browser = secret_key(made.data), Browser()
    directory = await SqlDirectory.open(made.data / seed.DATABASE)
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
                    mark=keyed(key, "device address", f"web_push {address}".encode()),
                    address=seal(key, f"device {user_id + 1}", address.encode(), nonce),
                    key=browser.keys["p256dh"],
                    auth=seal(key, f"auth {user_id + 1}", browser.keys["auth"].encode(), nonce),
                    name="",
                    created_at_ms=1,
                )
            )
        own = Preferences(delay_s=DELAY_S)
        wishes = [preferences_row(each.user_id, own) for each in devices]
        await directory.commit([*devices, *wishes], [])
    home = await directory.home(made.guild)
    if mentions_only and home is not None and home.guild is not None:
        await directory.commit([replace(home.guild, default_message_notifications=1)], [])
    await directory.close()


def _mention(server: harness.Server, made: seed.World, sink: Process) -> Values:
    """Mention people one after another; return the time until each push request in ms."""
    found: Values = []
    chat = http.client.HTTPConnection(server.host, server.port)
    headers = {"Authorization": made.owner_token, "Content-Type": "application/json"}
    path = f"{seed.API}/channels/{made.channels[0]}/messages"
    for user_id in made.users:
        began = time.monotonic_ns()
        chat.request("POST", path, json.dumps({"content": f"<@{user_id}>"}), headers)
        answer = chat.getresponse()
        answer.read()
        if answer.status != 200:
            raise Failed(f"message refused with {answer.status}")
        found.append((int(sink.line(10)) - began) / 1e6)
    return found
