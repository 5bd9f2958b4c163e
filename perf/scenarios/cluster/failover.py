"""Measures the chat downtime when a node of a three-node cluster fails."""

from __future__ import annotations

import asyncio
import tempfile
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path

from perf.support.harness import (
    BenchmarkError,
    format_spread,
    progress,
)
from perf.support.registry import Result, Scale, Values, scenario
from tests.support.cluster.nodes import Node
from tests.support.cluster.outages import ClusterGuild, Outage, three_nodes
from tests.support.services.s3 import S3Server

FAILURES: dict[str, tuple[Outage, int]] = {
    "outage.kill": ("kill", 0),
    "outage.freeze": ("freeze", 0),
    "outage.cut": ("cut", 0),
    "outage.stop": ("stop", 0),
    "outage.other": ("freeze", 1),
}
"""The kind of each failure, and its node, counted from the leader."""

GOAL_S = 5

OUTAGE_S = 5.5
"""Duration of the failure of a node that is not the leader, in seconds."""


def error_with_logs(place: Path, error: Exception) -> BenchmarkError:
    """Return an error with the last warnings of the nodes in a folder."""
    logs = "".join(path.read_text() for path in place.glob("node*.log"))
    errors = sorted(line for line in logs.splitlines() if "Z info " not in line and "Z " in line)
    return BenchmarkError("\n".join([repr(error), *errors[-10:]]))


@contextmanager
def run_cluster() -> Generator[list[Node]]:
    """Run three nodes during the block. A failure names their errors."""
    with tempfile.TemporaryDirectory() as place:
        s3 = S3Server(Path(place))
        try:
            with three_nodes(Path(place), s3, apart=True) as nodes:
                yield nodes
        except (AssertionError, ExceptionGroup, OSError) as error:
            raise error_with_logs(Path(place), error) from error
        finally:
            s3.kill()


async def _pause_s(crowd: ClusterGuild, outage: Outage, place: int) -> float:
    traffic = await crowd.traffic()
    async with asyncio.timeout(90), traffic.running(), crowd.failure(outage, place) as node:
        await asyncio.sleep(OUTAGE_S if place else 0)
        await traffic.flows(without=node)
    progress(f"  {outage} {node.data.name}: {traffic.pause_s(node):.1f} s")
    return traffic.pause_s(node)


@scenario("outage.kill")
def outage(scale: Scale) -> list[Result]:
    found: dict[str, Values] = {key: [] for key in FAILURES}
    with run_cluster() as nodes:
        crowd = ClusterGuild(nodes)
        for key in [*FAILURES] * ((scale.rounds + 1) // 2):
            found[key].append(asyncio.run(_pause_s(crowd, *FAILURES[key])))
    return [
        Result(key, format_spread(its, 1), f"≤ {GOAL_S}", max(its) <= GOAL_S)
        for key, its in found.items()
    ]
