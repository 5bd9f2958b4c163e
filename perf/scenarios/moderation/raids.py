"""Measures how fast raid protection begins, and what a raid costs the members who post."""

from __future__ import annotations

import asyncio
import json
import time
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection
from typing import Any

from hearth.core.users.models import User
from hearth.store.metadata.store import SqlMetadataStore
from perf.support import harness, seed, servers
from perf.support.harness import BenchmarkError, Server, format_spread, median, progress
from perf.support.registry import Result, Scale, Values, ratios, scenario, server_with_load

JOINS_PER_S = 1000 / 60
MAX_S, MAX_RATIO, MAX_MESSAGES = 5, 1.2, 20
MONTH_S = 30 * 86_400


async def _accounts(made: seed.SeededGuild, count: int) -> list[str]:
    """Store accounts that are not members, and return their tokens."""
    users = [User(id=made.users[-1] + 1 + i, username=f"raider{i}") for i in range(count)]
    tokens = [seed.create_token(user.id, int(time.time() * 1000)) for user in users]
    store = await SqlMetadataStore.open(made.data / seed.DATABASE)
    await store.commit([*users, *(stored for stored, _ in tokens)], [])
    await store.close()
    return [token for _, token in tokens]


def _request(server: Server, token: str, method: str, path: str, **body: Any) -> Any:
    """Return the reply to a request, or None if the caller lacks the permission."""
    connection = HTTPConnection("127.0.0.1", server.port)
    try:
        headers = {"Authorization": token, "Content-Type": "application/json"}
        connection.request(method, seed.API + path, json.dumps(body), headers)
        found = json.load(response := connection.getresponse())
    finally:
        connection.close()
    if response.status != 200 and found["code"] != 50013:
        raise BenchmarkError(f"{method} {path}: {found}")
    return found if response.status == 200 else None


def _raid(
    server: Server, made: seed.SeededGuild, tokens: list[str], code: str
) -> tuple[float, int]:
    """Join and write with each account. Return the seconds until a rejection, and the messages."""
    begun, stopped_s, written = time.perf_counter(), float("inf"), 0
    for i, token in enumerate(tokens):
        time.sleep(max(0, begun + i / JOINS_PER_S - time.perf_counter()))
        _request(server, token, "POST", f"/invites/{code}")
        if _request(
            server, token, "POST", f"/channels/{made.channels[0]}/messages", content="raid"
        ):
            written += 1
        else:
            stopped_s = min(stopped_s, time.perf_counter() - begun)
    return stopped_s, written


def _clear(server: Server, made: seed.SeededGuild, members: int) -> None:
    """Remove the queue and end the alarm. Exactly the old members must be left."""
    guild, owner = f"/guilds/{made.guild}", made.owner_token
    _request(server, owner, "POST", f"{guild}/raid-queue", action="kick")
    _request(server, owner, "PATCH", f"{guild}/raid-protection", active=False)
    left = _request(server, owner, "GET", f"{guild}?with_counts=true")["approximate_member_count"]
    if left != members:
        raise BenchmarkError(f"{left} members are left after the raid, not {members}")


@scenario("raid", "raid.posting")
def raid(scale: Scale) -> list[Result]:
    n, seconds = scale.of(1000, 200), scale.of(60, 2)
    created = seed.create_guild(harness.BUILD / "guild" / "data", n, age_s=MONTH_S)
    tokens = asyncio.run(_accounts(created, round(seconds * JOINS_PER_S)))
    p99: dict[str, Values] = {"quiet": [], "raid": []}
    delays_s: Values = []
    with (
        server_with_load(servers.hearth, created.data) as (server, load),
        ThreadPoolExecutor(1) as raiders,
    ):
        load.open(n, created.tokens)
        invites = f"/channels/{created.channels[0]}/invites"
        code = _request(server, created.owner_token, "POST", invites)["code"]
        for i, order in enumerate(harness.rotate_order(scale.rounds, list(p99))):
            for kind in order:
                going = (
                    raiders.submit(_raid, server, created, tokens, code) if kind == "raid" else None
                )
                answer = load.run(
                    requests=created.posts, rate=10, seconds=seconds, conns=4, expect=n
                )
                p99[kind].append(answer["delivery"]["p99"])
                if going is not None:
                    stopped_s, written = going.result()
                    if written > MAX_MESSAGES:
                        raise BenchmarkError(f"members saw {written} messages of the raid")
                    delays_s.append(stopped_s)
                    _clear(server, created, n + 2)
                    load.ask("idle", seconds=scale.of(3, 1))
            progress(
                f"  round {i + 1}: " + ", ".join(f"{k} {v[-1]:.1f} ms" for k, v in p99.items())
            )
    against = ratios(p99["raid"], p99["quiet"])
    return [
        Result("raid", format_spread(delays_s), f"≤ {MAX_S}", max(delays_s) <= MAX_S),
        Result(
            "raid.posting",
            format_spread(against),
            f"≤ {MAX_RATIO}",
            median(against) <= MAX_RATIO,
            p99,
        ),
    ]
