"""A shared screen on poor links and under the server's limits, on a virtual clock."""

import asyncio
import math
from functools import partial
from itertools import groupby

import pytest

from hearth.core.voice.media_messages import PING, Lane, MediaMessage
from hearth.core.voice.streams import StreamStatus, VideoReport
from hearth.sfu import rtcp
from hearth.sfu.bandwidth import BandwidthEstimator
from hearth.sfu.upload import MAX_BURST_S
from hearth.sfu.video import MAX_REPAIR_BURST
from tests.support.link.path import NetworkPath
from tests.support.link.udp import LossyRelay
from tests.support.sfu.call import Call, virtual
from tests.support.sfu.video import VideoReceiver, VideoSender
from tests.support.sfu.websocket import Caller

SMALL, FULL = 100e3, 1000e3


class Screen:
    """A screen of user 1. `run` makes it follow its status, as the web client does."""

    def __init__(self, call: Call) -> None:
        self.call = call

    async def start(self, viewers: int) -> list[tuple[VideoReceiver, LossyRelay]]:
        peer, browser, _ = await self.call.come(1, camera=("q", "f"), microphone=False)
        peer.label_streams({browser.sent_mids["video"]: "screen"})
        self.ssrc = peer.streams[1].ssrc
        self.sender = VideoSender(browser, {"q": SMALL, "f": FULL})
        self.sender.rates = {"f": FULL}
        self.call.closing.append(self.sender)
        watching = [await self.watch(2 + number) for number in range(viewers)]
        await asyncio.sleep(3)
        return watching

    async def watch(self, user_id: int) -> tuple[VideoReceiver, LossyRelay]:
        peer, viewer, relay = await self.call.watches(user_id)
        peer.set_subscriptions(0, {self.ssrc: 100}, {self.ssrc: 160 * 90})
        peer.set_video_report(VideoReport(shows_status=True))
        return viewer, relay

    def status(self, user_id: int) -> StreamStatus:
        return self.call.told.status[user_id][0]

    async def run(self, seconds: int, *, has_small_layer: bool = True) -> None:
        for _ in range(seconds * 5):
            status = self.status(1)
            self.sender.rates = {"f": min(FULL, status.max_bitrate or FULL)}
            if status.limited_viewers and has_small_layer:
                self.sender.rates["q"] = SMALL
            await asyncio.sleep(0.2)


@virtual
async def test_a_poor_link_never_lowers_the_picture_of_others(call: Call) -> None:
    screen = Screen(call)
    (good, _), (poor, link) = await screen.start(2)
    began, frames = call.sfu.now(), len(good.shown)
    link.down.rate = 400e3
    await screen.run(6, has_small_layer=False)
    assert (screen.status(3).limit, screen.status(3).paused) == ("viewer_link", True)
    assert (screen.status(1).max_bitrate, screen.status(1).limited_viewers) == (None, 1)
    await screen.run(3)
    assert (poor.layer, screen.status(3).limit) == ("q", "viewer_link")
    assert screen.status(2).limit is None
    link.down.rate = 0
    await screen.run(16)
    assert (poor.layer, screen.status(3).limit, screen.status(1).limited_viewers) == ("f", None, 0)
    assert {frame.layer for frame in good.shown[frames:]} == {"f"}
    assert good.longest_gap(began) < 0.05


@virtual
async def test_a_paused_viewer_resumes_but_a_hiccup_pauses_nobody(call: Call) -> None:
    screen = Screen(call)
    _, (viewer, link) = await screen.start(2)
    link.down.loss = 1
    await asyncio.sleep(0.7)
    link.down.loss = 0
    for second in range(8):
        if second > 3:  # A busy CPU lowers the browser's estimate without any loss.
            viewer.estimate = FULL / second
        await asyncio.sleep(1)
        assert screen.status(3).limit is None
    link.down.rate = 400e3
    await call.until(lambda: screen.status(3).paused, 6)
    link.down.rate = 0
    await call.until(lambda: not screen.status(3).paused and viewer.layer, 30)


def test_trials_back_off_even_if_they_fail_before_a_bitrate_is_measured() -> None:
    link = BandwidthEstimator()
    link.is_limited, link.can_pad = True, False
    trials: list[int] = []
    for now in range(400):
        link.next_bitrate = 8e6 if link.estimate < 8e6 else 0
        if trials and now == trials[-1] + 2:
            link.on_loss(1, 0.9, 100 * now)
        if link.update(now) > link.next_bitrate > 0:
            trials.append(now)
    assert trials == [0, 63, 306]


