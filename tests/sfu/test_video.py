"""Video between browsers without codecs: layers, numbers, repairs, keyframes, feedback."""

import asyncio
from itertools import pairwise

from hearth.core.voice.ports import MediaPermissions
from hearth.sfu import rtcp
from hearth.sfu.codecs import parse_vp8
from hearth.sfu.room import Peer
from hearth.sfu.video import HISTORY_TTL_S, VideoTrack
from tests.support.sfu.camera import Camera
from tests.support.sfu.listener import ALL_PERMISSIONS
from tests.support.sfu.peer import RTX, VP8, Stream, TestPeer
from tests.support.sfu.rig import SfuRig, until


def mark(payload: bytes) -> bytes:
    """Return the part of a payload after the VP8 header."""
    peek = parse_vp8(payload)
    return payload[15 if peek.keyframe else 8 if peek.begins else 5 :]


async def pair(
    rig: SfuRig, camera: tuple[str, ...] = ("q", "h", "f"), may: MediaPermissions = ALL_PERMISSIONS
) -> tuple[Peer, Camera, Peer, TestPeer]:
    """Add a participant with a camera and a viewer."""
    one, of_one = await rig.join(1, 11, may, camera=camera, microphone=False, audio_slots=0)
    two, of_two = await rig.join(1, 12, microphone=False, audio_slots=0, video_slots=1)
    return one, Camera(of_one, camera), two, of_two


def slot(browser: TestPeer) -> tuple[int, int]:
    """Return the SSRCs of the viewer's only video slot."""
    (mid,) = browser.mids["video"]
    media, repair = browser.slot_ssrcs[mid]
    return media, repair


def shown(browser: TestPeer) -> Stream:
    """Return the stream in that slot."""
    return browser.received.get(slot(browser)[0], Stream())


def last_layer(browser: TestPeer) -> bytes:
    """Return the layer of the newest packet."""
    payloads = shown(browser).payloads
    return mark(payloads[-1])[:1] if payloads else b""


def check_numbers(stream: Stream) -> None:
    """Check the numbers that a browser needs, across all changes of layer: they rise
    without gaps.
    """
    assert {(b - a) % 65536 for a, b in pairwise(stream.sequences)} == {1}
    assert all((b - a) % (1 << 32) < 90_000 * 5 for a, b in pairwise(stream.timestamps))
    peeks = [parse_vp8(payload) for payload in stream.payloads]
    assert {(b.picture - a.picture) % 32768 for a, b in pairwise(peeks)} <= {0, 1}
    assert {(b.level - a.level) % 256 for a, b in pairwise(peeks)} <= {0, 1}
    begun = [peek for peek in peeks if peek.begins]
    assert begun[0].keyframe
    layers = [mark(payload)[:1] for payload in stream.payloads]
    for before, payload, peek in zip(layers, stream.payloads[1:], peeks[1:], strict=False):
        # Each layer starts with a keyframe.
        assert mark(payload)[:1] == before or peek.keyframe


async def test_the_layer_follows_the_size_on_the_screen(rig: SfuRig):
    one, camera, two, of_two = await pair(rig)
    await camera.until(lambda: last_layer(of_two) == b"f")
    stream = next(stream for stream in one.streams if stream.kind == "video")
    assert stream.layers == ("q", "h", "f")
    for pixels, layer in ((320 * 180, b"q"), (640 * 360, b"h"), (1280 * 720, b"f")):
        two.set_subscriptions(100, {}, {stream.ssrc: pixels})
        await camera.until(lambda layer=layer: last_layer(of_two) == layer)
    for _ in range(3):
        camera.frame()
    await until(lambda: mark(shown(of_two).payloads[-1]) == mark(camera.sent["f"][-1][1]))
    check_numbers(shown(of_two))
    assert shown(of_two).payload_types == {VP8}
    assert of_two.bad == 0


async def test_sequence_numbers_for_new_viewers_start_low(rig: SfuRig):
    """With a high first number, losing the first packets would break SRTP's rollover counter."""
    _, camera, _, of_two = await pair(rig, ("q",))
    camera.browser.numbers[camera.browser.layer_ssrcs["q"]] = 65_500
    await camera.until(lambda: len(shown(of_two).sequences) > 100)
    assert shown(of_two).sequences[0] < 32_768
    check_numbers(shown(of_two))


