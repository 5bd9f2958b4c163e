"""Measures the members page of a large guild, and how long it blocks the event loop."""

from __future__ import annotations

import asyncio
import json
import random
import time
from functools import partial
from http.client import HTTPConnection

from hearth.core.models.desk import DAY_MS, FormerName, Visit
from hearth.core.models.members import Member
from hearth.store.directory import SqlDirectory
from perf import peers, seed
from perf.harness import Failed, Server, median, say, spread
from perf.pauses import held_up
from perf.rows import Figure, Scale, Values, row, world

MOST_MS = 150
MOST_PAUSE_MS = 20

QUERIES = {
    "members.page": "",
    "members.search": "?query=ber7",
    "members.active": "?inactive_days=30",
}


async def _age(made: seed.World) -> None:
    """Spread joins and visits over two years. Each fifth member has a nickname and a former one."""
    rng, now_ms = random.Random(18), int(time.time() * 1000)
    rows: list[Member | Visit | FormerName] = []
    for i, user_id in enumerate(made.users):
        at = {"guild_id": made.guild, "user_id": user_id}
        joined_ms = now_ms - rng.randrange(730 * DAY_MS)
        rows.append(Member(**at, joined_at_ms=joined_ms, nick=None if i % 5 else f"Nick {i}"))
        rows.append(Visit(user_id=user_id, day=rng.randint(joined_ms, now_ms) // DAY_MS))
        if not i % 5:
            rows.append(FormerName(**at, name=f"Old {i}", folded=f"old {i}", until_ms=now_ms))
    directory = await SqlDirectory.open(made.data / seed.DATABASE)
    await directory.commit(rows, [])
    await directory.close()


def _ask_ms(server: Server, made: seed.World, query: str) -> float:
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
        raise Failed(f"the page is not full: {json.dumps(found)[:200]}")
    return took_ms


@row(*QUERIES, "members.pause")
def members(scale: Scale) -> list[Figure]:
    """Ask for the first page, a search and a filter in a guild that is in memory."""
    made = world(scale.of(100_000, 2000))
    asyncio.run(_age(made))
    times: dict[str, Values] = {key: [] for key in QUERIES}
    pauses: Values = []
    with peers.watched(made.data) as server:
        _ask_ms(server, made, "")  # The first request loads the guild.

        def ask(key: str) -> None:
            times[key].append(_ask_ms(server, made, QUERIES[key]))

        for i in range(scale.rounds * 2):
            pauses += [held_up(server, partial(ask, key)) for key in QUERIES]
            say(f"  round {i + 1}: " + ", ".join(f"{k} {v[-1]:.0f} ms" for k, v in times.items()))
    active = times.pop("members.active")
    figures = [
        Figure(key, spread(took, 0), f"< {MOST_MS}", median(took) < MOST_MS, {"ms": took})
        for key, took in times.items()
    ]
    figures.append(Figure("members.active", spread(active, 0), "", None, {"ms": active}))
    worst = max(pauses)
    met = worst <= MOST_PAUSE_MS
    pause = Figure("members.pause", f"{worst:.1f}", f"≤ {MOST_PAUSE_MS}", met, {"pause": pauses})
    return [*figures, pause]
