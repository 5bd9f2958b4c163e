"""Measures the list of people in the console, and how long it blocks the event loop."""

from __future__ import annotations

import asyncio
import json
import time
from functools import partial
from http.client import HTTPConnection

from hearth.core.models.accounts import Account
from hearth.core.models.desk import DAY_MS, Visit
from hearth.store.directory import SqlDirectory
from perf import peers, seed
from perf.harness import Failed, Server, median, say, spread
from perf.pauses import held_up
from perf.rows import Figure, Scale, Values, row, world

MOST_MS = 200
MOST_PAUSE_MS = 20

SEARCHES = {"console.page": ("", 50), "console.search": ("owne", 1)}
"""Each query with its number of results. The search finds the oldest account, so it reads all."""


async def _appoint(made: seed.World) -> None:
    """Make the guild's owner an operator, and give each person an account's row and a visit."""
    directory = await SqlDirectory.open(made.data / seed.DATABASE)
    owner, today = await directory.user_named("owner"), int(time.time() * 1000) // DAY_MS
    assert owner is not None
    rows = [Account(user_id=owner.id, operator=True), *(Account(user_id=i) for i in made.users)]
    await directory.commit([*rows, *(Visit(user_id=i, day=today) for i in made.users)], [])
    await directory.close()


def _ask_ms(server: Server, made: seed.World, query: str, results: int) -> float:
    """Return the time of one request for a page of people."""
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
        raise Failed(f"the page does not have {results} people: {json.dumps(found)[:200]}")
    return took_ms


@row(*SEARCHES, "console.pause")
def console(scale: Scale) -> list[Figure]:
    """Ask for the first page of people, and search a name that only one of them has."""
    made = world(scale.of(100_000, 2000))
    asyncio.run(_appoint(made))
    times: dict[str, Values] = {key: [] for key in SEARCHES}
    pauses: Values = []
    with peers.watched(made.data) as server:

        def ask(key: str) -> None:
            times[key].append(_ask_ms(server, made, *SEARCHES[key]))

        for i in range(scale.rounds * 2):
            pauses += [held_up(server, partial(ask, key)) for key in SEARCHES]
            say(f"  round {i + 1}: " + ", ".join(f"{k} {v[-1]:.0f} ms" for k, v in times.items()))
    figures = [
        Figure(key, spread(took, 0), f"< {MOST_MS}", median(took) < MOST_MS, {"ms": took})
        for key, took in times.items()
    ]
    worst = max(pauses)
    met = worst <= MOST_PAUSE_MS
    pause = Figure("console.pause", f"{worst:.1f}", f"≤ {MOST_PAUSE_MS}", met, {"pause": pauses})
    return [*figures, pause]