@pytest.mark.parametrize(("delayed_s", "recovers"), [(1, True), (2, True), (10, False)])
def test_only_a_lasting_delay_keeps_a_link_limited(delayed_s: int, recovers: bool) -> None:
    link = BandwidthEstimator()
    link.is_limited, link.estimate = True, 500e3
    link.on_rtt(0.04, 0)
    for now in range(1, 60 if recovers else 15):
        link.rate, link.next_bitrate = (500e3, 6e6) if link.ceiling < 6e6 else (5e6, 0)
        for _stream in ("audio", "video"):
            link.on_rtt(0.4 if now % 15 < delayed_s else 0.04, now)
        link.update(now)
    assert not link.is_limited if recovers else link.ceiling < 500e3


@virtual
async def test_a_slow_websocket_viewer_is_told_and_rarely_retried(call: Call) -> None:
    sender, good, slow = (Caller(call, user_id) for user_id in (1, 2, 3))
    screen = sender.peer.streams[1]
    sender.peer.label_streams({screen.mid: "screen"})
    for viewer in (good, slow):
        viewer.peer.set_subscriptions(0, {screen.ssrc: 100}, {})
        viewer.peer.set_video_report(VideoReport(shows_status=True))
    slow.bytes_per_s = 37_000
    paused: list[bool] = []
    for _ in range(90):
        await sender.stream(20)
        paused.append(call.told.status[3][0].paused)
    first_s, second_s = [len([*run]) for is_paused, run in groupby(paused) if is_paused][:2]
    assert first_s < 15 < 30 < second_s


@virtual
async def test_viewers_of_a_still_screen_leave_the_upload_to_others(call: Call) -> None:
    call.sfu.upload.bitrate = 2 * FULL
    screen, presenter = Screen(call), Caller(call, 9)
    slides = presenter.peer.streams[1]
    presenter.peer.label_streams({slides.mid: "screen"})
    for user_id in range(10, 15):
        Caller(call, user_id).peer.set_subscriptions(0, {slides.ssrc: 100}, {})
    await presenter.stream(1)
    await screen.start(1)
    assert (screen.status(1).max_bitrate or 0) > FULL


@virtual
async def test_the_sender_adapts_to_its_only_viewer(call: Call) -> None:
    screen = Screen(call)
    ((viewer, link),) = await screen.start(1)
    link.down.rate = 700e3
    await screen.run(6)
    assert screen.sender.rates["f"] < link.down.rate
    assert screen.status(1).limit == screen.status(2).limit == "viewer_link"
    await screen.run(9)  # It tries a higher bitrate meanwhile.
    assert viewer.longest_gap(call.sfu.now() - 10) < 0.2
    await screen.watch(3)
    await call.until(lambda: screen.status(1).max_bitrate is None, 0.1)


@virtual
async def test_one_viewer_causes_few_keyframes_and_retransmissions(call: Call) -> None:
    screen = Screen(call)
    _, (viewer, _) = await screen.start(2)
    browser, keyframes = viewer.browser, screen.sender.keyframes
    stream = browser.received[viewer.media]
    for _ in range(50):
        browser.send_rtcp(rtcp.pli(1, viewer.media))
        browser.send_rtcp(rtcp.nack(1, viewer.media, stream.sequences[-90:]))
        await asyncio.sleep(0.2)
    assert 3 <= screen.sender.keyframes - keyframes <= 5
    assert browser.received[viewer.repair].packets <= stream.packets / 2 + MAX_REPAIR_BURST


@virtual
async def test_a_still_screen_is_asked_for_its_running_layer(call: Call) -> None:
    screen = Screen(call)
    await screen.start(0)
    screen.sender.close()
    await asyncio.sleep(5)
    await screen.watch(2)
    browser = screen.sender.browser
    await call.until(lambda: rtcp.KeyframeRequest(browser.layer_ssrcs["f"]) in browser.facts, 0.1)


