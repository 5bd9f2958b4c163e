"""Calls on bad networks, on a virtual clock: video and audio, second by second."""

import asyncio

import pytest

from hearth.sfu import rtcp
from hearth.sfu.bandwidth import BandwidthEstimator
from tests.support.sfu.call import Call, virtual
from tests.support.sfu.peer import TestPeer
from tests.support.sfu.video import RATES

SETTLED_S = 12.0
"""Longer than one attempt at a higher bitrate and the pause after it, in seconds."""


@virtual
async def test_low_bandwidth_reduces_quality_without_freezing(call: Call):
    await call.films(11)
    peer, watch, relay = await call.watches(12)
    await call.until(lambda: watch.layer == "f", 5)
    relay.down.rate = 700e3
    await call.until(lambda: watch.layer in ("h", "q"), 4)
    limited_at = call.sfu.now()
    await asyncio.sleep(2 * SETTLED_S)
    # The server tried a higher bitrate meanwhile, without visible effects.
    assert watch.probes > 0
    assert watch.layer in ("h", "q")
    assert watch.longest_gap(limited_at + 1) < 1.5
    relay.down.rate = 0.0
    await call.until(lambda: watch.layer == "f", 30)
    assert peer.bandwidth.estimate > sum(RATES.values()) / 2


@virtual
async def test_video_returns_within_two_seconds_after_an_outage(call: Call):
    await call.films(11)
    _, watch, relay = await call.watches(12)
    await call.until(lambda: watch.layer == "f", 5)
    for missing_s in (0.2, 0.9, 1.6):
        relay.down.loss = 1.0
        await asyncio.sleep(missing_s)
        relay.down.loss = 0.0
        over_at = call.sfu.now()
        await call.until(lambda over_at=over_at: watch.shown[-1].at > over_at, 2)
        await asyncio.sleep(SETTLED_S)
        assert watch.longest_gap(over_at + 2) < 0.5
    # The server requests a keyframe as soon as it knows that packets cannot be recovered.
    assert watch.asked_keyframes == 0


@virtual
async def test_ten_percent_loss_both_ways_is_hardly_visible(call: Call):
    up = await call.films(11, {"": 400e3})
    _, watch, relay = await call.watches(12)
    await call.until(lambda: watch.shown, 5)
    for item in (up, relay):
        item.up.loss = item.down.loss = 0.1
        item.up.delay_s = item.down.delay_s = 0.02
        item.up.jitter_s = item.down.jitter_s = 0.03
    began, before = call.sfu.now(), len(watch.shown)
    await asyncio.sleep(20)
    frames = len(watch.shown) - before
    assert frames > 0.95 * 30 * 20
    assert watch.longest_gap(began) < 1.0


@pytest.mark.parametrize(("queue_s", "is_lowered"), [(0.0, False), (0.03, True)])
def test_fifteen_percent_loss_lowers_the_estimate_only_with_a_queue(
    queue_s: float, is_lowered: bool
):
    link = BandwidthEstimator()
    link.rate = 2e6
    link.on_rtt(0.04, 0)
    for now in range(1, 10):
        link.on_rtt(0.04 + queue_s, now)
        link.on_loss(1, 0.15, 200 * now)
        link.update(now)
    assert (link.estimate < link.rate) == is_lowered


@virtual
async def test_five_percent_random_loss_keeps_the_video_quality(call: Call):
    """The same loss does not stop the quality from rising again when there is bandwidth."""
    await call.films(11)
    _, watch, relay = await call.watches(12)
    await call.until(lambda: watch.layer == "f", 5)
    relay.up.loss = relay.down.loss = 0.05
    lost_at = call.sfu.now()
    for _ in range(60):
        await asyncio.sleep(1)
        assert watch.layer == "f"
    assert watch.longest_gap(lost_at) < 1.0
    relay.down.rate = 700e3
    await call.until(lambda: watch.layer in ("h", "q"), 6)
    await asyncio.sleep(SETTLED_S)
    relay.down.rate = 0.0
    await call.until(lambda: watch.layer == "f", 40)


