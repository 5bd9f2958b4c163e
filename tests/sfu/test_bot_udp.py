"""UDP voice of bots: IP discovery, encryption, replays, nonces and invalid packets."""

import secrets
from collections.abc import Callable
from random import Random
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hearth.sfu.room import Peer
from hearth.sfu.transport.bot_ciphers import (
    FIRST_NONCE,
    LAST_NONCE,
    REPLAY_WINDOW,
    AeadCipher,
    ReplayWindow,
)
from hearth.sfu.transport.bot_udp import VERIFICATION_TTL_S, UdpBotTransport
from tests.support.sfu.bot_udp import BOT_ADDRESS, OTHER_ADDRESS, Wire
from tests.support.sfu.listener import ALL_PERMISSIONS
from tests.support.voice_bot import GCM, XCHACHA, XSALSA, PacketCipher, discovery, rtp

Mode = Any


class Listener:
    """Another participant who records received audio."""

    def __init__(self, wire: Wire) -> None:
        self.heard: list[bytes] = []
        wire.sfu.join(1, 99, ALL_PERMISSIONS).bot = self

    def send_audio(
        self, source: Peer, sequence: int, timestamp: int, marker: bool, payload: bytes
    ) -> None:
        self.heard.append(payload)

    def forget(self, source: Peer) -> None:
        pass

    def tick(self, now: float) -> None:
        pass

    def close(self) -> None:
        pass


@pytest.fixture
async def wire():
    created = Wire()
    yield created
    created.sfu.close()


async def test_ip_discovery_returns_the_address_of_a_bot(wire: Wire) -> None:
    peer = wire.sfu.join(1, 11, ALL_PERMISSIONS)
    wire.media.bots.expect(peer, BOT_ADDRESS[0])
    wire.come(discovery(peer.ssrc))
    ((answer, to),) = wire.sent
    assert to == BOT_ADDRESS
    assert answer[:8] == b"\x00\x02\x00\x46" + peer.ssrc.to_bytes(4)
    assert answer[8:72].rstrip(b"\0") == b"192.0.2.7"
    assert int.from_bytes(answer[72:]) == 4000
    # A lost answer is requested again. The server also repeats the answer once by itself.
    wire.come(discovery(peer.ssrc))
    assert len(wire.sent) == 2
    for later in (0.1, 0.3, 0.6):
        peer.tick(wire.sfu.now() + later)
    assert len(wire.sent) == 3


async def test_invalid_discovery_requests_get_no_answer(wire: Wire) -> None:
    peer = wire.sfu.join(1, 11, ALL_PERMISSIONS)
    wire.media.bots.expect(peer, BOT_ADDRESS[0])
    wire.come(discovery(peer.ssrc), OTHER_ADDRESS)
    wire.come(discovery(peer.ssrc ^ 2))
    wire.come(discovery(peer.ssrc)[:-1])
    assert wire.sent == []


@pytest.mark.parametrize("mode", [GCM, XCHACHA])
async def test_audio_is_encrypted_in_both_directions(wire: Wire, mode: str) -> None:
    peer, crypt = wire.bot(mode)
    listener = Listener(wire)
    wire.sent.clear()
    wire.come(crypt.seal(rtp(peer.ssrc, 5), b"opus", bytes(4)))
    assert listener.heard == [b"opus"]
    assert wire.sent == []
    other = wire.sfu.join(1, 12, ALL_PERMISSIONS)
    other.receive_bot_audio(7, 6720, False, b"back")
    other.receive_bot_audio(8, 7680, True, b"again")
    (first, to), (second, _) = wire.sent
    assert to == BOT_ADDRESS
    assert crypt.open(first) == b"back"
    assert crypt.open(second) == b"again"
    assert (first[:2], second[:2]) == (b"\x80\x78", b"\x80\xf8")
    assert first[8:12] == second[8:12] == other.ssrc.to_bytes(4)
    sequences, timestamps = zip(*((d[2:4], d[4:8]) for d in (first, second)), strict=True)
    assert int.from_bytes(sequences[1]) - int.from_bytes(sequences[0]) == 1
    assert int.from_bytes(timestamps[1]) - int.from_bytes(timestamps[0]) == 960
    # The server uses its half of the nonces in order.
    assert [int.from_bytes(data[-4:]) for data in (first, second)] == [FIRST_NONCE, FIRST_NONCE + 1]


@pytest.mark.parametrize("mode", [GCM, XCHACHA, XSALSA])
async def test_modified_and_foreign_packets_are_dropped(wire: Wire, mode: str) -> None:
    peer, crypt = wire.bot(mode)
    listener = Listener(wire)
    good = crypt.seal(rtp(peer.ssrc, 1), b"opus", b"\0\0\0\1")
    for at in range(len(good)):
        bad = bytearray(good)
        bad[at] ^= 1
        wire.come(bytes(bad))
    for size in range(len(good)):
        wire.come(good[:size])
    wire.come(crypt.seal(rtp(peer.ssrc ^ 2, 1), b"opus", b"\0\0\0\2"))
    wire.come(good, OTHER_ADDRESS)
    assert listener.heard == []
    wire.come(good)
    assert listener.heard == [b"opus"]
    assert wire.told.gone == []