async def test_without_simulcast_there_is_one_layer(rig: SfuRig):
    _, camera, _, of_two = await pair(rig, ("",))
    await camera.until(lambda: len(shown(of_two).payloads) > 10)
    check_numbers(shown(of_two))


async def test_a_frame_of_mixed_packet_sizes_arrives_unchanged(rig: SfuRig):
    _, camera, _, first = await pair(rig, ("",))
    _, second = await rig.join(1, 13, microphone=False, audio_slots=0, video_slots=1)
    await camera.until(lambda: last_layer(first) and last_layer(second))
    sizes = [20, *[1100] * 20, 1101, 1101, 1100, 1101, 7, 1370, 1370]
    payloads = [b"\0" + bytes([number]) * size for number, size in enumerate(sizes)]
    for payload in payloads:  # The packet that ends the frame is lost.
        camera.browser.show("", payload, 0, marker=False)
    for viewer in (first, second):
        await until(lambda viewer=viewer: shown(viewer).payloads[-len(sizes) :] == payloads)
        assert viewer.bad == 0


async def test_a_packet_that_arrives_twice_is_forwarded_once(rig: SfuRig):
    """The copy would have another send time, and reuse the original's SRTP nonce."""
    _, camera, _, of_two = await pair(rig, ("",))
    await camera.until(lambda: shown(of_two).payloads)
    camera.frame(lose="")
    sequence, payload, timestamp = camera.sent[""][-1]
    camera.frame()
    camera.browser.repair("", sequence, payload, timestamp, marker=True)
    camera.browser.show_again("", sequence, payload, timestamp, marker=True)
    camera.frame()
    await until(lambda: camera.sent[""][-1][1] in shown(of_two).payloads)
    assert (shown(of_two).payloads.count(payload), of_two.bad) == (1, 0)


async def test_a_lost_packet_is_sent_again_up_to_six_times(rig: SfuRig):
    one, camera, two, of_two = await pair(rig)
    await camera.until(lambda: last_layer(of_two) == b"f")
    # A change of layer shifts the sequence numbers. Older packets can still be requested.
    stream = next(stream for stream in one.streams if stream.kind == "video")
    two.set_subscriptions(100, {}, {stream.ssrc: 320 * 180})
    await camera.until(lambda: last_layer(of_two) == b"q")
    media, repair = slot(of_two)
    seen = shown(of_two)
    numbered = [*zip(seen.sequences, seen.payloads, strict=True)]
    before = [sequence for sequence, payload in numbered if mark(payload)[:1] == b"f"][-1]
    wanted = [before, *[item for item in seen.sequences[-3:] if item != before][-2:]]
    lost = {sequence: payload for sequence, payload in numbered if sequence in wanted}
    for _ in range(8):
        of_two.send_rtcp(rtcp.nack(1, media, wanted))
    of_two.send_rtcp(rtcp.nack(1, media, [(seen.sequences[0] - 5) & 0xFFFF]))
    await until(lambda: repair in of_two.received and of_two.received[repair].packets >= 18)
    await camera.until(lambda: len(shown(of_two).payloads) > len(seen.sequences) - 1)
    again = of_two.received[repair]
    assert again.packets == 18
    assert again.payload_types == {RTX}
    assert again.mids == set(of_two.mids["video"])
    for payload in again.payloads:
        assert lost[int.from_bytes(payload[:2], "big")] == payload[2:]
    assert of_two.bad == 0


async def test_packets_lost_by_the_camera_are_requested_and_put_in_order(rig: SfuRig):
    _, camera, _, of_two = await pair(rig)
    await camera.until(lambda: last_layer(of_two) == b"f")
    camera.frame(lose="f")
    sequence, payload, timestamp = camera.sent["f"][-1]
    browser, ssrc = camera.browser, camera.browser.layer_ssrcs["f"]

    def asked() -> bool:
        camera.frame()
        return any(
            isinstance(fact, rtcp.Nack) and fact.ssrc == ssrc and sequence in fact.sequences
            for fact in browser.facts
        )

    await until(asked)
    # Retransmissions of packets that had arrived are probes. The server drops them.
    probe = camera.sent["f"][-1]
    browser.repair("f", probe[0], probe[1], probe[2])
    browser.repair("f", sequence, payload, timestamp)
    browser.repair("f", sequence, payload, timestamp)
    await until(
        lambda: [mark(payload) for payload in shown(of_two).payloads].count(mark(payload)) == 1
    )
    await camera.until(lambda: mark(shown(of_two).payloads[-1]) > mark(probe[1]))
    seen = shown(of_two)
    marks = [mark(payload) for payload in seen.payloads]
    assert marks.count(mark(payload)) == marks.count(mark(probe[1])) == 1
    ordered = sorted(seen.sequences, key=lambda item: (item - seen.sequences[0]) % 65536)
    assert {(b - a) % 65536 for a, b in pairwise(ordered)} == {1}