@virtual
async def test_speakers_get_reports_of_packet_loss_at_listeners(call: Call):
    """Then Opus adds redundancy. The speaker's own connection is not blamed for the loss."""
    _, speaker, _ = await call.come(11, audio_slots=0)
    _, listener, relay = await call.come(12, microphone=False)
    loop = asyncio.get_running_loop()

    async def talk(seconds: float) -> None:
        until = loop.time() + seconds
        while loop.time() < until:
            speaker.say(b"opus")
            await asyncio.sleep(0.02)

    await talk(2)
    (ssrc,) = listener.received
    received = [fact for fact in speaker.facts if isinstance(fact, rtcp.ReceiverReport)]
    assert received
    assert {fact.fraction for fact in received} == {0.0}
    relay.down.loss = 0.2
    listener.send_rtcp(
        rtcp.receiver_report(1, [rtcp.ReportBlock(ssrc, int(0.2 * 256), 40, 9000, 0, 0, 0)])
    )
    speaker.facts.clear()
    before = listener.received[ssrc].packets
    await talk(3)
    # A lost packet stays a gap in the numbers. Opus fills it from the next packet.
    stream = listener.received[ssrc]
    numbers = stream.sequences[before:]
    assert len(numbers) < (numbers[-1] - numbers[0]) % 65536
    received = [fact for fact in speaker.facts if isinstance(fact, rtcp.ReceiverReport)]
    assert abs(max(fact.fraction for fact in received) - 0.2) < 0.01
    await talk(14)
    received = [fact for fact in speaker.facts if isinstance(fact, rtcp.ReceiverReport)]
    assert received[-1].fraction == 0.0


@virtual
async def test_media_continues_at_a_new_address_after_one_check(call: Call):
    await call.films(11, {"": 400e3})
    _, watch, relay = await call.watches(12)
    await call.until(lambda: watch.shown, 5)
    for _ in range(3):
        relay.rebind()
        moved_at = call.sfu.now()
        # Browsers send checks every two seconds. The server answers nothing else at a new address.
        await call.until(lambda moved_at=moved_at: watch.shown[-1].at > moved_at + 0.5, 4)
    assert call.told.gone == []


@virtual
async def test_the_configured_bitrate_is_never_exceeded(call: Call):
    call.sfu.viewer_bits = 900e3
    await call.films(11)
    viewers = [await call.watches(12 + number) for number in range(3)]
    for peer, watch, _ in viewers:
        await call.until(lambda watch=watch: watch.layer == "h", 8)
        assert peer.bandwidth.next_bitrate == 0.0
    await asyncio.sleep(SETTLED_S)
    assert {watch.layer for _, watch, _ in viewers} == {"h"}
    # The upload limit holds for all viewers together and is shared among them.
    call.sfu.viewer_bits = float("inf")
    call.sfu.upload.bitrate = 2 * RATES["h"] * 1.3
    await asyncio.sleep(SETTLED_S)
    assert sum(peer.bandwidth.rate for peer, _, _ in viewers) < call.sfu.upload.bitrate
    call.sfu.upload.bitrate = float("inf")
    for _, watch, _ in viewers:
        await call.until(lambda watch=watch: watch.layer == "f", 30)


@virtual
async def test_a_hundred_participants_hear_the_loudest_and_see_chosen_cameras(call: Call):
    loop = asyncio.get_running_loop()
    speakers = [(await call.come(11 + item, audio_slots=0))[1] for item in range(12)]
    await call.films(30, {"": 60e3})
    listeners: list[TestPeer] = []
    for number in range(87):
        peer, browser, relay = await call.come(
            100 + number, microphone=False, audio_slots=8, video_slots=1, keep=False
        )
        if number % 3 == 0:
            relay.down.loss, relay.down.jitter_s = 0.05, 0.03
        if number % 2 == 0:
            peer.set_subscriptions(0, {}, {})
        listeners.append(browser)
    room = call.sfu.rooms[1]
    assert len(room.peers) == 100

    async def talk(seconds: float, loud: range) -> None:
        until = loop.time() + seconds
        while loop.time() < until:
            for number, speaker in enumerate(speakers):
                speaker.say(b"opus", level=20 if number in loud else 60)
            await asyncio.sleep(0.02)

    def audible() -> set[int]:
        return {peer.user_id for peer in room.peers if peer.microphone.audible} & set(range(11, 23))

    async def heard(loud: range) -> None:
        await talk(0.6, loud)
        assert audible() == {11 + item for item in loud}
        for listener in listeners:
            for stream in listener.received.values():
                stream.packets = 0
        await talk(0.2, loud)
        for listener in listeners:
            sound = {ssrc for mid in listener.mids["audio"] for ssrc in listener.slot_ssrcs[mid]}
            counts = [s.packets for ssrc, s in listener.received.items() if ssrc in sound]
            assert len([count for count in counts if count >= 5]) == len(loud)
            assert sum(counts) <= len(loud) * 12

    await heard(range(8))
    # Other users are louder now. Each slot keeps its SSRC.
    await heard(range(4, 12))
    # A packet is dropped if newer packets of the slot's next speaker overtook it.
    assert all(item.bad <= (number % 3 == 0) * 4 for number, item in enumerate(listeners))
    for number, item in enumerate(listeners):
        picture = item.slot_ssrcs[item.mids["video"][0]][0]
        assert (picture in item.received) == (number % 2 == 1)
