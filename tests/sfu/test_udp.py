"""The media socket: its share of a busy event loop, full buffers, and source addresses."""

import asyncio
import socket
from collections import Counter
from contextlib import closing
from types import SimpleNamespace

import pytest

from hearth.core.voice.ports import Advertisement, MediaEndpoint
from hearth.sfu import fanout
from hearth.sfu.media import InProcessMedia
from hearth.sfu.sfu import Sfu
from hearth.sfu.transport import send_queue, source_address, udp
from hearth.sfu.transport.send_queue import MAX_WAIT_S, MAX_WAITING_DATAGRAMS, SendQueue
from tests.support.requirements import unsupported
from tests.support.sfu.camera import Camera
from tests.support.sfu.listener import ALL_PERMISSIONS, RecordingListener
from tests.support.sfu.peer import TestPeer
from tests.support.sfu.rig import SfuRig, until
from tests.support.voice_bot import discovery

FIRST, SECOND = "127.0.0.1", "127.0.0.2"


@pytest.mark.parametrize(("other_work_s", "count"), [(0, 1), (0.02, 7), (9, 34)])
async def test_a_backlog_gets_as_much_time_as_other_work_took(monkeypatch, other_work_s, count):
    clock = SimpleNamespace(now=1.0, monotonic=lambda: clock.now)
    monkeypatch.setattr(udp, "time", clock)
    handled, turns = [], []

    def other_work():
        clock.now += other_work_s
        turns.append(len(handled))
        handled.clear()

    def handle(data, address):
        clock.now += 0.003
        if not handled:
            asyncio.get_running_loop().call_soon(other_work)
        handled.append(data)

    with closing(udp.UdpSocket()) as media:
        media.browsers = handle
        media.open(udp.bind_udp("127.0.0.1", 0))
        for _ in range(50):
            media.send(b"media", ("127.0.0.1", media.port))
        while len(turns) < 2:  # noqa: ASYNC110
            await asyncio.sleep(0)
    assert turns[:2] == [1, count]


def drain(queue: SendQueue, room: int, now: float) -> list[tuple[bytes, udp.SocketAddress]]:
    sent = []

    def write(data, address):
        if len(sent) == room:
            return False
        sent.append((data, address))
        return True

    queue.drain(write, now)
    return sent


def test_viewers_share_the_losses_of_a_link_that_stays_full():
    queue, received = SendQueue(), Counter()
    for packet in range(1000):
        for viewer in range(10):
            queue.add(b"video", (viewer,), packet / 100)
        received.update(address for _, address in drain(queue, 4, packet / 100))
    assert [*received.values()] == [400] * 10
    assert drain(queue, 4, 10 + MAX_WAIT_S) == []
    assert queue.drops == 6000
    assert not queue.waiting


def test_a_full_queue_drops_only_its_own_receivers_oldest_datagram():
    queue = SendQueue()
    queue.add(b"other", ("b",), 0)
    for number in range(MAX_WAITING_DATAGRAMS + 1):
        queue.add(b"%d" % number, ("a",), 0)
    assert drain(queue, 3, 0) == [(b"other", ("b",)), (b"1", ("a",)), (b"2", ("a",))]
    assert queue.drops == 1


