"""discord.py and @discordjs/voice talk through HAProxy, while nodes fail and restart."""

import asyncio
import time
from collections.abc import AsyncIterator, Iterator
from itertools import count
from pathlib import Path

import pytest

from tests.support.cluster.nodes import Node
from tests.support.cluster.outages import Outage, log_progress, take_down, three_nodes
from tests.support.conformance.discord_py import point_library_at
from tests.support.conformance.voice import VOICE, Room, connect_both, wait_for_audio
from tests.support.harness import Server, reserve_port
from tests.support.services.proxies import Proxy, haproxy
from tests.support.services.s3 import S3Server

pytestmark = [
    pytest.mark.skipif(not VOICE, reason="@discordjs/voice is not installed"),
]


@pytest.fixture
def port() -> int:
    return reserve_port()


@pytest.fixture
def nodes(tmp_path: Path, s3: S3Server, port: int) -> Iterator[list[Node]]:
    """Start three nodes. The last one has voice only, and a region of its own."""
    with three_nodes(
        tmp_path,
        s3,
        roles=("gateway,rest,voice,jobs", "gateway,rest,voice,jobs", "voice"),
        regions=("near", "near", "far"),
        HEARTH_HTTP_PUBLIC_URL=f"https://localhost:{port}",
        HEARTH_HTTP_TRUSTED_PROXIES="127.0.0.1",
    ) as created:
        yield created


@pytest.fixture
async def room(
    nodes: list[Node], port: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[Room]:
    proxy = Proxy(haproxy, tmp_path, *nodes[:2], port=port)
    point_library_at(monkeypatch, proxy.url)
    created = Room(nodes[0], Path(proxy.authority))
    created.server = Server(nodes[0].data, port=port)
    created.server.scheme, created.server.host = "https", "localhost"
    try:
        yield created
        await created.close()
    finally:
        proxy.stop()


async def test_libraries_follow_their_room(
    nodes: list[Node], room: Room, capsys: pytest.CaptureFixture[str]
) -> None:
    bot, client, ear, script = await connect_both(room)
    far, marks = nodes[2], count()

    async def talk(*at: Node) -> None:
        async with asyncio.timeout(60):
            while client._connection.endpoint_ip not in [item.host for item in at]:  # noqa: ASYNC110
                await asyncio.sleep(0.02)
            await wait_for_audio(room, script, bot, client, ear, f"mark{next(marks)}")

    await room.voice_channel(bot).edit(rtc_region="far")
    outages: list[tuple[Node, Outage]] = [(far, "kill"), (far, "freeze")]
    outages.extend((node, "stop") for node in nodes)
    for node, outage in outages:
        await talk(far)
        began = time.monotonic()
        async with take_down(node, outage):
            await talk(*(item for item in nodes if item is not node))
            log_progress(
                capsys, f"{outage} {node.data.name}: done after {time.monotonic() - began:.1f} s"
            )
