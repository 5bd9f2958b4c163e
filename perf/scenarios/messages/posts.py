"""Measures what a post costs, compared with a server that only stores it."""

import time

from perf.support import harness, servers
from perf.support.harness import format_spread, median, progress
from perf.support.registry import (
    Result,
    Scale,
    Values,
    ratios,
    scenario,
    seed_guild,
    server_with_load,
)

CONTENT_BYTES = 100

SETTLE_S = 1.5
"""The journal's consumers start a second after a post, and their work belongs to its cost."""


@scenario("post", rounds=9)
def post(scale: Scale) -> list[Result]:
    """Post to one channel over one connection, each time after the previous response."""
    count, seeded = scale.of(1200, 100), seed_guild(1)
    cpu_us: dict[str, Values] = {"hearth": [], "bare": []}
    with (
        server_with_load(servers.hearth, seeded.data) as (_, hearth),
        server_with_load(servers.bare_aiohttp) as (_, bare),
    ):
        loads = {"hearth": hearth, "bare": bare}

        def measure(name: str) -> float:
            load = loads[name]
            before_ns = load.server.cpu_ns()
            load.run(requests=seeded.posts, count=count, size=CONTENT_BYTES)
            time.sleep(SETTLE_S)
            return (load.server.cpu_ns() - before_ns) / 1000 / count

        for name in loads:
            measure(name)  # Warm up.
        for i, order in enumerate(harness.rotate_order(scale.rounds, list(loads))):
            for name in order:
                cpu_us[name].append(measure(name))
            costs = ", ".join(f"{name} {values[-1]:.0f} µs" for name, values in cpu_us.items())
            progress(f"  round {i + 1}: {costs}")
    against = ratios(cpu_us["hearth"], cpu_us["bare"])
    return [Result("post", format_spread(against), "≤ 1.6", median(against) <= 1.6, cpu_us)]