async def test_the_header_is_the_nonce_of_the_older_mode(wire: Wire) -> None:
    peer, crypt = wire.bot(XSALSA)
    listener = Listener(wire)

    def packet(number: int, said: bytes, first: int = 0x80) -> bytes:
        stamp = (number - 2) * 960 % (1 << 32)  # It starts again at the third packet.
        head = rtp(peer.ssrc, number, first=first)
        return crypt.seal(head[:4] + stamp.to_bytes(4) + head[8:], said, b"")

    packets = [packet(number, b"%d" % number) for number in (0, 2, 1, 3)]
    for item in (*packets, *packets, packet(4, b"\xbe\xde\0\1abcd4", 0x90)):
        wire.come(item)
    assert listener.heard == [b"0", b"2", b"1", b"3", b"4"]
    wire.sent.clear()
    wire.sfu.join(1, 12, ALL_PERMISSIONS).receive_bot_audio(7, 6720, False, b"back")
    assert [crypt.open(data) for data, _ in wire.sent] == [b"back"]


@pytest.mark.parametrize("order", ["big", "little"])
async def test_repeated_packets_are_dropped(wire: Wire, order: Any) -> None:
    peer, crypt = wire.bot(GCM)
    listener = Listener(wire)
    frames = [crypt.seal(rtp(peer.ssrc, n), b"%d" % n, n.to_bytes(4, order)) for n in range(1, 600)]
    now = wire.sfu.now()
    for start in range(0, len(frames), 90):
        for item in frames[start : start + 90]:
            wire.come(item)
        now += 1
        wire.sfu.now = lambda: now  # type: ignore[method-assign]  # noqa: B023
        wire.media.bots._now = wire.sfu.now
        bot = peer.bot
        assert isinstance(bot, UdpBotTransport)
        bot._now = wire.sfu.now
        before = len(listener.heard)
        for item in frames[start : start + 9]:
            wire.come(item)
        assert len(listener.heard) == before
    assert [int(reported) for reported in listener.heard] == list(range(1, 600))


async def test_a_nonce_from_the_servers_half_ends_the_connection(wire: Wire) -> None:
    peer, crypt = wire.bot(GCM)
    other = wire.sfu.join(1, 12, ALL_PERMISSIONS)
    other.receive_bot_audio(1, 0, False, b"x")
    listener = Listener(wire)
    wire.come(crypt.seal(rtp(peer.ssrc, 1), b"opus", FIRST_NONCE.to_bytes(4)))
    assert wire.told.gone == [(11, "nonce")]
    wire.come(crypt.seal(rtp(peer.ssrc, 2), b"opus", b"\0\0\0\1"))
    wire.sent.clear()
    other.receive_bot_audio(2, 960, False, b"y")
    assert listener.heard[-1] == b"y"
    assert wire.sent == []
    assert wire.told.gone == [(11, "nonce")]


async def test_the_connection_ends_when_all_nonces_are_used(wire: Wire) -> None:
    peer, _ = wire.bot(GCM)
    bot = peer.bot
    assert isinstance(bot, UdpBotTransport)
    assert bot._cipher is not None
    bot._cipher._next = LAST_NONCE
    other = wire.sfu.join(1, 12, ALL_PERMISSIONS)
    wire.sent.clear()
    for n in range(3):
        other.receive_bot_audio(n, n * 960, False, b"x")
    assert [data[-4:] for data, _ in wire.sent] == [b"\xff" * 4]
    assert wire.told.gone == [(11, "nonce")]


async def test_pings_are_answered_and_keepalives_are_not(wire: Wire) -> None:
    wire.bot(GCM)
    wire.sent.clear()
    wire.come((5).to_bytes(8, "little"))
    assert wire.sent == []
    wire.come(b"\x13\x37\xca\xfe\0\0\0\7")
    assert wire.sent == [(b"\x13\x37\xf0\x0d\0\0\0\7", BOT_ADDRESS)]


async def test_a_bot_with_another_udp_address_must_send_a_valid_packet_first(wire: Wire) -> None:
    # The bot uses IPv6 for the gateway and IPv4 for media, so that the addresses cannot be
    # compared.
    peer, crypt = wire.bot(GCM, ip="2001:db8::1")
    other = wire.sfu.join(1, 12, ALL_PERMISSIONS)
    wire.sent.clear()
    other.receive_bot_audio(1, 0, False, b"x")
    assert wire.sent == []
    wire.come(crypt.seal(rtp(peer.ssrc, 1), b"opus", b"\0\0\0\1"))
    other.receive_bot_audio(2, 0, False, b"y")
    assert len(wire.sent) == 1
    bot = peer.bot
    assert isinstance(bot, UdpBotTransport)
    bot._verified_at -= VERIFICATION_TTL_S + 1
    other.receive_bot_audio(3, 0, False, b"z")
    assert len(wire.sent) == 1


