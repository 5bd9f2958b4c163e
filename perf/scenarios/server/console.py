"""Measures the console's user list, and how long it blocks the event loop."""

from __future__ import annotations

import asyncio
import json
import time
from functools import partial
from http.client import HTTPConnection

from hearth.core.moderation.member_records import DAY_MS, LastSeen
from hearth.core.users.auth.models import Account
from hearth.store.metadata import SqlMetadataStore
from perf.scenarios.gateway.large_guilds import max_loop_stall_ms
from perf.support import seed, servers
from perf.support.harness import BenchmarkError, Server, format_spread, median, progress
from perf.support.registry import Result, Scale, Values, scenario, seed_guild

MAX_MS = 200
MAX_PAUSE_MS = 20

SEARCHES = {"console.page": ("", 50), "console.search": ("owne", 1)}
"""Each query with its number of results. The search finds the oldest account, so it reads all."""


async def _seed_accounts(made: seed.SeededGuild) -> None:
    """Make the guild's owner an operator, and give each user an account's row and a visit."""
    store = await SqlMetadataStore.open(made.data / seed.DATABASE)
    owner, today = await store.user_by_name("owner"), int(time.time() * 1000) // DAY_MS
    assert owner is not None
    rows = [Account(user_id=owner.id, operator=True), *(Account(user_id=i) for i in made.users)]
    await store.commit([*rows, *(LastSeen(user_id=i, day=today) for i in made.users)], [])
    await store.close()


def _request_ms(server: Server, made: seed.SeededGuild, query: str, results: int) -> float:
    """Return the time of one request for a page of users."""
    headers = {"Authorization": made.owner_token, "Content-Type": "application/json"}
    body = json.dumps({"arguments": {"query": query}})
    connection = HTTPConnection(server.host, server.port, timeout=120)
    try:
        began = time.perf_counter()
        connection.request("POST", f"{seed.API}/console/calls/find_accounts", body, headers)
        found = json.load(connection.getresponse())
        took_ms = (time.perf_counter() - began) * 1000
    finally:
        connection.close()
    if len(found.get("value", {}).get("accounts", ())) != results:
        raise BenchmarkError(f"the page does not have {results} people: {json.dumps(found)[:200]}")
    return took_ms


@scenario(*SEARCHES, "console.pause")
def console(scale: Scale) -> list[Result]:
    """Ask for the first page of users, and search a name that only one of them has."""
    seeded = seed_guild(scale.of(100_000, 2000))
    asyncio.run(_seed_accounts(seeded))
    times: dict[str, Values] = {key: [] for key in SEARCHES}
    pauses: Values = []
    with servers.instrumented(seeded.data) as server:

        def ask(key: str) -> None:
            times[key].append(_request_ms(server, seeded, *SEARCHES[key]))

        for i in range(scale.rounds * 2):
            pauses += [max_loop_stall_ms(server, partial(ask, key)) for key in SEARCHES]
            progress(
                f"  round {i + 1}: " + ", ".join(f"{k} {v[-1]:.0f} ms" for k, v in times.items())
            )
    results = [
        Result(key, format_spread(took, 0), f"< {MAX_MS}", median(took) < MAX_MS, {"ms": took})
        for key, took in times.items()
    ]
    worst = max(pauses)
    met = worst <= MAX_PAUSE_MS
    pause = Result("console.pause", f"{worst:.1f}", f"≤ {MAX_PAUSE_MS}", met, {"pause": pauses})
    return [*results, pause]