class SendBuffer:
    """Limits what a media socket accepts. A real buffer never fills on loopback."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.room = 10**6
        sendmmsg, sendmsg = fanout._sendmmsg, socket.socket.sendmsg

        def send_batch(descriptor, messages, count, flags):
            count = min(count, self.room)
            self.room -= count
            return sendmmsg(descriptor, messages, count, flags) if count else -1

        def send_one(sock, *arguments):
            if not self.room:
                raise BlockingIOError
            self.room -= 1
            return sendmsg(sock, *arguments)

        monkeypatch.setattr(fanout, "_sendmmsg", send_batch)
        monkeypatch.setattr(socket.socket, "sendmsg", send_one)


async def start_stream(rig: SfuRig) -> tuple[TestPeer, list[TestPeer]]:
    """Return a browser whose camera and microphone reach three others."""
    _, sender = await rig.join(1, 10, camera=("",))
    viewers = [(await rig.join(1, 11 + n, microphone=False, video_slots=1))[1] for n in range(3)]

    def is_received() -> bool:
        sender.say(b"hello")
        return all(len(viewer.received) >= 2 for viewer in viewers)

    await Camera(sender, ("",)).until(is_received)
    return sender, viewers


def record_payloads(viewer: TestPeer) -> list[bytes]:
    payloads: list[bytes] = []
    viewer.on_packet = lambda _, data: payloads.append(data) if data[:2] == b"\0#" else None
    return payloads


async def test_video_waits_for_a_full_socket_and_audio_passes_it(rig: SfuRig, monkeypatch):
    monkeypatch.setattr(send_queue, "MAX_WAIT_S", 60)
    sender, viewers = await start_stream(rig)
    received = [record_payloads(viewer) for viewer in viewers]
    buffer = SendBuffer(monkeypatch)
    video = [b"\0#%d" % number for number in range(20)]

    def forward(room: int, payloads: list[bytes], speech: bytes = b"") -> None:
        sender.sent, buffer.room = [], room
        for payload in payloads:
            sender.show("", payload, 0, marker=False)
        if speech:
            sender.say(speech)
        for packet in sender.sent:
            rig.sfu.udp.feed(packet, sender.address)

    forward(4, video[:10], b"\0#speech")
    forward(10**6, video[10:])  # These must not overtake, although there is room now.
    await until(lambda: all(len(payloads) == 21 for payloads in received))
    for payloads in received:
        assert payloads.index(b"\0#speech") <= 2
        payloads.remove(b"\0#speech")
        assert payloads == video
    assert rig.sfu.udp.drops == 0


async def test_a_queue_on_the_way_does_not_always_hit_the_same_viewer(rig: SfuRig, monkeypatch):
    sender, viewers = await start_stream(rig)
    received = [record_payloads(viewer) for viewer in viewers]
    sendmmsg = fanout._sendmmsg
    monkeypatch.setattr(
        fanout, "_sendmmsg", lambda fd, batch, count, flags: sendmmsg(fd, batch, count - 1, 0) + 1
    )
    for _ in range(9):
        sender.show("", b"\0#", 0, marker=False)
    await until(lambda: sum(map(len, received)) == 18)
    assert [len(payloads) for payloads in received] == [6, 6, 6]


async def test_every_kind_of_drop_is_counted(monkeypatch):
    monkeypatch.setattr(send_queue, "MAX_WAIT_S", 0)
    received = []
    with closing(udp.UdpSocket()) as media:
        sock = udp.bind_udp(FIRST, 0)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1)
        media.browsers = lambda data, address: received.append(bytes(data))
        media.open(sock)
        for _ in range(50):
            media.send(bytes(1000), (FIRST, media.port))
        await until(lambda: len(received) + media.drops == 50)
        overflow = media.drops
        assert overflow > 40
        media.send(bytes(70_000), (FIRST, media.port))
        assert media.drops == overflow + 1
        SendBuffer(monkeypatch).room = 0
        media.send(b"late", (FIRST, media.port))
        media.send(b"late", (FIRST, media.port), is_video=True)
        await until(lambda: media.drops == overflow + 3)


@pytest.fixture(params=["0.0.0.0", "::"])
async def wildcard(request: pytest.FixtureRequest):
    """Start a media server that is advertised at an address that the kernel wouldn't choose."""
    listener = RecordingListener()
    with closing(Sfu(listener)) as sfu:
        try:
            await sfu.open(request.param, 0)
        except OSError:
            unsupported("IPv6")
        sfu.advertise(Advertisement((MediaEndpoint(SECOND),)))
        rig = SfuRig(sfu, listener)
        yield rig
        for peer in rig.peers:
            peer.close()


async def test_a_call_is_answered_from_the_address_that_it_uses(wildcard: SfuRig, monkeypatch):
    remote, open_socket = (SECOND, wildcard.sfu.port), TestPeer._open

    def connect(peer: TestPeer) -> None:
        open_socket(peer)
        peer._socket.connect(remote)  # Like a NAT, it now discards all other sources.

    monkeypatch.setattr(TestPeer, "_open", connect)
    sender, viewers = await start_stream(wildcard)
    await until(lambda: sender.feedback)
    # The browser also checks the server's other address, without choosing it.
    viewer = viewers[0]
    viewer.controlling, viewer.remote = False, (FIRST, remote[1])
    viewer.check()
    viewer.remote = remote
    received = record_payloads(viewer)
    sender.say(b"\0#speech")
    await until(lambda: received)


async def test_a_bot_is_answered_from_the_address_that_it_uses(wildcard: SfuRig):
    loop, peer = asyncio.get_running_loop(), wildcard.sfu.join(1, 11, ALL_PERMISSIONS)
    media = InProcessMedia(wildcard.sfu)
    media.bots.expect(peer, FIRST)
    with socket.socket(type=socket.SOCK_DGRAM) as bot:
        bot.setblocking(False)
        bot.bind((FIRST, 0))
        bot.sendto(discovery(peer.ssrc), (SECOND, wildcard.sfu.port))
        response, source = await loop.sock_recvfrom(bot, 100)
        assert (response[8:72].rstrip(b"\0").decode(), source[0]) == (FIRST, SECOND)
        media.bots.select(peer, "aead_aes256_gcm_rtpsize")
        assert peer.bot is not None
        peer.bot.send_audio(peer, 1, 960, False, b"speech")
        assert (await loop.sock_recvfrom(bot, 100))[1][0] == SECOND
    await media.close()


@pytest.mark.parametrize("has_pktinfo", [True, False])
async def test_the_kernel_chooses_a_source_if_hearth_cannot(monkeypatch, has_pktinfo):
    if not has_pktinfo:
        monkeypatch.setattr(source_address, "_IP_PKTINFO", 9999)
    senders = []
    with closing(udp.UdpSocket()) as media, socket.socket(type=socket.SOCK_DGRAM) as client:
        media.browsers = lambda data, address: senders.append(address)
        media.open(udp.bind_udp("0.0.0.0", 0))
        client.bind((FIRST, 0))
        client.settimeout(5)
        client.sendto(b"check", (SECOND, media.port))
        await until(lambda: senders)
        lost_address = (*client.getsockname(), socket.inet_aton("192.0.2.1"))
        media.send(b"reply", lost_address if has_pktinfo else senders[0])
        assert client.recvfrom(100) == (b"reply", (FIRST, media.port))
        assert media.drops == 0
