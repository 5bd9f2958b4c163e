"""Measures startup after a crash, with a large data set."""

from __future__ import annotations

import time

from perf.scenarios.gateway.large_guilds import BlockingSession
from perf.support import large_dataset, seed, servers
from perf.support.harness import (
    LoadGenerator,
    evict_page_cache,
    format_spread,
    median,
    progress,
    rotate_order,
)
from perf.support.registry import Result, Scale, scenario

LISTENERS, POSTERS = 100, 4
GOAL_S = 1.5


def crash_under_load(made: seed.SeededGuild, seconds: float) -> None:
    """Let members connect and the owner post, then kill the server."""
    with servers.hearth(made.data) as server, LoadGenerator(server) as load:
        load.open(LISTENERS, made.tokens)
        load.run(requests=made.posts, conns=POSTERS, seconds=seconds, expect=LISTENERS, size=200)
        server.kill()


def measure_startup(made: seed.SeededGuild) -> tuple[float, float, float]:
    """Start the server, and return the seconds until `ready`, a user's READY and a bot's guild."""
    with servers.hearth(made.data) as server:
        ready = server.ready_seconds
        user = BlockingSession(server)
        user.identify(made.tokens.read_text().split(maxsplit=1)[0])
        user_in = time.monotonic() - server.begun
        bot = BlockingSession(server)
        bot.identify(made.bot_token)
        bot.until("GUILD_CREATE")
        bot_in = time.monotonic() - server.begun
        user.close()
        bot.close()
        server.kill()
    return ready, user_in, bot_in


@scenario("start.cold", "start.cold.user", "start.cold.bot", "start", "start.user", "start.bot")
def start(scale: Scale) -> list[Result]:
    """Start after kill -9, with a cold and with a warm disk cache.

    With --year, a tenth of the messages is added to the year's million.
    """
    messages, members = scale.of(10_000_000, 200_000), scale.of(50_000, 1000)
    if seed.under is not None:
        messages //= 10
    created = large_dataset.load_or_create(messages, members, scale.of(500, 50))
    out: dict[str, list[tuple[float, float, float]]] = {"start.cold": [], "start": []}
    for i, order in enumerate(rotate_order(scale.rounds, list(out))):
        for key in order:
            crash_under_load(created, scale.of(3, 1))
            if key == "start.cold":
                evict_page_cache(created.data)
            out[key].append(measure_startup(created))
            progress(
                f"  round {i + 1}, {key}: " + ", ".join(f"{item:.2f} s" for item in out[key][-1])
            )
    results: list[Result] = []
    for key, runs in out.items():
        for j, more in enumerate(("", ".user", ".bot")):
            times = [run[j] for run in runs]
            results.append(
                Result(
                    key + more,
                    format_spread(times),
                    f"< {GOAL_S}",
                    median(times) < GOAL_S,
                    {"seconds": times},
                )
            )
    return results