async def test_packets_are_kept_for_about_a_second(rig: SfuRig):
    one, camera, _, of_two = await pair(rig, ("",))
    await camera.until(lambda: last_layer(of_two))
    track = next(item for item in one.tracks() if isinstance(item, VideoTrack))
    (layer,) = track.layers
    camera.frame()
    await until(lambda: sum(item is not None for item in layer.ring) >= 4)
    at = max(item.at for item in layer.ring if item is not None)
    await camera.until(lambda: all(item is None or item.at > at for item in layer.ring))
    assert max(item.at for item in layer.ring if item is not None) < at + 20 * HISTORY_TTL_S


async def test_keyframes_are_requested_at_most_twice_a_second(rig: SfuRig):
    _, camera, _, of_two = await pair(rig)
    await camera.until(lambda: last_layer(of_two) == b"f")
    media, _ = slot(of_two)
    browser = camera.browser
    ssrc = browser.layer_ssrcs["f"]
    wanted = rtcp.KeyframeRequest(ssrc)
    loop = asyncio.get_running_loop()
    browser.facts.clear()
    start = loop.time()
    while loop.time() - start < 1.2:
        of_two.send_rtcp(rtcp.pli(1, media))
        await asyncio.sleep(0.01)
    passed = loop.time() - start
    await until(lambda: wanted in browser.facts)
    assert browser.facts.count(wanted) <= 2 + passed / 0.5


async def test_the_camera_gets_reports_about_its_packets(rig: SfuRig):
    _, camera, _, of_two = await pair(rig)
    browser = camera.browser
    await camera.until(lambda: browser.feedback and last_layer(of_two))
    ssrcs = set(browser.layer_ssrcs.values())

    def reported() -> bool:
        received = {fact.ssrc for fact in browser.facts if isinstance(fact, rtcp.ReceiverReport)}
        return received == ssrcs

    await camera.until(reported)
    await camera.until(lambda: any(isinstance(fact, rtcp.SenderReport) for fact in of_two.facts))


async def test_video_without_permission_is_not_forwarded(rig: SfuRig):
    one, camera, _, of_two = await pair(rig, may=ALL_PERMISSIONS._replace(video_in=False))
    for _ in range(20):
        camera.frame()
    assert one.webrtc is not None
    await camera.until(lambda: len(one.webrtc.sources) == 3 if one.webrtc else False)
    assert not shown(of_two).payloads
    one.set_permissions(ALL_PERMISSIONS)
    await camera.until(lambda: last_layer(of_two))
    one.set_permissions(ALL_PERMISSIONS._replace(video_in=False))
    await until(lambda: rig.told.maps[-1][2] is None)
    count = len(shown(of_two).payloads)
    one.set_permissions(ALL_PERMISSIONS)
    await camera.until(lambda: len(shown(of_two).payloads) > count + 4)
    check_numbers(shown(of_two))


async def test_a_shared_screen_is_sent_only_on_request(rig: SfuRig):
    one, camera, two, of_two = await pair(rig)
    one.label_streams({camera.browser.sent_mids["video"]: "screen"})
    for _ in range(10):
        camera.frame()
    await camera.until(
        lambda: next(stream.active for stream in one.streams if stream.kind == "screen")
    )
    stream = next(stream for stream in one.streams if stream.kind == "screen")
    await until(lambda: (11, {stream.ssrc: 0}) in rig.told.demands)
    assert not shown(of_two).payloads
    two.set_subscriptions(100, {stream.ssrc: 100}, {})
    await camera.until(lambda: last_layer(of_two))
    assert (12, of_two.mids["video"][0], 11, stream.ssrc, "screen") in rig.told.maps
    assert (11, {stream.ssrc: 100}) in rig.told.demands
