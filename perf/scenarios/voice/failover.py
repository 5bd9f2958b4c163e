"""Measures the audio gap in a call on three nodes, for each failure mode."""

from __future__ import annotations

import asyncio
import tempfile
from collections.abc import Mapping
from contextlib import ExitStack
from pathlib import Path

from playwright.async_api import Browser, async_playwright

from perf.scenarios.voice.recovery import create_voice_guild
from perf.support.harness import BenchmarkError, progress
from perf.support.registry import Result, Scale, scenario
from tests.support.cluster.nodes import Node, leader_of, wait_balanced
from tests.support.cluster.outages import Outage, take_down, three_nodes
from tests.support.cluster.voice_traffic import Caller, run_call, wait_for_audio
from tests.support.e2e.browser import CHROMIUM, CHROMIUM_ARGS
from tests.support.e2e.calls import Speaker
from tests.support.harness import Client, poll_until
from tests.support.services.proxies import Proxy, haproxy
from tests.support.services.s3 import S3Server

OUTAGES: tuple[Outage, ...] = "kill", "freeze", "cut", "stop"

FAILURES: dict[str, tuple[str, Outage]] = {
    f"gap.{whose}.{outage}": (whose, outage) for whose in ("room", "owner") for outage in OUTAGES
}
"""The node that fails, and how."""

OWN_FAILURES: dict[str, tuple[str, Outage]] = {
    f"gap.own.{whose}.{outage}": (whose, outage)
    for whose in ("room", "owner")
    for outage in OUTAGES[:3]
}
"""The same, but the browser's gateway connection leads to this node."""

GOAL_S = 2

WARMUP_S = 3.0
"""Delay before a failure, in which a restarted node settles."""

SETTLE_S = 2.5
"""Time after a takeover in which the new leader could still move the room."""

TRACK_GAP_JS = """() => {
  let before = 0;
  window.heardAt = performance.now();
  window.gap = 0;
  window.first = connections.at(-1);
  setInterval(async () => {
    let packets = 0;
    for (const one of (await connections.at(-1).getStats()).values())
      if (one.type === 'inbound-rtp') packets += one.packetsReceived;
    if (packets && packets !== before) {
      gap = Math.max(gap, performance.now() - heardAt);
      heardAt = performance.now();
    }
    before = packets;
  }, 100);
}"""
"""JavaScript: notes the longest time without a new packet in `gap`, in ms."""


class Call:
    """Two bots and a browser. With a proxy, the browser is connected to the node that fails."""

    def __init__(
        self,
        nodes: list[Node],
        proxy: Proxy | None,
        guild: int,
        channel: int,
        people: dict[str, Client],
    ) -> None:
        self.nodes, self.proxy, self.guild, self.channel = nodes, proxy, guild, channel
        self.ann, self.bob = people["ann"], people["bob"]

    async def gaps_s(self, browser: Browser, whose: str, outage: Outage) -> tuple[float, float]:
        """Return the longest gap for the bots, and for the browser."""
        await wait_balanced(self.nodes)
        owning = await leader_of(self.nodes, self.guild)
        room, near = (node for node in self.nodes if node is not owning)
        self.ann.server = self.bob.server = near

        async def chosen() -> bool:
            body = {"rtc_region": room.env["HEARTH_CLUSTER_REGION"]}
            return (await self.ann.patch(f"/channels/{self.channel}", body)).status == 200

        await poll_until(chosen)
        failing = room if whose == "room" else owning
        cat, _ = await asyncio.gather(self._come(browser, near, failing), asyncio.sleep(WARMUP_S))
        async with run_call(self.guild, self.channel, self.ann, self.bob) as bots:
            await wait_for_audio(bots, room.host)
            await cat.join("Kitchen")
            found = await self._fail(bots, cat, failing, outage)
            await cat.leave()
            await cat.page.context.close()
        return found

    async def _come(self, browser: Browser, near: Node, failing: Node) -> Speaker:
        if self.proxy is None:
            return await Speaker.come(browser, near, "cat", 440)
        while True:
            cat = await Speaker.come(
                browser, near, "cat", 440, url=self.proxy.url, ignore_https_errors=True
            )
            # The bots are not connected yet. A closed page's connection can stay for seconds.
            others = (node for node in self.nodes if node is not failing)
            if not any([await other.metric("hearth_gateway_connections") for other in others]):
                return cat
            await cat.page.context.close()

    async def _fail(
        self, bots: list[Caller], cat: Speaker, node: Node, outage: Outage
    ) -> tuple[float, float]:
        others = [item for item in self.nodes if item is not node]
        has_room = bots[0].host == node.host
        await cat.page.evaluate(TRACK_GAP_JS)
        for bot in bots:
            bot.gap_s = 0.0
        async with take_down(node, outage):
            await leader_of(others, self.guild)
            await asyncio.sleep(0 if has_room else SETTLE_S)
            await wait_for_audio(bots, *(other.host for other in others))
            if self.proxy is not None:
                # The browser joins again with its new session, which can come after a pause.
                await cat.until("connections.at(-1) !== first")
            await cat.until(f"heardAt > {await cat.page.evaluate('performance.now() + 200')}")
            return max(bot.gap_s for bot in bots), await cat.page.evaluate("gap / 1000")


async def _measure(
    nodes: list[Node], proxy: Proxy | None, failures: Mapping[str, tuple[str, Outage]]
) -> list[Result]:
    call = Call(nodes, proxy, *await create_voice_guild(nodes[0], "ann", "bob", "cat"))
    results: list[Result] = []
    async with async_playwright() as playwright:
        browser = await playwright.chromium.launch(executable_path=CHROMIUM, args=CHROMIUM_ARGS)
        for key, failure in failures.items():
            try:
                found = await asyncio.wait_for(call.gaps_s(browser, *failure), 90)
            except (AssertionError, ExceptionGroup, TimeoutError) as error:
                raise BenchmarkError(f"{key}: {error!r}") from error
            found = found if proxy is None else found[1:]
            shown = " / ".join(f"{item:.1f}" for item in found)
            progress(f"  {key} {shown} s")
            results.append(Result(key, shown, f"≤ {GOAL_S}", max(found) <= GOAL_S))
        await browser.close()
    return results


@scenario(*FAILURES)
def voice_failover(scale: Scale) -> list[Result]:
    """Fail the call's node and then the leader, once per failure mode."""
    return _gaps(FAILURES, proxied=False)


@scenario(*OWN_FAILURES)
def browser_voice_failover(scale: Scale) -> list[Result]:
    """Fail the node that a browser in a call is connected to."""
    return _gaps(OWN_FAILURES, proxied=True)


def _gaps(failures: Mapping[str, tuple[str, Outage]], *, proxied: bool) -> list[Result]:
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        s3 = S3Server(folder)
        stack.callback(s3.kill)
        regions, trusted = ("east", "north", "west"), "127.0.0.1" if proxied else ""
        nodes = stack.enter_context(
            three_nodes(
                folder, s3, apart=True, regions=regions, HEARTH_HTTP_TRUSTED_PROXIES=trusted
            )
        )
        proxy = None
        if proxied:
            proxy = Proxy(haproxy, folder, *nodes)
            stack.callback(proxy.stop)
        return asyncio.run(_measure(nodes, proxy, failures))
