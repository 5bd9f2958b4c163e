"""A browser in a call, whose gateway connection leads through a proxy to a node that hangs."""

import asyncio
import signal
import time
from collections.abc import AsyncGenerator, Iterator
from contextlib import ExitStack, asynccontextmanager
from pathlib import Path

import pytest
from playwright.async_api import Browser

from tests.support.cluster.nodes import Node, coordinator, guild_led_by, wait_connected
from tests.support.cluster.outages import take_down, three_nodes
from tests.support.cluster.voice_traffic import run_call, wait_for_audio
from tests.support.e2e.calls import Speaker, shared_code
from tests.support.harness import PASSWORD, poll_until
from tests.support.services.proxies import Proxy, ProxyCommand, haproxy, nginx
from tests.support.services.s3 import S3Server
from tests.support.variants import variants

pytestmark = [
    pytest.mark.timeout(400),
]

STALL_S = 2.2
"""A stall that makes a client in a call leave its node, which does not yet count as dead."""


GATEWAYS = "sockets.filter(({ url }) => url.includes('/gateway'))"

COUNT_STARTS = """() => {
  const starts = window.starts = [];
  window.WebSocket = class extends WebSocket {
    constructor(url) {
      super(url.replace(/&compress=.*/, ''));
      this.addEventListener('message', ({ data }) => {
        const { t } = JSON.parse(data);
        if (t === 'READY' || t === 'RESUMED') starts.push(t);
      });
    }
  };
}"""
"""Notes in `starts` how each gateway connection began."""

SOUND = """(async () => [...(await connections.at(-1).getStats()).values()]
  .some((one) => one.type === 'inbound-rtp' && one.packetsReceived))()"""
"""Whether sound has arrived over the newest connection."""


@pytest.fixture
def roles() -> tuple[str, ...]:
    """Return the roles of the first nodes. Other nodes have all roles."""
    return ()


@pytest.fixture
def nodes(tmp_path: Path, s3: S3Server, roles: tuple[str, ...]) -> Iterator[list[Node]]:
    regions = "east", "north", "west"
    with three_nodes(
        tmp_path, s3, roles=roles, regions=regions, HEARTH_HTTP_TRUSTED_PROXIES="127.0.0.1"
    ) as created:
        yield created
        assert not any("Traceback" in item.log.read_text() for item in created)


@asynccontextmanager
async def in_call(
    browser: Browser, nodes: list[Node], recipe: ProxyCommand, *, with_room: bool
) -> AsyncGenerator[tuple[Speaker, Node, Proxy]]:
    """Yield a browser in a call, and the node of its gateway connection, which is not the leader.

    With `with_room`, that node carries the call, and two bots talk. Otherwise the call is silent.
    """
    await wait_connected(nodes)
    owning = await coordinator(nodes)
    own, other = (node for node in nodes if node is not owning)
    ann, bob, _ = (other.create_user(name, PASSWORD) for name in ("ann", "bob", "cat"))
    guild, _ = await guild_led_by(nodes, owning, "ann")
    for name in ("bob", "cat"):
        other.join(guild, name)
    created = await ann.post(f"/guilds/{guild}/channels", {"name": "Kitchen", "type": 2})
    channel, room = int(created.body["id"]), own if with_room else other

    async def chosen() -> bool:
        body = {"rtc_region": room.env["HEARTH_CLUSTER_REGION"]}
        return (await ann.patch(f"/channels/{channel}", body)).status == 200

    await poll_until(chosen)
    with ExitStack() as stack:
        proxy = Proxy(recipe, own.data.parent, *nodes)
        stack.callback(proxy.stop)
        while True:
            cat = await Speaker.come(
                browser, other, "cat", 440, COUNT_STARTS, url=proxy.url, ignore_https_errors=True
            )
            if await own.metric("hearth_gateway_connections"):
                break
            await cat.page.context.close()
        async with run_call(guild, channel, *((ann, bob) if with_room else ())) as bots:
            await wait_for_audio(bots, room.host)
            await cat.join("Kitchen")
            yield cat, own, proxy
            await cat.page.context.close()
    await ann.close()


@pytest.mark.parametrize("recipe", variants(nginx, haproxy))
async def test_the_call_goes_on_before_the_proxy_notices(
    browser: Browser, nodes: list[Node], recipe: ProxyCommand
) -> None:
    async with in_call(browser, nodes, recipe, with_room=True) as (cat, own, _):
        await cat.until(SOUND)
        before = await cat.connections()
        async with take_down(own, "freeze"):
            await cat.until(f"connections.length > {before} && {SOUND}")
            # The session has left the frozen node, which nginx never even notices.
            assert await cat.page.evaluate("starts.at(-1)") == "RESUMED"
            await cat.is_in()


@pytest.mark.parametrize(
    "roles",
    variants(pytest.param((), id="voice"), pytest.param(("rest,gateway",), id="no voice")),
)
async def test_a_stall_of_another_node_costs_neither_call_nor_session(
    browser: Browser, nodes: list[Node]
) -> None:
    async with in_call(browser, nodes, haproxy, with_room=False) as (cat, own, _):
        before, starts = await cat.connections(), await cat.page.evaluate("starts.length")
        await cat.page.evaluate(f"window.first = {GATEWAYS}.at(-1)")
        own.signal(signal.SIGSTOP)
        began = time.monotonic()
        try:
            await cat.until("first.readyState > WebSocket.OPEN")
            await asyncio.sleep(began + STALL_S - time.monotonic())
        finally:
            own.signal(signal.SIGCONT)
        await cat.until(f"starts.length > {starts}")
        assert await cat.page.evaluate("starts.at(-1)") == "RESUMED"
        await cat.is_in()
        assert await cat.connections() == before


async def test_an_encrypted_call_gets_new_keys_on_another_node(
    browser: Browser, nodes: list[Node]
) -> None:
    async with in_call(browser, nodes, haproxy, with_room=False) as (cat, own, _):
        leader = await coordinator(nodes)
        (host,) = (node for node in nodes if node is not own and node is not leader)
        bob = await Speaker.come(browser, own, "bob", 880)
        await bob.join("Kitchen")
        await cat.hears(880)
        code, before = await shared_code(cat, bob), await cat.connections()
        async with take_down(host, "kill"):
            await cat.until(f"connections.length > {before}")
            assert await shared_code(cat, bob) != code
            await cat.hears(880)
            await bob.hears(440)
        await bob.page.context.close()
