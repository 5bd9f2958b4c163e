"""Audio between browsers without codecs: forwarding, speakers, numbers and addresses."""

import asyncio

from hearth.core.voice.ports import MICROPHONE
from hearth.sfu.transport import webrtc
from tests.support.sfu.listener import ALL_PERMISSIONS
from tests.support.sfu.peer import OPUS, TestPeer
from tests.support.sfu.rig import SfuRig, until


def heard(browser: TestPeer, payload: bytes) -> list[int]:
    """Return the SSRCs of packets with this payload."""
    return [ssrc for ssrc, stream in browser.received.items() if payload in stream.payloads]


async def spoken(rig: SfuRig, who: TestPeer, to: TestPeer, payload: bytes) -> int:
    """Send audio until the other browser receives it. Return the SSRC of the received packets."""

    def said() -> bool:
        who.say(payload)
        return bool(heard(to, payload))

    await until(said)
    return heard(to, payload)[0]


async def test_two_participants_hear_each_other(rig: SfuRig):
    one, of_one = await rig.join(1, 11)
    two, of_two = await rig.join(1, 12)
    at_two = await spoken(rig, of_one, of_two, b"from one")
    at_one = await spoken(rig, of_two, of_one, b"from two")
    # Each slot keeps one SSRC, which the answer announces. Packets contain the slot's MID.
    mid = next(mid for mid, ssrcs in of_two.slot_ssrcs.items() if at_two in ssrcs)
    assert of_two.received[at_two].mids == {mid}
    assert of_two.received[at_two].payload_types == {OPUS}
    assert of_two.received[at_two].levels == {30}
    assert (12, mid, 11, one.ssrc, "audio") in rig.told.maps
    assert any(entry[0] == 11 and entry[2:4] == (12, two.ssrc) for entry in rig.told.maps)
    assert at_one not in of_two.received
    assert of_one.bad == of_two.bad == 0


async def test_participants_hear_neither_themselves_nor_other_rooms(rig: SfuRig):
    _, of_one = await rig.join(1, 11)
    _, of_two = await rig.join(1, 12)
    _, of_other = await rig.join(2, 13)
    await spoken(rig, of_one, of_two, b"hello")
    assert of_one.packets == of_other.packets == 0


async def test_sequence_numbers_have_no_gaps(rig: SfuRig):
    _, of_one = await rig.join(1, 11)
    _, of_two = await rig.join(1, 12)
    ssrc = await spoken(rig, of_one, of_two, b"hello")
    for number in range(100):
        of_one.say(b"%d" % number)
        await asyncio.sleep(0)
    await until(lambda: b"99" in of_two.received[ssrc].payloads)
    stream = of_two.received[ssrc]
    steps = {(b - a) % 65536 for a, b in zip(stream.sequences, stream.sequences[1:], strict=False)}
    assert steps == {1}
    assert {
        (b - a) % (1 << 32) for a, b in zip(stream.timestamps, stream.timestamps[1:], strict=False)
    } == {960}


async def test_sequence_numbers_for_new_listeners_start_low(rig: SfuRig):
    """With a high first number, losing the first packets would break SRTP's rollover counter."""
    _, of_one = await rig.join(1, 11)
    _, of_two = await rig.join(1, 12)
    of_one.numbers[of_one.ssrc] = 65_500
    ssrc = await spoken(rig, of_one, of_two, b"hello")
    assert of_two.received[ssrc].sequences[0] < 32_768


async def test_permission_changes_apply_from_the_next_packet(rig: SfuRig):
    one, of_one = await rig.join(1, 11)
    two, of_two = await rig.join(1, 12)
    ssrc = await spoken(rig, of_one, of_two, b"a")
    assert one.webrtc is not None
    reception = one.webrtc.sources[of_one.ssrc].reception

    def arrived() -> bool:
        """Return whether the server has received the last packet."""
        return reception.highest + 1 & 0xFFFF == of_one.numbers[of_one.ssrc]

    one.set_permissions(ALL_PERMISSIONS._replace(audio_in=False))
    of_one.say(b"muted")
    await until(arrived)
    one.set_permissions(ALL_PERMISSIONS)
    await spoken(rig, of_one, of_two, b"b")
    two.set_permissions(ALL_PERMISSIONS._replace(audio_out=False))
    of_one.say(b"to the deaf")
    await until(arrived)
    two.set_permissions(ALL_PERMISSIONS)
    await spoken(rig, of_one, of_two, b"c")
    assert not {b"muted", b"to the deaf"} & {*of_two.received[ssrc].payloads}
    assert of_two.bad == 0


