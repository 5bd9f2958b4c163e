"""Fixtures: a media server on a free local port, and browsers without codecs."""

import asyncio
from collections.abc import AsyncIterator, Callable
from typing import Any

import pytest

from hearth.core.voice.ports import MediaPermissions
from hearth.sfu.room import Peer
from hearth.sfu.sfu import Sfu
from tests.sfu.support.listener import ALL_PERMISSIONS, RecordingListener
from tests.sfu.support.peer import TestPeer

WAIT_TIMEOUT_S = 20.0


async def until(check: Callable[[], object]) -> None:
    """Wait until received packets have an effect."""
    async with asyncio.timeout(WAIT_TIMEOUT_S):
        while not check():  # noqa: ASYNC110
            await asyncio.sleep(0.005)


class SfuRig:
    """A media server and its participants."""

    def __init__(self, sfu: Sfu, told: RecordingListener) -> None:
        self.sfu = sfu
        self.told = told
        self.peers: list[TestPeer] = []

    def browser(self, **words: Any) -> TestPeer:
        """Create a browser that is not in a room yet."""
        created = TestPeer(**words)
        self.peers.append(created)
        return created

    async def join(
        self, room_id: int, user_id: int, may: MediaPermissions = ALL_PERMISSIONS, **words: Any
    ) -> tuple[Peer, TestPeer]:
        """Create a browser and connect it to a room."""
        peer, browser = self.sfu.join(room_id, user_id, may), self.browser(**words)
        browser.answered(await peer.offer(browser.offer()))
        async with asyncio.timeout(WAIT_TIMEOUT_S):
            await browser.connected.wait()
        await until(lambda: peer.webrtc is not None and peer.webrtc.ready)
        return peer, browser


@pytest.fixture
async def rig() -> AsyncIterator[SfuRig]:
    """Start a media server. Close the server and all browsers after the test."""
    listener = RecordingListener()
    sfu = Sfu(listener)
    await sfu.open("127.0.0.1", 0)
    created = SfuRig(sfu, listener)
    try:
        yield created
    finally:
        for peer in created.peers:
            peer.close()
        sfu.close()
