"""Media flows whatever the timing and the order of the handshake's steps. The clock is virtual."""

import asyncio
from itertools import permutations

import pytest

from hearth.sfu import rtcp
from hearth.sfu.room import Peer
from hearth.sfu.routing import RoutingInput
from hearth.sfu.transport.dtls import HANDSHAKE_TIMEOUT_S
from hearth.sfu.transport.webrtc import MAX_UNBOUND, WebRtcTransport
from tests.support.link.udp import LossyRelay
from tests.support.sfu.bot_udp import BOT_ADDRESS, Wire
from tests.support.sfu.call import Call, virtual
from tests.support.sfu.camera import Camera
from tests.support.sfu.listener import ALL_PERMISSIONS
from tests.support.sfu.peer import VP8, TestPeer
from tests.support.sfu.rig import SfuRig
from tests.support.sfu.video import VideoReceiver
from tests.support.voice_bot import GCM, PacketCipher, discovery


async def heard(call: Call, speaker: TestPeer, listener: TestPeer, word: bytes) -> None:
    """Speak until the listener receives it."""

    def arrived() -> bool:
        speaker.say(word)
        return any(word in stream.payloads for stream in listener.received.values())

    await call.until(arrived, 3)


async def test_every_input_of_a_receiver_list_invalidates_it(rig: SfuRig) -> None:
    # These never change, or change in place, or only together with `Room.changed`.
    exempt = {"peer", "room", "destination", "_audio_tx"}
    peer, _ = await rig.join(1, 11)
    readers = [Peer.bots, WebRtcTransport.target]
    readers += [item.fget for item in vars(WebRtcTransport).values() if isinstance(item, property)]
    readers.remove(WebRtcTransport.remote_host.fget)  # Only the uplink's pings use it.
    codes = [reader.__code__ for reader in readers]
    codes += [const for code in codes for const in code.co_consts if hasattr(const, "co_names")]
    names = {name for code in codes for name in code.co_names} - exempt
    inputs = [(owner, name) for owner in (peer, peer.webrtc) for name in names & vars(owner).keys()]
    assert {"bot", "permissions", "address"} <= {name for _, name in inputs}
    for owner, name in inputs:
        assert isinstance(vars(type(owner)).get(name), RoutingInput), name
        value, peer.microphone.changed = getattr(owner, name), False
        setattr(owner, name, object())
        assert peer.microphone.changed, name
        setattr(owner, name, value)


async def test_a_bot_hears_a_speaker_after_any_order_of_steps() -> None:
    for order in permutations(("discover", "discover again", "select", "undeafen", "other joins")):
        wire = Wire()
        speaker = wire.sfu.join(1, 12, ALL_PERMISSIONS)
        bot = wire.sfu.join(1, 11, ALL_PERMISSIONS._replace(audio_out=False))
        wire.media.bots.expect(bot, BOT_ADDRESS[0])
        key = b""
        for sequence, step in enumerate(order):
            speaker.receive_bot_audio(sequence, 0, False, b"early")
            if step == "select":
                key = wire.media.bots.select(bot, GCM)
            elif step == "undeafen":
                bot.set_permissions(ALL_PERMISSIONS)
            elif step == "other joins":
                wire.sfu.join(1, 13, ALL_PERMISSIONS)
            else:
                wire.come(discovery(bot.ssrc))
        wire.sent.clear()
        speaker.receive_bot_audio(9, 0, False, b"now")
        assert [PacketCipher(GCM, key).open(data) for data, _ in wire.sent] == [b"now"], order
        wire.sfu.close()


