"""A voice room on a virtual clock. Each participant has a simulated network."""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any

from hearth.sfu.room import Peer
from hearth.sfu.sfu import Sfu
from tests.support.link.path import NetworkPath
from tests.support.link.udp import LossyRelay
from tests.support.sfu.listener import ALL_PERMISSIONS, RecordingListener
from tests.support.sfu.peer import TestPeer
from tests.support.sfu.rig import SfuRig
from tests.support.sfu.video import RATES, VideoReceiver, VideoSender
from tests.support.sfu.virtual_time import run


class Call(SfuRig):
    """A room whose participants have networks of their own. Everything is closed after the test."""

    def __init__(self, sfu: Sfu, told: RecordingListener) -> None:
        super().__init__(sfu, told)
        self.closing: list[VideoSender | VideoReceiver | LossyRelay] = []
        self.uplink: NetworkPath | None = None
        """If set, those who come have addresses of their own, 40 ms away and behind this link."""
        self._loop = asyncio.get_running_loop()

    async def come(self, user_id: int, **words: Any) -> tuple[Peer, TestPeer, LossyRelay]:
        """Add a participant with a good network."""
        relay = LossyRelay(("127.0.0.1", self.sfu.port), user_id)
        if self.uplink is not None:
            relay.host, relay.server_link = f"127.0.1.{user_id}", self.uplink
        self.closing.append(relay)
        peer, browser = self.sfu.join(1, user_id, ALL_PERMISSIONS), self.browser(**words)
        browser.answered(relay.lead(await peer.offer(browser.offer())))
        await browser.connected.wait()
        if self.uplink is not None:  # DTLS repeats its flights by the real clock.
            relay.up.delay_s = relay.down.delay_s = 0.02
        return peer, browser, relay

    async def films(self, user_id: int, rates: dict[str, float] | None = None) -> LossyRelay:
        """Add a participant with a camera."""
        rates = RATES if rates is None else rates
        _, browser, relay = await self.come(
            user_id, camera=tuple(rates), microphone=False, audio_slots=0
        )
        self.closing.append(VideoSender(browser, rates))
        return relay

    async def watches(self, user_id: int) -> tuple[Peer, VideoReceiver, LossyRelay]:
        """Add a participant who watches one video."""
        peer, browser, relay = await self.come(
            user_id, microphone=False, audio_slots=0, video_slots=1
        )
        watch = VideoReceiver(browser)
        self.closing.append(watch)
        return peer, watch, relay

    async def until(self, check: Callable[[], object], within_s: float) -> float:
        """Wait until a condition holds, and return how many seconds that took."""
        began = self._loop.time()
        while not check():
            assert self._loop.time() - began < within_s, "it did not come to be in time"
            await asyncio.sleep(0.02)
        return self._loop.time() - began

    def close(self) -> None:
        for item in self.closing:
            item.close()
        for peer in self.peers:
            peer.close()
        self.sfu.close()


def virtual(test: Callable[[Call], Awaitable[None]]) -> Callable[[], None]:
    """Run a test with a call on an event loop with virtual time."""

    async def work() -> None:
        listener = RecordingListener()
        sfu = Sfu(listener)
        await sfu.open("127.0.0.1", 0)
        await sfu.load_webrtc()
        call = Call(sfu, listener)
        try:
            await test(call)
        finally:
            call.close()

    def outer() -> None:
        created: Coroutine[object, object, None] = work()
        run(created)

    outer.__name__, outer.__doc__ = test.__name__, test.__doc__
    return outer
