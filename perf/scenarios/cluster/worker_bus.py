"""Measures what one machine's workers would pay for using the cluster's bus."""

from __future__ import annotations

from collections import defaultdict
from contextlib import ExitStack
from functools import partial
from itertools import product

from perf.scenarios.messages.delivery import check_no_gaps
from perf.support import harness, seed, servers
from perf.support.harness import format_spread
from perf.support.registry import Result, Scale, Values, ratios, scenario, server_with_load

CHANNELS, LISTENERS, WORKERS = 20, 10, 2
PROGRAMS = {"socket": "hearth", "bus": "perf.support.bus_server"}
LOADS = {"light": {"conns": 16, "rate": 200, "seconds": 0.5}, "full": {"conns": 64, "count": 1000}}
KEYS = "worker.bus.light", "worker.bus.full", "worker.bus.full.leader"


@scenario(*KEYS, rounds=15)
def worker_bus(scale: Scale) -> list[Result]:
    """Alternate between both servers, and compare their CPU time per message."""
    cpu_us = defaultdict[str, dict[str, Values]](lambda: defaultdict(list))
    posters, leaders = {}, {}
    with ExitStack() as stack:
        for name, module in PROGRAMS.items():
            data = harness.BUILD / name / "data"
            seeded = seed.create_guild(data, CHANNELS * LISTENERS, CHANNELS, private=True)
            start = partial(servers.hearth_with_workers, data, WORKERS, module)
            server, load = stack.enter_context(server_with_load(start))
            load.open(CHANNELS * LISTENERS, seeded.tokens)
            leaders[name] = harness.descendants(server.pid)[1]
            posters[name] = partial(load.run, requests=seeded.posts, expect=LISTENERS, sleeps=1)
            posters[name](**LOADS["full"])
        for number, order in enumerate(harness.rotate_order(scale.rounds, [*PROGRAMS]), 1):
            for kind, name in product(LOADS, order):
                before_ns = harness.cpu_ns(leaders[name])
                answer = posters[name](seed=number, **LOADS[kind])
                leader_us = (harness.cpu_ns(leaders[name]) - before_ns) / 1000
                check_no_gaps("hearth", answer)
                for suffix, spent_us in ("", answer["cpu_us"]), (".leader", leader_us):
                    cpu_us[f"worker.bus.{kind}{suffix}"][name].append(
                        round(spent_us / answer["messages"])
                    )
    return [
        Result(key, format_spread(ratios(each["bus"], each["socket"])), "", None, {**each})
        for key, each in cpu_us.items()
        if key in KEYS
    ]
