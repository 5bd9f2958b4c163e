"""Real browsers exchange audio and video through the media server."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path
from typing import Any

import pytest
from playwright.async_api import Browser, Page, async_playwright

from hearth.core.voice.ports import MediaPermissions
from hearth.sfu.room import Peer
from tests.support.e2e.browser import CHROMIUM, CHROMIUM_ARGS
from tests.support.link.udp import LossyRelay
from tests.support.sfu.listener import ALL_PERMISSIONS
from tests.support.sfu.rig import SfuRig

PAGE = (Path(__file__).parent / "page.html").read_text()
WAIT_S = 60.0
NEAR_HZ = 12.0
AUDIBLE = 0.2
"""Half the volume of the sent tone."""

pytestmark = [
    pytest.mark.skipif(not CHROMIUM.exists(), reason="chromium is not installed"),
]


@pytest.fixture
async def chromium() -> AsyncIterator[Browser]:
    """Start a headless browser with a fake camera and a fake microphone."""
    more = [
        "--use-fake-device-for-media-stream",
        "--use-fake-ui-for-media-stream",
        "--autoplay-policy=no-user-gesture-required",
    ]
    async with async_playwright() as playwright:
        running = await playwright.chromium.launch(
            executable_path=CHROMIUM, args=[*CHROMIUM_ARGS, *more]
        )
        yield running
        await running.close()


async def until(check: Callable[[], Awaitable[object]]) -> None:
    """Wait until the browser reaches a state."""
    async with asyncio.timeout(WAIT_S):
        while not await check():  # noqa: ASYNC110
            await asyncio.sleep(0.1)


class Person:
    """A participant with a real browser."""

    def __init__(self, peer: Peer, page: Page) -> None:
        self.peer = peer
        self.page = page

    async def tones(self) -> list[float]:
        """Return the tones that the browser hears, in Hz."""
        return sorted((await self.page.evaluate("tones()")).values())

    async def hears(self, *tones: float) -> None:
        """Wait until the browser hears exactly these tones."""
        last: list[float] = []

        async def so() -> bool:
            nonlocal last
            last = await self.tones()
            return len(last) == len(tones) and all(
                abs(a - b) < NEAR_HZ for a, b in zip(last, sorted(tones), strict=True)
            )

        try:
            await until(so)
        except TimeoutError:
            raise AssertionError(f"hears {last}, not {tones}") from None

    async def stats(self, type: str, **words: Any) -> list[dict[str, Any]]:
        """Return the browser's WebRTC statistics of one type, filtered by these values."""
        return [
            item
            for item in await self.page.evaluate("stats()")
            if item["type"] == type
            and all(item.get(word) == value for word, value in words.items())
        ]

    async def again(self, call: str) -> None:
        """Send a new offer."""
        answer = await self.peer.offer(await self.page.evaluate(call))
        await self.page.evaluate("sdp => answer(sdp)", answer)


async def come(
    rig: SfuRig,
    chromium: Browser,
    user_id: int,
    *,
    tone: float = 0.0,
    camera: tuple[int, int] | None = None,
    simulcast: bool = True,
    audio: int = 4,
    video: int = 0,
    may: MediaPermissions = ALL_PERMISSIONS,
    by: LossyRelay | None = None,
) -> Person:
    """Add a participant to room 1, optionally through a bad network."""
    page = await (await chromium.new_context()).new_page()
    await page.route(
        "http://localhost/", lambda route: route.fulfill(body=PAGE, content_type="text/html")
    )
    await page.goto("http://localhost/")
    peer = rig.sfu.join(1, user_id, may)
    request = {
        "tone": tone,
        "camera": camera,
        "simulcast": simulcast,
        "audioSlots": audio,
        "videoSlots": video,
    }
    offer = await page.evaluate("asked => begin(asked)", request)
    answer = await peer.offer(offer)
    await page.evaluate("sdp => answer(sdp)", answer if by is None else by.lead(answer))
    return Person(peer, page)


async def test_two_browsers_hear_each_other(rig: SfuRig, chromium: Browser):
    one = await come(rig, chromium, 11, tone=440)
    two = await come(rig, chromium, 12, tone=880)
    await one.hears(880)
    await two.hears(440)
    one.peer.set_permissions(ALL_PERMISSIONS._replace(audio_in=False))
    await two.hears()
    one.peer.set_permissions(ALL_PERMISSIONS)
    await two.hears(440)
    assert {user for user, flags in rig.told.spoken if flags} == {11, 12}