@pytest.mark.parametrize(
    ("signaling_s", "delay_s", "jitter_s"),
    [(0.05, 0.025, 0), (0.4, 0.3, 0), (0.2, 0.1, 0.03), (HANDSHAKE_TIMEOUT_S + 1, 0.05, 0)],
)
def test_a_distant_browser_joins_a_call(signaling_s: float, delay_s: float, jitter_s: float):
    @virtual
    async def scenario(call: Call) -> None:
        _, speaker, _ = await call.come(1)
        await call.films(2, {"q": 50e3})
        relay = LossyRelay(("127.0.0.1", call.sfu.port), 3)
        call.closing.append(relay)
        relay.up.delay_s = relay.down.delay_s = delay_s
        relay.up.rate = relay.down.rate = 10e6
        peer, browser = call.sfu.join(1, 3, ALL_PERMISSIONS), call.browser(video_slots=1)
        speaker.say(b"before the offer")
        await asyncio.sleep(delay_s)
        answer = await peer.offer(browser.offer())
        speaker.say(b"before the answer")
        await asyncio.sleep(signaling_s)
        browser.answered(relay.lead(answer))
        watch = VideoReceiver(browser)
        call.closing.append(watch)
        await call.until(lambda: speaker.say(b"early") or browser.connected.is_set(), 5)
        # OpenSSL retransmits by the real clock, so reordering starts after DTLS.
        relay.up.jitter_s = relay.down.jitter_s = jitter_s
        await heard(call, speaker, browser, b"there")
        await heard(call, browser, speaker, b"back")
        await call.until(lambda: watch.layer, 5)
        assert (watch.asked_keyframes, call.told.gone) == (0, [])

    scenario()


async def test_handshakes_survive_reordered_datagrams(rig: SfuRig) -> None:
    call = Call(rig.sfu, rig.told)
    _, speaker = await rig.join(1, 1)

    async def join(seed: int) -> None:
        relay = LossyRelay(("127.0.0.1", rig.sfu.port), seed)
        call.closing.append(relay)
        relay.up.jitter_s = relay.down.jitter_s = 0.05
        browser = rig.browser()
        browser.answered(
            relay.lead(await rig.sfu.join(1, seed, ALL_PERMISSIONS).offer(browser.offer()))
        )
        await call.until(browser.connected.is_set, 30)
        await heard(call, speaker, browser, b"hello")

    try:
        await asyncio.gather(*map(join, range(2, 8)))
    finally:
        call.close()


@virtual
async def test_media_continues_while_answers_to_ice_restarts_are_late(call: Call):
    (peer, speaker, _), (_, listener, _) = await call.come(1), await call.come(2)
    for ufrag in ("second", "third"):
        await peer.offer(speaker.offer().replace(speaker.ufrag, ufrag))
        await heard(call, speaker, listener, ufrag.encode())


@virtual
async def test_late_packets_of_ended_streams_do_not_block_a_new_one(call: Call):
    (_, speaker, _), (_, listener, _) = await call.come(1), await call.come(2)
    for ssrc in range(1, MAX_UNBOUND + 1):
        speaker.send_raw(speaker.seal(speaker.packet(VP8, ssrc, 1, 1, b"late")))
    await heard(call, speaker, listener, b"new")


@virtual
async def test_a_bot_is_heard_after_its_numbers_wrapped_while_it_was_muted(call: Call):
    bot, (_, listener, _) = call.sfu.join(1, 1, ALL_PERMISSIONS), await call.come(2)
    bot.receive_bot_audio(1, 0, False, b"before")
    bot.set_permissions(ALL_PERMISSIONS._replace(audio_in=False))
    await asyncio.sleep(2)
    bot.set_permissions(ALL_PERMISSIONS)
    bot.receive_bot_audio(40_000, 0, False, b"after")
    await call.until(lambda: any(b"after" in s.payloads for s in listener.received.values()), 1)


@virtual
async def test_late_and_lost_video_packets_arrive_throughout_a_long_call(call: Call):
    _, sender, _ = await call.come(1, camera=("q",))
    _, viewer, _ = await call.come(2, video_slots=1)
    camera, ssrc = Camera(sender, ("q",)), sender.layer_ssrcs["q"]
    media, repair = viewer.slot_ssrcs[viewer.mids["video"][0]]
    await call.until(lambda: camera.frame() or media in viewer.received, 3)
    for lap in range(1, 10):
        sender.numbers[ssrc] = (sender.numbers[ssrc] + 8000) % 65536
        late = sender.next(ssrc)
        camera.frame()
        payload = b"\x80\x00late %d" % lap
        sender.show_again("q", late, payload, 0, marker=False)
        await asyncio.sleep(0.3)
        assert viewer.received[media].payloads[-1] == payload
        viewer.send_rtcp(rtcp.nack(1, media, viewer.received[media].sequences[-1:]))
        await asyncio.sleep(0.3)
        assert payload in [payload[2:] for payload in viewer.received[repair].payloads]
