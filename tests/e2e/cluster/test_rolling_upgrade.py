"""Real clients keep chatting through HAProxy during a rolling restart."""

import asyncio
import os
import time
import traceback
from collections import Counter
from collections.abc import AsyncGenerator, Iterator
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from itertools import count, cycle
from pathlib import Path

import pytest
from playwright.async_api import Browser

from hearth.net.rest.static import DIST
from tests.support.cluster.nodes import Node
from tests.support.cluster.outages import log_progress, retry_on_lease_loss, take_down, three_nodes
from tests.support.cluster.text_traffic import describe_difference
from tests.support.conformance.discord_js import ADMINISTRATOR, INSTALLED
from tests.support.conformance.discord_py import point_library_at
from tests.support.e2e.browser import CHROMIUM
from tests.support.e2e.scripted_clients import (
    DiscordJsClient,
    DiscordPyClient,
    Event,
    ScriptedClient,
    WebClient,
)
from tests.support.harness import reserve_port, wait_until
from tests.support.integration.guilds import GuildEnv
from tests.support.paths import ROOT
from tests.support.services.proxies import Proxy, haproxy
from tests.support.services.s3 import S3Server

pytestmark = pytest.mark.skipif(
    not (CHROMIUM.exists() and INSTALLED and (DIST / "index.html").exists()),
    reason="Chromium, discord.js or the web client is missing: make test installs them",
)

HOUR_S = float(os.environ.get("HEARTH_HOUR_S", "3600"))
"""Duration of the long run, in seconds."""


FORMER = Path(os.environ.get("HEARTH_FORMER", ROOT)).resolve()
"""A checkout with the same migrations, after `make setup`. The long run changes to it and back."""

STEP_S = 0.5
"""Pause of a bot after each step, in seconds. The user needs three times as long."""

BETWEEN_S = 20.0
"""Time between two restarts of the long run, in seconds."""

LATE_S = 60.0
"""Timeout for the last events of a round, in seconds."""

_words = count()


@pytest.fixture
def cluster(
    tmp_path_factory: pytest.TempPathFactory, s3: S3Server, monkeypatch: pytest.MonkeyPatch
) -> Iterator[tuple[list[Node], Proxy]]:
    """Start three nodes behind HAProxy."""
    folder, port = tmp_path_factory.mktemp("upgrade"), reserve_port()
    url = f"https://localhost:{port}"
    point_library_at(monkeypatch, url)
    with three_nodes(
        folder, s3, HEARTH_HTTP_PUBLIC_URL=url, HEARTH_HTTP_TRUSTED_PROXIES="127.0.0.1"
    ) as nodes:
        proxy = Proxy(haproxy, folder, *nodes, port=port)
        yield nodes, proxy
        proxy.stop()


@asynccontextmanager
async def entered(proxy: Proxy, browser: Browser) -> AsyncGenerator[list[ScriptedClient]]:
    """Return the three clients, logged in to a new guild."""
    guild_env = GuildEnv(proxy.server)
    tokens = [guild_env.bot(ADMINISTRATOR).token for _ in range(2)]
    python, javascript, web = (
        DiscordPyClient(guild_env, proxy),
        DiscordJsClient(guild_env, proxy),
        WebClient(guild_env, proxy),
    )
    async with AsyncExitStack() as stack:
        stack.push_async_callback(guild_env.ann.close)
        created = await guild_env.ann.post(f"/guilds/{guild_env.guild}/channels", {"name": "web"})
        await guild_env.ann.close()
        await web.enter(stack, browser, created.body["id"])
        await javascript.enter(stack, tokens[0])
        await python.enter(stack, tokens[1])
        yield [python, javascript, web]


class Round:
    """One restart of each node, while all clients follow their scripts."""

    def __init__(self, nodes: list[Node], talkers: list[ScriptedClient]) -> None:
        self.nodes, self.talkers = nodes, talkers
        self.due: list[Event] = []
        self._over = False

    async def run(self, between_s: float = 0.0, checkout: Path = ROOT) -> list[str]:
        """Install `checkout`. Return everything that the clients noticed, except for resumes."""
        for talker in self.talkers:
            talker.events.clear()
            talker.faults.clear()
            talker.resumes = 0
        async with asyncio.TaskGroup() as group:
            for talker in self.talkers:
                group.create_task(self._talk(talker))
            for node in self.nodes:
                await asyncio.sleep(between_s)
                async with take_down(node, "stop"):
                    node.install(checkout)
            self._over = True
        with suppress(TimeoutError):
            async with asyncio.timeout(LATE_S):
                await wait_until(self._has_arrived)
        return [
            f"{talker.name}: {fault}" for talker in self.talkers for fault in self._faults(talker)
        ]

    async def _talk(self, talker: ScriptedClient) -> None:
        while not self._over:
            try:
                async for event in talker.script(f"word-{next(_words):05}"):
                    self.due.append(event)
                    if not self._over:
                        await asyncio.sleep(STEP_S * (3 if isinstance(talker, WebClient) else 1))
            except Exception:  # noqa: BLE001
                talker.faults.append(traceback.format_exc())
                await asyncio.sleep(STEP_S)

    def _has_arrived(self) -> bool:
        due = {*self.due}
        return all(talker.resumes and due <= {*talker.events} for talker in self.talkers)

    def _faults(self, talker: ScriptedClient) -> Iterator[str]:
        yield from talker.faults
        got, due, first = Counter(talker.events), Counter(self.due), self.talkers[0].events
        if got != due:
            yield f"missing events {[*(due - got)]}, further events {[*(got - due)]}"
        elif talker.events != first:
            yield f"another order of events: {describe_difference(talker.events, first)}"
        if not talker.resumes:
            yield "no resume, although each node was stopped"


@pytest.mark.timeout(900)
async def test_clients_notice_only_resumes(
    browser: Browser, cluster: tuple[list[Node], Proxy]
) -> None:
    nodes, proxy = cluster
    clients: list[ScriptedClient] = []

    def count_stalls() -> int:
        """Count the times that a node seemed to hang. Requests are then cut off and repeated."""
        timeouts = proxy.log.read_text().count("is DOWN, reason: Layer7 timeout")
        return timeouts + sum(client.stalls for client in clients)

    async def attempt() -> None:
        async with entered(proxy, browser) as talkers:
            clients.extend(talkers)
            faults = await Round(nodes, talkers).run()
        assert not faults, "\n".join(faults)

    await retry_on_lease_loss(nodes, attempt, count_stalls)


@pytest.mark.soak
@pytest.mark.timeout(7200)
async def test_an_hour_of_upgrades(
    browser: Browser, cluster: tuple[list[Node], Proxy], capsys: pytest.CaptureFixture[str]
) -> None:
    """The rounds go on after a fault, so that one hour shows all faults."""
    nodes, proxy = cluster
    faults: list[str] = []
    async with entered(proxy, browser) as talkers:
        end, checkouts = time.monotonic() + HOUR_S, cycle((FORMER, ROOT))
        while time.monotonic() < end:
            one = Round(nodes, talkers)
            found = await one.run(BETWEEN_S, next(checkouts))
            resumes = {talker.name: talker.resumes for talker in talkers}
            line = f"events={len(one.due)} resumes={resumes} faults={len(found)}"
            log_progress(capsys, "\n".join([line, *found]))
            faults += found
    assert not faults
