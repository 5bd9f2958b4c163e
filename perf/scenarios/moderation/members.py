"""Measures the members page of a large guild, and how long it blocks the event loop."""

from __future__ import annotations

import asyncio
import json
import random
import time
from functools import partial
from http.client import HTTPConnection

from hearth.core.guilds.members import Member
from hearth.core.moderation.member_records import DAY_MS, FormerName, LastSeen
from hearth.store.metadata import SqlMetadataStore
from perf.scenarios.gateway.large_guilds import max_loop_stall_ms
from perf.support import seed, servers
from perf.support.harness import BenchmarkError, Server, format_spread, median, progress
from perf.support.registry import Result, Scale, Values, scenario, seed_guild

MAX_MS = 150
MAX_PAUSE_MS = 20

QUERIES = {
    "members.page": "",
    "members.search": "?query=ber7",
    "members.active": "?inactive_days=30",
}


async def _backdate_members(made: seed.SeededGuild) -> None:
    """Spread joins and visits over two years. Each fifth member has a nickname and a former one."""
    rng, now_ms = random.Random(18), int(time.time() * 1000)
    rows: list[Member | LastSeen | FormerName] = []
    for i, user_id in enumerate(made.users):
        at = {"guild_id": made.guild, "user_id": user_id}
        joined_ms = now_ms - rng.randrange(730 * DAY_MS)
        rows.append(Member(**at, joined_at_ms=joined_ms, nick=None if i % 5 else f"Nick {i}"))
        rows.append(LastSeen(user_id=user_id, day=rng.randint(joined_ms, now_ms) // DAY_MS))
        if not i % 5:
            rows.append(FormerName(**at, name=f"Old {i}", folded=f"old {i}", until_ms=now_ms))
    store = await SqlMetadataStore.open(made.data / seed.DATABASE)
    await store.commit(rows, [])
    await store.close()


def _request_ms(server: Server, made: seed.SeededGuild, query: str) -> float:
    """Return the time of one request for a full page."""
    connection = HTTPConnection(server.host, server.port, timeout=120)
    try:
        began = time.perf_counter()
        path = f"{seed.API}/guilds/{made.guild}/members/find{query}"
        connection.request("GET", path, headers={"Authorization": made.owner_token})
        found = json.load(connection.getresponse())
        took_ms = (time.perf_counter() - began) * 1000
    finally:
        connection.close()
    if len(found.get("members", ())) != 50:
        raise BenchmarkError(f"the page is not full: {json.dumps(found)[:200]}")
    return took_ms


@scenario(*QUERIES, "members.pause")
def members(scale: Scale) -> list[Result]:
    """Ask for the first page, a search and a filter in a guild that is in memory."""
    seeded = seed_guild(scale.of(100_000, 2000))
    asyncio.run(_backdate_members(seeded))
    times: dict[str, Values] = {key: [] for key in QUERIES}
    pauses: Values = []
    with servers.instrumented(seeded.data) as server:
        _request_ms(server, seeded, "")  # The first request loads the guild.

        def ask(key: str) -> None:
            times[key].append(_request_ms(server, seeded, QUERIES[key]))

        for i in range(scale.rounds * 2):
            pauses += [max_loop_stall_ms(server, partial(ask, key)) for key in QUERIES]
            progress(
                f"  round {i + 1}: " + ", ".join(f"{k} {v[-1]:.0f} ms" for k, v in times.items())
            )
    active = times.pop("members.active")
    results = [
        Result(key, format_spread(took, 0), f"< {MAX_MS}", median(took) < MAX_MS, {"ms": took})
        for key, took in times.items()
    ]
    results.append(Result("members.active", format_spread(active, 0), "", None, {"ms": active}))
    worst = max(pauses)
    met = worst <= MAX_PAUSE_MS
    pause = Result("members.pause", f"{worst:.1f}", f"≤ {MAX_PAUSE_MS}", met, {"pause": pauses})
    return [*results, pause]