@virtual
async def test_the_upload_limit_lowers_the_bitrate_without_a_pause(call: Call) -> None:
    call.sfu.upload.bitrate = 1.5 * FULL
    screen = Screen(call)
    ((first, _),) = await screen.start(1)
    began = call.sfu.now()
    viewers = [first, (await screen.watch(3))[0], (await screen.watch(4))[0]]
    await screen.run(8)
    assert first.longest_gap(began) < 0.3
    assert {viewer.layer for viewer in viewers} == {"f"}
    assert {screen.status(user_id).limit for user_id in range(1, 5)} == {"server_upload"}
    assert [peer.is_capped for peer in call.sfu.peers(1)] == [False, True, True, True]


@virtual
async def test_a_full_uplink_is_found_and_not_held_against_the_viewers(call: Call) -> None:
    uplink = call.uplink = NetworkPath()
    screen = Screen(call)
    viewers = [viewer for viewer, _ in await screen.start(3)]
    call.uplink = None
    neighbor, _, _ = await call.watches(9)
    neighbor.set_subscriptions(0, {screen.ssrc: 100}, {})
    assert call.sfu.uplink.limit == math.inf
    uplink.rate, began = 2 * FULL, call.sfu.now()
    lowest_limit = math.inf
    for _ in range(8):
        await screen.run(1, has_small_layer=False)
        lowest_limit = min(lowest_limit, call.sfu.uplink.limit)
        assert "viewer_link" not in {screen.status(user_id).limit for user_id in range(1, 5)}
    assert {screen.status(user_id).limit for user_id in range(1, 5)} == {"server_upload"}
    assert 0.5 * uplink.rate < lowest_limit < 1.15 * uplink.rate, "the LAN doesn't count"
    assert uplink.lost == 0
    assert max(viewer.longest_gap(began + 6) for viewer in viewers) < 0.2
    for peer in call.sfu.peers(1)[1:4]:
        peer.set_subscriptions(0, {}, {})
    await screen.run(1)
    assert screen.status(1).max_bitrate is None, "the LAN isn't limited"


@virtual
async def test_websocket_callers_are_pinged_by_their_own_addresses(call: Call) -> None:
    def echo(caller: Caller, lane: Lane, data: bytes) -> None:
        if data[0] == PING:
            pong = MediaMessage(PING, serial=int.from_bytes(data[12:16]))
            asyncio.get_running_loop().call_later(0.04, caller.peer.receive_media, lane, pong)

    callers = [Caller(call, 1), Caller(call, 2)]
    for second_host, is_paced in (("203.0.113.1", False), ("203.0.113.2", True)):
        for caller, host in zip(callers, ("203.0.113.1", second_host), strict=True):
            caller.peer.select_websocket((), host)
            call.told.sockets[caller.peer] = partial(echo, caller)
        await asyncio.sleep(1)
        assert call.sfu.upload.is_limiting == is_paced


@virtual
async def test_viewers_that_fit_keep_a_sender_that_does_not_adapt(call: Call) -> None:
    call.sfu.upload.bitrate = 1.5 * FULL
    screen = Screen(call)
    fallback = Caller(call, 9)
    await screen.start(0)
    fallback.peer.set_subscriptions(0, {screen.ssrc: 100}, {})
    for user_id in (2, 3):
        await screen.watch(user_id)
    await asyncio.sleep(12)
    assert [screen.status(user_id).paused for user_id in (9, 2, 3)] == [False, True, True]
    assert screen.status(3).limit == "server_upload"
    fallback.video.clear()
    await asyncio.sleep(1)
    assert len(fallback.video) >= 29


@virtual
async def test_audio_passes_a_keyframe_that_fills_the_upload(call: Call) -> None:
    call.sfu.upload.bitrate = limit = 4e6
    sender, camera = Caller(call, 1), Caller(call, 9)
    viewers = [(await call.come(2 + number, video_slots=1))[1] for number in range(3)]
    camera.peer.set_subscriptions(0, {}, {})
    await sender.stream(60)
    await camera.stream(2)
    for viewer in viewers:
        viewer.received.clear()
    sender.wants_keyframe = True
    await sender.stream(4, keyframe_size=60_000)
    payloads = [p for each in viewers for stream in each.received.values() for p in stream.payloads]
    assert payloads.count(b"sound") == 4 * len(viewers)
    assert 0.15 * limit < 8 * sum(map(len, payloads)) < (0.2 + MAX_BURST_S) * limit
    sender.video.clear()
    await camera.stream(1)
    assert sender.video, "other video passes it too"
    assert call.sfu.upload.is_backlogged