async def test_sequence_numbers_continue_when_a_slot_gets_a_new_speaker(rig: SfuRig):
    one, of_one = await rig.join(1, 11)
    _, of_two = await rig.join(1, 12, audio_slots=1)
    _, of_three = await rig.join(1, 13)
    of_one.numbers[of_one.ssrc] = 60_000
    of_three.numbers[of_three.ssrc] = 20_000
    ssrc = await spoken(rig, of_one, of_two, b"one")
    of_one.close()
    one.close()
    assert await spoken(rig, of_three, of_two, b"three") == ssrc
    stream = of_two.received[ssrc]
    assert of_two.bad == 0
    steps = [(b - a) % 65536 for a, b in zip(stream.sequences, stream.sequences[1:], strict=False)]
    assert all(0 < step < 32768 for step in steps)
    times = [
        (b - a) % (1 << 32) for a, b in zip(stream.timestamps, stream.timestamps[1:], strict=False)
    ]
    assert all(step < 48_000 * 20 or step > (1 << 32) - 48_000 for step in times)


async def test_speaking_and_silence_are_each_reported_once(rig: SfuRig):
    _, of_one = await rig.join(1, 11)

    def loud() -> bool:
        of_one.say(b"loud", level=20)
        return (11, MICROPHONE) in rig.told.spoken

    await until(loud)

    def silent() -> bool:
        of_one.say(b"hush", level=110)
        return (11, 0) in rig.told.spoken

    await until(silent)
    assert rig.told.spoken == [(11, MICROPHONE), (11, 0)]


async def test_only_the_loudest_speakers_are_forwarded(rig: SfuRig):
    rig.sfu.loudest = 2
    _, listener = await rig.join(1, 10, audio_slots=4, microphone=False)
    speakers = [(await rig.join(1, 11 + item, audio_slots=0))[1] for item in range(4)]
    room = rig.sfu.rooms[1]

    def audible() -> set[int]:
        for number, item in enumerate(speakers):
            item.say(b"%d" % number, level=20 if number >= 2 else 45)
        return {peer.user_id for peer in room.peers if peer.microphone.audible}

    await until(lambda: audible() == {10, 13, 14})
    await until(lambda: audible() and heard(listener, b"2") and heard(listener, b"3"))
    # Listeners duck the others for a priority speaker, who must therefore be among them.
    room.peers[1].set_permissions(ALL_PERMISSIONS._replace(priority=True))
    await until(lambda: 11 in audible())


async def test_a_wrong_certificate_fingerprint_ends_the_connection(rig: SfuRig):
    peer, browser = rig.sfu.join(1, 11, ALL_PERMISSIONS), rig.browser()
    offer = browser.offer()
    fingerprint = browser.identity.fingerprint
    wrong = fingerprint.translate(str.maketrans("0123456789ABCDEF", "123456789ABCDEF0"))
    browser.answered(await peer.offer(offer.replace(fingerprint, wrong)))
    await until(lambda: rig.told.gone == [(11, "fingerprint does not match")])
    assert peer.webrtc is not None
    assert peer.webrtc.rx is None


async def test_an_offer_with_a_new_certificate_replaces_the_connection(rig: SfuRig):
    peer, _ = await rig.join(1, 11)
    _, other = await rig.join(1, 12)
    successor = rig.browser()
    successor.answered(await peer.offer(successor.offer()))
    await until(successor.connected.is_set)
    await spoken(rig, successor, other, b"I'm back")
    await spoken(rig, other, successor, b"welcome")
    assert rig.told.gone == []


async def test_packets_from_unverified_addresses_are_ignored(rig: SfuRig):
    peer, of_one = await rig.join(1, 11)
    stranger = rig.browser()
    stranger.remote = of_one.remote
    web = rig.sfu.webrtc
    assert web is not None
    known = set(web.ice.by_address)
    assert peer.webrtc is not None
    sealed = of_one.seal(of_one.packet(OPUS, of_one.ssrc, 1, 1, b"stolen"))
    stranger.send_raw(sealed)
    stranger.send_raw(b"\x16\xfe\xfd" + bytes(60))
    stranger.remote_ufrag, stranger.remote_password = of_one.remote_ufrag, "wrong"
    stranger.check()
    _, of_two = await rig.join(1, 12)
    await spoken(rig, of_one, of_two, b"still here")
    assert set(web.ice.by_address) - known == {of_two.address}
    assert stranger.packets == 0


async def test_a_connectivity_check_moves_a_connection_to_a_new_address(rig: SfuRig):
    peer, of_one = await rig.join(1, 11)
    _, of_two = await rig.join(1, 12)
    await spoken(rig, of_two, of_one, b"before")
    assert peer.webrtc is not None
    # The browser keeps its keys and credentials, but has a new address.
    of_one.move()
    await until(lambda: peer.webrtc and peer.webrtc.address == of_one.address)
    await spoken(rig, of_two, of_one, b"behind")
    await spoken(rig, of_one, of_two, b"and back")


async def test_a_listener_decrypts_slots_of_several_srtp_sessions(rig: SfuRig, monkeypatch):
    monkeypatch.setattr(webrtc, "AUDIO_SLOTS_PER_SESSION", 2)
    _, listener = await rig.join(1, 10, audio_slots=3)
    speakers = [(await rig.join(1, user_id))[1] for user_id in (11, 12, 13)]
    ssrcs = {await spoken(rig, who, listener, b"from %d" % who.ssrc) for who in speakers}
    assert (len(ssrcs), listener.bad) == (3, 0)
