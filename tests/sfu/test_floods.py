"""Protection against replays, floods and unfinished connections."""

import asyncio
import socket

from hearth.sfu.transport.dtls import HANDSHAKE_TIMEOUT_S
from hearth.sfu.transport.tcp import AUTH_TIMEOUT_S
from tests.support.sfu.call import Call, virtual
from tests.support.sfu.listener import ALL_PERMISSIONS
from tests.support.sfu.peer import TestPeer


@virtual
async def test_a_repeated_packet_is_forwarded_only_once(call: Call):
    peer, speaker, _ = await call.come(11, audio_slots=0)
    _, listener, _ = await call.come(12, microphone=False)
    speaker.sent = []
    for number in range(1500):
        speaker.say(b"%d" % number)
    sent, speaker.sent = speaker.sent, None
    assert peer.webrtc is not None
    for packet in sent:
        speaker.send_raw(packet)
        await asyncio.sleep(0.02)
    (stream,) = listener.received.values()
    heard = stream.packets
    # The first few packets arrived before the listener had a slot for them.
    assert heard >= len(sent) - 10
    # Repeat new and old packets in any order, from the speaker's address and from another one.
    stranger = call.browser()
    stranger.remote = speaker.remote
    for packet in (*sent[::-1], *sent):
        speaker.send_raw(packet)
        stranger.send_raw(packet)
        await asyncio.sleep(0)
    speaker.say(b"fresh")
    await call.until(lambda: b"fresh" in stream.payloads, 2)
    assert stream.packets == heard + 1
    assert len(set(stream.sequences)) == stream.packets
    assert stranger.packets == 0


@virtual
async def test_unfinished_handshakes_time_out_and_get_few_bytes(call: Call):
    half: list[TestPeer] = []
    for number in range(20):
        peer, browser = call.sfu.join(1, 100 + number, ALL_PERMISSIONS), call.browser(keep=False)
        browser.half = True
        browser.answered(await peer.offer(browser.offer()))
        half.append(browser)
    await call.until(lambda: all(item.handshake_octets for item in half), 5)
    await call.until(lambda: len(call.told.gone) == len(half), HANDSHAKE_TIMEOUT_S + 1)
    assert {why for _, why in call.told.gone} == {"handshake took too long"}
    # Only a verified address gets the certificate, and only a few times.
    assert max(item.handshake_octets for item in half) < 6000
    for peer in list(call.sfu.rooms[1].peers):
        peer.close()
    web = call.sfu.webrtc
    assert web is not None
    assert not web.ice.by_ufrag
    assert not web.ice.by_address


@virtual
async def test_packets_without_credentials_get_no_answer(call: Call):
    """Try the first bytes of every protocol."""
    peer, speaker, _ = await call.come(11, audio_slots=0)
    _, listener, _ = await call.come(12, microphone=False)
    web = call.sfu.webrtc
    assert web is not None
    known = dict(web.ice.by_address)
    loop = asyncio.get_running_loop()
    answers: list[bytes] = []
    speaker.sent = []
    speaker.check()
    (check, *_), speaker.sent = speaker.sent, None
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as stranger:
        # Use another address than the participants, because limits count per address.
        stranger.bind(("127.0.0.9", 0))
        stranger.setblocking(False)
        loop.add_reader(stranger.fileno(), lambda: answers.append(stranger.recv(2048)))
        try:
            for number in range(400):
                forged = bytearray(check)
                # The last bytes are a checksum that is not part of the signature.
                forged[20 + number % (len(check) - 28)] ^= 1
                for begins in (
                    bytes(forged),
                    b"\x16\xfe\xfd" + bytes(300),
                    b"\x80\x6f" + bytes(100),
                    bytes(1 + number),
                ):
                    stranger.sendto(begins, ("127.0.0.1", call.sfu.port))
                await asyncio.sleep(0)
            await asyncio.sleep(1)
            assert answers == []
            assert web.ice.by_address == known
        finally:
            loop.remove_reader(stranger.fileno())
    assert peer.webrtc is not None
    assert peer.webrtc.failed == ""

    def heard() -> bool:
        speaker.say(b"still here")
        return bool(listener.received)

    await call.until(heard, 2)


@virtual
async def test_tcp_connections_without_valid_packets_are_closed(call: Call):
    await call.sfu.load_webrtc()
    loop = asyncio.get_running_loop()

    def made() -> asyncio.Protocol:
        stream = call.sfu.accept_tcp(lambda: None)
        assert stream is not None
        return stream

    server = await loop.create_server(made, "127.0.0.1", 0)
    port = server.sockets[0].getsockname()[1]
    began = loop.time()
    quiet = [await asyncio.open_connection("127.0.0.1", port) for _ in range(30)]
    loud = await asyncio.open_connection("127.0.0.1", port)
    loud[1].write(b"\x00\x04abcd\xff\xff" + bytes(100))
    # An oversized frame ends its connection at once. Silence ends a connection later.
    assert await _ended(loud[0])
    assert loop.time() - began < AUTH_TIMEOUT_S
    for reader, _ in quiet:
        assert await _ended(reader)
    assert loop.time() - began < 2 * AUTH_TIMEOUT_S
    for _, writer in (loud, *quiet):
        writer.close()
    server.close()
    web = call.sfu.webrtc
    assert web is not None
    assert not web.streams


async def _ended(reader: asyncio.StreamReader) -> bool:
    try:
        return await reader.read(1) == b""
    except ConnectionError:
        return True
