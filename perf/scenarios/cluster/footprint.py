"""Measures the memory that a worker adds, and that sessions and messages take in Valkey."""

import time
from contextlib import ExitStack

from perf.scenarios.cluster.scaleout import GrowingCluster
from perf.support import servers
from perf.support.memory_sampler import pss_by_process
from perf.support.population import Population, create_cluster
from perf.support.registry import Result, Scale, scenario, seed_guild
from tests.support.cluster.nodes import shared_valkey

SETTLE_S = 3


def _idle_mb(workers: int) -> float:
    with servers.hearth_with_workers(seed_guild(1).data, workers) as server:
        time.sleep(SETTLE_S)
        return pss_by_process(server.pid).total() / 1e6


def _valkey_kb() -> float:
    time.sleep(SETTLE_S)
    valkey = shared_valkey()
    sizes = (valkey.ask("MEMORY USAGE", key, "SAMPLES", 0) for key in valkey.ask("KEYS", "*"))
    return sum(size or 0 for size in sizes) / 1000


@scenario("worker.memory", "valkey.session", "valkey.message", rounds=1)
def footprint(scale: Scale) -> list[Result]:
    _idle_mb(2)  # A server that has to compile its modules uses more memory.
    worker_mb = (_idle_mb(6) - _idle_mb(2)) / 4
    with create_cluster(1, workers=1) as (nodes, _):
        cluster = GrowingCluster(nodes, (), scale)
        cluster.grow(1)
        with cluster.population() as population:
            empty, sessions = _valkey_kb(), population.enter()
            population.run("posts", count=sessions)
            active = _valkey_kb()
        # Many guilds would hide the cost in preallocated space, and a burst in compressed batches.
        with ExitStack() as stack:
            author = Population(stack, nodes, population.people[:1])
            author.enter()
            before = _valkey_kb()
            messages = author.run("posts", rate=20, seconds=scale.of(30, 2))
            message_kb = (_valkey_kb() - before) / messages
    return [
        Result("worker.memory", f"{worker_mb:.0f}", "", None),
        Result("valkey.session", f"{(active - empty) / sessions:.1f}", "", None),
        Result("valkey.message", f"{message_kb:.1f}", "", None),
    ]
