"""One of three nodes fails at random, while users write, listen and talk.

`HEARTH_SEEDS=17,18 make soak ARGS='tests/integration/cluster/test_chaos.py -k random'` repeats
runs.
"""

import asyncio
import random
import traceback
from collections.abc import Iterator
from statistics import median
from typing import NamedTuple, Self

import pytest

from tests.support.cluster import namespaces
from tests.support.cluster.nodes import wait_balanced
from tests.support.cluster.outages import (
    ClusterGuild,
    Outage,
    kill,
    log_progress,
    retry_on_lease_loss,
    start_all,
    three_nodes,
)
from tests.support.cluster.voice_traffic import Caller, wait_for_audio
from tests.support.harness import Server
from tests.support.integration.chaos import GAP_S, PAUSE_S, SEEDS
from tests.support.requirements import unsupported
from tests.support.services.proxies import Proxy, haproxy
from tests.support.services.s3 import S3Server
from tests.support.sizes import seeds
from tests.support.variants import variants

RUN_S = 120.0
"""Timeout for one run, in seconds."""

OUTAGES: list[Outage] = ["kill", "freeze", "cut"]


class Plan(NamedTuple):
    """A failure: its kind, its node, its moment and its duration."""

    outage: Outage
    place: int
    """Counted from the guild's leader."""
    after_s: float
    lasts_s: float

    @classmethod
    def draw(cls, seed: int) -> Self:
        """Return the failure of a seed. Many end at about the time of the takeover."""
        chance = random.Random(seed)
        outage, place = chance.choice(OUTAGES), chance.choice([0, 0, 0, 0, 1, 2])
        return cls(outage, place, chance.random() / 2, chance.uniform(0.2, 7.0))

    def __str__(self) -> str:
        return f"{self.outage} {'other' if self.place else 'leader'}"


class Result(NamedTuple):
    """The effects of a failure on all clients of the proxy, and on those of the other nodes."""

    pause_s: float
    """Of text."""
    gap_s: float
    """Of sound."""
    lost: int
    """Number of sessions at the other nodes."""
    had_room: bool
    """Whether the call ran on the node that failed."""
    details: str

    def __str__(self) -> str:
        times = f"pause_s={self.pause_s:.2f} gap_s={self.gap_s:.2f}"
        return f"{times} had_room={self.had_room} {self.details} elsewhere={self.lost}"


@pytest.fixture(scope="module")
def crowd(tmp_path_factory: pytest.TempPathFactory, s3: S3Server) -> Iterator[ClusterGuild]:
    """Start three nodes and HAProxy. Nodes can be cut off if this system has network namespaces."""
    folder, regions = tmp_path_factory.mktemp("chaos"), ("east", "north", "west")
    with three_nodes(
        folder, s3, apart=namespaces.can_create_namespaces(), regions=regions
    ) as nodes:
        proxy = Proxy(haproxy, folder, *nodes, tls=False)
        yield ClusterGuild(nodes, Server(folder / "proxy", port=proxy.port))
        proxy.stop()


async def run(crowd: ClusterGuild, plan: Plan) -> Result:
    """Check all messages around a failure, and that a call goes on without the node."""
    nodes, traffic, callers = crowd.nodes, None, list[Caller]()
    if plan.outage == "cut" and nodes[0].machine is None:
        unsupported("network namespaces")
    try:
        async with asyncio.timeout(RUN_S):
            await start_all(nodes)
            await wait_balanced(nodes)
            traffic, node = await crowd.traffic(), await crowd.at(plan.place)
            async with (
                traffic.running(),
                crowd.call(node) as callers,
                crowd.failure(plan.outage, node, plan.after_s),
            ):
                had_room = callers[0].host == node.host
                await asyncio.sleep(plan.lasts_s)
                if plan.lasts_s >= GAP_S:
                    await wait_for_audio(
                        callers, *(item.host for item in nodes if item is not node)
                    )
    except TimeoutError as error:
        waits = getattr(error.__context__, "__notes__", ())
        lines = f"no end of {plan!r}", *waits, "all clients:", traffic, *callers
        raise AssertionError("\n".join(map(str, lines))) from error
    direct, proxied = callers[: len(nodes) - 1], callers[len(nodes) - 1 :]
    pauses = traffic.pause_s(node), *traffic.proxied_pauses_s()
    gaps = [max(item.gap_s for item in some) for some in (direct, proxied)]
    lost = traffic.lost(nodes) - traffic.lost([node]) + sum(item.returns for item in direct)
    again = traffic.lost([crowd.proxy]) + sum(item.returns for item in proxied)
    details = (
        "direct_writing_listening={:.1f}/{:.1f}/{:.1f} direct_proxied={:.1f}/{:.1f} ".format(
            *pauses, *gaps
        )
        + f"{node.data.name} messages={len(traffic.posts)} logins_by_proxy={again}"
    )
    return Result(max(pauses), max(gaps), lost, had_room, details)


@pytest.mark.timeout(300)
@pytest.mark.parametrize("seed", variants(0, 4, 5), ids=lambda seed: f"{seed} {Plan.draw(seed)}")
async def test_a_failure_loses_and_doubles_no_message(crowd: ClusterGuild, seed: int) -> None:
    """The freeze and the cut outlast the lease, so the leader returns after it was replaced."""
    await run(crowd, Plan.draw(seed))


@pytest.mark.timeout(300)
async def test_a_call_leaves_a_node_that_is_killed(crowd: ClusterGuild) -> None:
    async def attempt() -> None:
        result = await run(crowd, Plan.draw(3))
        assert (result.had_room, result.lost) == (True, 0)

    await retry_on_lease_loss(crowd.nodes, attempt)


@pytest.mark.soak
@pytest.mark.timeout(0)
async def test_random_failures(crowd: ClusterGuild, capsys: pytest.CaptureFixture[str]) -> None:
    """The runs go on after a fault, so that one pass shows all faults."""
    results: dict[str, list[Result]] = {}
    failed: list[int] = []
    for seed in seeds(SEEDS, SEEDS):
        plan = Plan.draw(seed)
        if plan.outage == "cut" and crowd.nodes[0].machine is None:
            log_progress(
                capsys, f"seed={seed} {plan} left out: this system allows no network namespaces"
            )
            continue
        try:
            result = await run(crowd, plan)
            results.setdefault(f"{plan}{' with the room' * result.had_room}", []).append(result)
            report = str(result)
            if result.pause_s > PAUSE_S or result.gap_s > GAP_S or result.lost:
                failed.append(seed)
        except Exception:  # noqa: BLE001
            failed.append(seed)
            report = f"FAILED\n{traceback.format_exc()}"
            for node in crowd.nodes:
                kill(node)
        log_progress(capsys, f"seed={seed} {plan} for_s={plan.lasts_s:.1f} {report}")
    for name, its in sorted(results.items()):
        text, sound = _span([item.pause_s for item in its]), _span([item.gap_s for item in its])
        log_progress(capsys, f"{name} runs={len(its)} text: {text} sound: {sound}")
    assert not failed


def _span(times: list[float]) -> str:
    return f"median_s={median(times):.1f} longest_s={max(times):.1f}"