async def test_a_bot_can_move_to_another_port(wire: Wire) -> None:
    peer, crypt = wire.bot(GCM)
    later = (BOT_ADDRESS[0], 4001)
    wire.come(discovery(peer.ssrc), later)
    wire.sent.clear()
    wire.sfu.join(1, 12, ALL_PERMISSIONS).receive_bot_audio(1, 0, False, b"x")
    assert [to for _, to in wire.sent] == [later]
    listener = Listener(wire)
    wire.come(crypt.seal(rtp(peer.ssrc, 1), b"opus", b"\0\0\0\1"))
    assert listener.heard == []
    peer.close()
    assert wire.sfu.udp.bots == {}


async def test_a_valid_packet_moves_a_silent_bot_to_another_port_of_its_host(wire: Wire) -> None:
    peer, crypt = wire.bot(GCM)
    bot, later = peer.bot, (BOT_ADDRESS[0], 4001)
    assert isinstance(bot, UdpBotTransport)
    first, second = (crypt.seal(rtp(peer.ssrc, n), b"opus", n.to_bytes(4)) for n in (1, 2))
    wire.come(first)
    wire.come(second, later)
    now = wire.sfu.now() + 2
    bot._now = lambda: now
    wire.come(first, later)
    wire.come(rtp(peer.ssrc, 2) + bytes(30), later)
    wire.come(second, ("192.0.2.9", 4001))
    assert [*wire.sfu.udp.bots] == [BOT_ADDRESS]
    wire.come(second, later)
    assert [*wire.sfu.udp.bots] == [later]


async def test_packets_of_a_microphone_are_limited(wire: Wire) -> None:
    peer, crypt = wire.bot(GCM)
    listener = Listener(wire)
    bot, now = peer.bot, wire.sfu.now()
    assert isinstance(bot, UdpBotTransport)
    bot._now = lambda: now
    for n in range(400):
        wire.come(crypt.seal(rtp(peer.ssrc, n), b"opus", n.to_bytes(4)))
    assert 100 <= len(listener.heard) <= 130


async def test_extensions_and_padding_are_removed(wire: Wire) -> None:
    peer, crypt = wire.bot(GCM)
    listener = Listener(wire)
    with_extension = rtp(peer.ssrc, 1, first=0x90, more=b"\xbe\xde\0\1")
    wire.come(crypt.seal(with_extension, b"\x10\x01\0\0opus", b"\0\0\0\1"))
    wire.come(crypt.seal(rtp(peer.ssrc, 2, first=0xA0), b"opus\0\0\3", b"\0\0\0\2"))
    wire.come(crypt.seal(rtp(peer.ssrc, 3, first=0x81, more=bytes(4)), b"opus", b"\0\0\0\3"))
    wire.come(crypt.seal(rtp(peer.ssrc, 4, first=0xA0), b"\x09", b"\0\0\0\4"))
    assert listener.heard == [b"opus"] * 3


@pytest.mark.parametrize(
    "many", [5_000, pytest.param(500_000, marks=[pytest.mark.soak, pytest.mark.timeout(600)])]
)
async def test_mutated_packets_cause_no_errors(
    wire: Wire, caplog: pytest.LogCaptureFixture, many: int
) -> None:
    peer, crypt = wire.bot(XCHACHA)
    random = Random(7)
    seeds = [
        discovery(peer.ssrc),
        crypt.seal(rtp(peer.ssrc, 1, first=0xBF, more=bytes(64)), b"opus", bytes(4)),
        b"\x13\x37\xca\xfe\0\0\0\7",
    ]
    for _ in range(many):
        data = bytearray(random.choice(seeds))
        for _ in range(random.randrange(1, 6)):
            data[random.randrange(len(data))] = random.randrange(256)
        wire.come(bytes(data[: random.randrange(1, len(data) + 1)]))
        wire.sent.clear()
    assert caplog.records == []
    assert len(wire.sfu.udp.bots) == 1


@given(st.lists(st.integers(0, 5000), max_size=200))
def test_a_replay_window_accepts_each_number_once(numbers: list[int]) -> None:
    window, taken = ReplayWindow(), set[int]()
    for number in numbers:
        fresh = window.is_fresh(number)
        assert not (fresh and number in taken)
        if not fresh and number not in taken:
            assert max(taken) - number >= REPLAY_WINDOW
        if fresh:
            window.mark(number)
            taken.add(number)


def test_a_cipher_detects_the_byte_order_of_nonces() -> None:
    created: list[Callable[[int], bytes]] = [
        lambda n: n.to_bytes(4, "little"),
        lambda n: n.to_bytes(4),
    ]
    for order, count in zip(("little", "big"), created, strict=True):
        key = secrets.token_bytes(32)
        cipher, crypt = AeadCipher(GCM, key), PacketCipher(GCM, key)
        for n in (1, 2, 300, 299, 70_000):
            data = crypt.seal(rtp(1, n & 0xFFFF), b"x", count(n))
            assert cipher.open(data) == b"x"
            assert cipher.open(data) is None
        assert cipher.order == order
