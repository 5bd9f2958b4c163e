"""Measures how much a delay to the engines slows the changes of one leader's guilds."""

import asyncio
import multiprocessing
import selectors
import tempfile
import time
from collections.abc import Callable, Generator, Sequence
from contextlib import AsyncExitStack, ExitStack, contextmanager
from itertools import count
from multiprocessing.connection import Connection
from pathlib import Path
from statistics import median
from urllib.parse import urlsplit

from perf.scenarios.cluster.failover import error_with_logs
from perf.support.harness import format_spread, progress
from perf.support.registry import Result, Scale, Values, ratios, scenario
from tests.support.cluster.nodes import Node, cluster
from tests.support.cluster.outages import kill, start_all
from tests.support.cluster.round_trips import ENGINES, request
from tests.support.harness import Client
from tests.support.link.tcp import TcpProxy
from tests.support.services.s3 import S3Server

GUILDS = 24
ROUND_TRIP_S = 0.002
GOAL = 0.7


async def _proxy(ports: Sequence[int], pipe: Connection) -> None:
    async with AsyncExitStack() as stack:
        proxies = [await stack.enter_async_context(TcpProxy(port)) for port in ports]
        pipe.send([proxy.near for proxy in proxies])
        while True:
            round_trip_s = await asyncio.to_thread(pipe.recv)
            for proxy in proxies:
                proxy.up.delay_s = proxy.down.delay_s = round_trip_s / 2


def _run_proxy(ports: Sequence[int], pipe: Connection) -> None:
    # epoll would round each delay up to a millisecond.
    asyncio.SelectorEventLoop(selectors.SelectSelector()).run_until_complete(_proxy(ports, pipe))


@contextmanager
def _delay_engines(node: Node) -> Generator[Callable[[float], None]]:
    """Route a node through a proxy process, and yield a function that sets the round-trip time."""
    names = [f"HEARTH_STORAGE_{key}" for key in ENGINES]
    ports = [urlsplit(node.env[name]).port for name in names]
    near, far = multiprocessing.Pipe()
    process = multiprocessing.get_context("spawn").Process(target=_run_proxy, args=(ports, far))
    process.start()
    try:
        for name, port, proxy_port in zip(names, ports, near.recv(), strict=True):
            node.env[name] = node.env[name].replace(f":{port}", f":{proxy_port}")
        yield near.send
    finally:
        process.kill()
        process.join()


async def _measure_rate(owners: dict[int, Client], duration_s: float) -> float:
    """Return the changes per second while each owner changes their nickname in a loop."""
    numbers, start = count(), time.monotonic()

    async def change(guild_id: int, owner: Client) -> None:
        while time.monotonic() < start + duration_s:
            body = {"nick": f"{start:.2f}-{next(numbers)}"}
            await request(owner, "PATCH", f"/guilds/{guild_id}/members/@me", body)

    await asyncio.gather(*map(change, owners, owners.values()))
    return next(numbers) / (time.monotonic() - start)


async def _measure(
    node: Node, set_delay: Callable[[float], None], scale: Scale
) -> tuple[Values, Values]:
    """Return each round's rate without the delay, and with it."""
    await start_all([node])
    rates: dict[float, Values] = {0.0: [], ROUND_TRIP_S: []}
    async with AsyncExitStack() as stack:
        owners: dict[int, Client] = {}
        for number in range(GUILDS):
            owner = await asyncio.to_thread(node.create_user, f"owner{number}")
            stack.push_async_callback(owner.close)
            guild_id, _ = await asyncio.to_thread(node.guild, "Den", owner.name)
            owners[guild_id] = owner
        await _measure_rate(owners, 1)
        for round_trip_s in [*rates] * scale.rounds:
            set_delay(round_trip_s)
            rates[round_trip_s].append(await _measure_rate(owners, scale.of(4, 2)))
            progress(f"  {1000 * round_trip_s:.0f} ms: {rates[round_trip_s][-1]:.0f} changes/s")
    return rates[0.0], rates[ROUND_TRIP_S]


@scenario("scaleout.distant_engines")
def distant_engines(scale: Scale) -> list[Result]:
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        s3 = S3Server(folder)
        stack.callback(s3.kill)
        [node] = asyncio.run(cluster(folder, s3, count=1))
        set_delay = stack.enter_context(_delay_engines(node))
        stack.callback(kill, node)
        try:
            near, far = asyncio.run(_measure(node, set_delay, scale))
        except (AssertionError, OSError) as error:
            raise error_with_logs(folder, error) from error
    values = ratios(far, near)
    detail = {"near_per_s": round(median(near)), "far_per_s": round(median(far))}
    key = "scaleout.distant_engines"
    return [Result(key, format_spread(values), f"≥ {GOAL}", min(values) >= GOAL, detail)]