async def test_a_sixth_participant_is_heard_after_adding_a_slot(rig: SfuRig, chromium: Browser):
    tones = [300.0, 500.0, 700.0, 900.0, 1100.0]
    users = [await come(rig, chromium, 11 + number, tone=tone) for number, tone in enumerate(tones)]
    for user, own in zip(users, tones, strict=True):
        await user.hears(*(tone for tone in tones if tone != own))
    await come(rig, chromium, 21, tone=1300.0, audio=5)
    await users[0].again("more('audio', 1)")
    await users[0].hears(*tones[1:], 1300.0)
    # A participant who leaves is silent at once. An ICE restart does not interrupt audio.
    users[1].peer.close()
    await users[0].hears(*tones[2:], 1300.0)
    await users[0].again("offer(true)")
    await users[0].hears(*tones[2:], 1300.0)


async def test_viewers_see_a_camera_in_the_requested_layer(rig: SfuRig, chromium: Browser):
    one = await come(rig, chromium, 11, camera=(960, 540), audio=0)
    two = await come(rig, chromium, 12, audio=0, video=1)

    async def width() -> int:
        for item in await two.stats("inbound-rtp", kind="video"):
            if item.get("framesDecoded"):
                return item.get("frameWidth", 0)
        return 0

    async def seen(wanted: int) -> None:
        async def so() -> bool:
            return await width() == wanted

        await until(so)

    await seen(960)
    stream = next(stream for stream in one.peer.streams if stream.kind == "video")
    two.peer.set_subscriptions(100, {stream.ssrc: 100}, {stream.ssrc: 160 * 90})
    await seen(240)
    two.peer.set_subscriptions(100, {stream.ssrc: 100}, {stream.ssrc: 480 * 270})
    await seen(480)
    two.peer.set_subscriptions(100, {}, {})
    await seen(960)
    (inbound,) = await two.stats("inbound-rtp", kind="video")
    assert inbound["packetsLost"] <= 0
    # A browser raises its bitrate only if the server reports when packets arrived.
    outbound = await one.stats("outbound-rtp", kind="video")
    assert {item["rid"] for item in outbound if item["packetsSent"]} == {"q", "h", "f"}
    two.peer.set_subscriptions(0, {}, {})

    async def paused() -> bool:
        return rig.told.demands[-1] == (11, {stream.ssrc: 0})

    await until(paused)


@pytest.fixture
async def relay(rig: SfuRig) -> AsyncIterator[LossyRelay]:
    """Create a network in front of the media server. It is good at first."""
    created = LossyRelay(("127.0.0.1", rig.sfu.port), seed=6)
    yield created
    created.close()


async def test_audio_and_video_survive_packet_loss_and_outages(
    rig: SfuRig, chromium: Browser, relay: LossyRelay
):
    one = await come(rig, chromium, 11, tone=440, camera=(640, 360), audio=0)
    two = await come(rig, chromium, 12, audio=1, video=1, by=relay)
    await two.hears(440)
    # One in ten packets to the listener is lost.
    relay.down.loss = 0.1
    relay.down.delay_s, relay.down.jitter_s = 0.02, 0.02
    await two.page.evaluate("follow(440)")

    async def repaired() -> bool:
        (inbound,) = await two.stats("inbound-rtp", kind="audio")
        return inbound["nackCount"] > 20

    await until(repaired)

    async def steady() -> bool:
        strengths = await two.page.evaluate("strengths.slice(-100)")
        return len(strengths) == 100 and sum(strength > AUDIBLE for strength in strengths) >= 95

    await until(steady)
    (inbound,) = await two.stats("inbound-rtp", kind="audio")
    assert inbound["packetsLost"] < 5  # Retransmitted packets count as received.

    async def frames() -> int:
        return sum(
            item.get("framesDecoded", 0) for item in await two.stats("inbound-rtp", kind="video")
        )

    # After an outage audio and video continue, even from another address.
    for _ in range(2):
        relay.down.loss = 1.0
        await asyncio.sleep(0.4)
        relay.down.loss = 0.0
        before = await frames()

        async def shown(before: int = before) -> bool:
            return await frames() > before + 10

        await until(shown)
        await two.hears(440)
        relay.rebind()
    assert rig.told.gone == []
    assert one.peer.webrtc is not None
