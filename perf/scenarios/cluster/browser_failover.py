"""Measures the chat downtime for a browser whose node fails, behind HAProxy."""

from __future__ import annotations

import asyncio
import tempfile
import time
from contextlib import ExitStack
from itertools import count
from pathlib import Path

from playwright.async_api import Browser, async_playwright

from perf.scenarios.voice.recovery import create_voice_guild
from perf.support.harness import BenchmarkError, progress
from perf.support.registry import Result, Scale, scenario
from tests.support.cluster.nodes import Node, leader_of, wait_balanced
from tests.support.cluster.outages import Outage, take_down, three_nodes
from tests.support.e2e.browser import CHROMIUM, CHROMIUM_ARGS
from tests.support.e2e.calls import Speaker
from tests.support.harness import Client
from tests.support.services.proxies import Proxy, haproxy
from tests.support.services.s3 import S3Server

FAILURES: dict[str, tuple[bool, Outage]] = {
    f"pause.own.{whose}.{outage}": (whose == "owner", outage)
    for whose in ("other", "owner")
    for outage in ("kill", "freeze", "cut")
}
"""Whether the browser's node is the leader, and how it fails."""

GOAL_S = 5

WARMUP_S = 4.0
"""Delay before a failure, in which a restarted node settles."""

POST_INTERVAL_S = 0.1

TRACK_GAP_JS = """() => {
  window.heardAt = window.gap = 0;
  window.WebSocket = class extends WebSocket {
    constructor(...words) {
      super(...words);
      this.addEventListener('message', ({ data }) => {
        if (JSON.parse(data).t !== 'MESSAGE_CREATE') return;
        gap = Math.max(gap, heardAt && performance.now() - heardAt);
        heardAt = performance.now();
      });
    }
  };
}"""
"""JavaScript: notes the longest time without a new message in `gap`, in ms."""

_numbers = count()


async def _connect_via(browser: Browser, proxy: Proxy, node: Node, others: list[Node]) -> Speaker:
    """Return a user whose gateway connection leads to `node`."""
    while True:
        cat = await Speaker.come(
            browser, node, "cat", 440, TRACK_GAP_JS, url=proxy.url, ignore_https_errors=True
        )
        if not any([await other.metric("hearth_gateway_connections") for other in others]):
            return cat
        await cat.page.context.close()


async def _write(ann: Client, path: str) -> None:
    while True:
        await ann.post(path, {"content": "hello"})
        await asyncio.sleep(POST_INTERVAL_S)


async def _pauses_s(cat: Speaker, ann: Client, node: Node, outage: Outage) -> tuple[float, float]:
    """Return the longest gap between incoming messages, and the time to send one."""
    path = f"/channels/{cat.page.url.rpartition('/')[2]}/messages"
    writing, text = asyncio.create_task(_write(ann, path)), f"mine{next(_numbers)}"
    try:
        await cat.until("heardAt")
        async with take_down(node, outage):
            began = time.monotonic()
            await cat.say(text)
            while text not in str((await ann.get(path)).body):  # noqa: ASYNC110
                await asyncio.sleep(POST_INTERVAL_S)
            sent_s = time.monotonic() - began
            await cat.until(f"heardAt > {await cat.page.evaluate('performance.now()')}")
            return await cat.page.evaluate("gap / 1000"), sent_s
    finally:
        writing.cancel()
        await asyncio.wait((writing,))


async def _measure(nodes: list[Node], proxy: Proxy) -> list[Result]:
    guild, _, clients = await create_voice_guild(nodes[0], "ann", "cat")
    ann = clients["ann"]
    results: list[Result] = []
    async with async_playwright() as playwright:
        browser = await playwright.chromium.launch(executable_path=CHROMIUM, args=CHROMIUM_ARGS)
        for key, (is_owner, outage) in FAILURES.items():
            await wait_balanced(nodes)
            owning = await leader_of(nodes, guild)
            ann.server, other = (node for node in nodes if node is not owning)
            node = owning if is_owner else other
            others = [item for item in nodes if item is not node]
            cat, _ = await asyncio.gather(
                _connect_via(browser, proxy, node, others), asyncio.sleep(WARMUP_S)
            )
            try:
                found = await asyncio.wait_for(_pauses_s(cat, ann, node, outage), 90)
            except (AssertionError, TimeoutError) as error:
                raise BenchmarkError(f"{key}: {error!r}") from error
            await cat.page.context.close()
            shown = " / ".join(f"{item:.1f}" for item in found)
            progress(f"  {key} {shown} s")
            results.append(Result(key, shown, f"≤ {GOAL_S}", max(found) <= GOAL_S))
        await browser.close()
    await ann.close()
    return results


@scenario(*FAILURES)
def browser_failover(scale: Scale) -> list[Result]:
    """Fail the node that a browser is connected to, once per failure mode."""
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        s3 = S3Server(folder)
        stack.callback(s3.kill)
        nodes = stack.enter_context(
            three_nodes(folder, s3, apart=True, HEARTH_HTTP_TRUSTED_PROXIES="127.0.0.1")
        )
        proxy = Proxy(haproxy, folder, *nodes)
        stack.callback(proxy.stop)
        return asyncio.run(_measure(nodes, proxy))
