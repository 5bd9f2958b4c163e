"""Tests for every `MediaBackend`, in the server's process and in processes of its own."""

import asyncio
import contextlib
import os
import signal
import sys
from asyncio.subprocess import PIPE
from collections.abc import AsyncIterator
from typing import Any

import pytest
import uvloop

from hearth.core.voice.ports import (
    Advertisement,
    MediaBackend,
    MediaEndpoint,
    MediaPeer,
    MediaPermissions,
    MediaSettings,
    PublishedStream,
)
from hearth.core.voice.streams import VideoReport
from hearth.sfu.media import open_media
from hearth.sfu.processes import MediaProcessPool
from hearth.sfu.transport.probe import probe_route
from hearth.sfu.transport.udp import bind_udp
from tests.support.harness import is_running, wait_until
from tests.support.paths import ROOT
from tests.support.sfu.camera import Camera
from tests.support.sfu.listener import ALL_PERMISSIONS, RecordingListener
from tests.support.sfu.peer import TestPeer
from tests.support.sfu.rig import listening
from tests.support.voice_bot import GCM, DatagramQueue, PacketCipher, discovery, rtp

HERE = "127.0.0.1"
WAIT_S = 60.0


class MediaEnv:
    """A media server with its notifications and connected browsers."""

    def __init__(self, kind: str) -> None:
        self.told = RecordingListener()
        self.browsers: list[TestPeer] = []
        count = {"here": 0, "apart": 1, "two": 2}[kind]
        settings = MediaSettings(host=HERE, hosts=(HERE,))
        self.media: MediaBackend
        if count:
            udp = [bind_udp(HERE, 0) for _ in range(count)]
            self.media = MediaProcessPool(self.told, udp, settings)
        else:
            self.media = open_media(self.told, bind_udp(HERE, 0), settings)

    async def connect(self, peer: MediaPeer, *, tcp: int = 0, **words: Any) -> TestPeer:
        """Connect a browser for a participant."""
        browser = TestPeer(**words)
        self.browsers.append(browser)
        answer = await peer.offer(browser.offer())
        if tcp:
            await browser.by_tcp(HERE, tcp)
        browser.answered(answer)
        async with asyncio.timeout(WAIT_S):
            await browser.connected.wait()
        return browser

    async def join(
        self, user_id: int, may: MediaPermissions = ALL_PERMISSIONS, room_id: int = 1, **words: Any
    ) -> tuple[MediaPeer, TestPeer]:
        """Create a participant with a connected browser."""
        peer = self.media.join(room_id, user_id, may)
        return peer, await self.connect(peer, **words)

    async def obeyed(self, peer: MediaPeer) -> None:
        """Wait until all earlier calls for a participant have taken effect."""
        with pytest.raises(ValueError, match=r"mode|closed"):
            await self.media.select_mode(peer, "no mode")

    async def hears(self, one: TestPeer, other: TestPeer, what: bytes) -> None:
        """Send audio until another browser receives it, because a new path may need a moment."""
        async with asyncio.timeout(WAIT_S):
            while not heard(other, what):
                one.say(what)
                await asyncio.sleep(0.01)

    async def close(self) -> None:
        for browser in self.browsers:
            browser.close()
        await self.media.close()


def heard(browser: TestPeer, what: bytes) -> bool:
    return any(what in item.payloads for item in browser.received.values())


@pytest.fixture(params=["here", pytest.param("apart", marks=pytest.mark.slow)])
async def media_env(request: pytest.FixtureRequest) -> AsyncIterator[MediaEnv]:
    """Start a media server of each kind."""
    env = MediaEnv(request.param)
    yield env
    await env.close()


@pytest.fixture(params=[pytest.param("apart", marks=pytest.mark.slow)])
async def apart(request: pytest.FixtureRequest) -> AsyncIterator[MediaEnv]:
    """Start a media server in processes of its own."""
    env = MediaEnv(request.param)
    yield env
    await env.close()


async def test_clients_can_test_each_route_to_the_server(media_env: MediaEnv) -> None:
    (route,) = await media_env.media.probe_routes()
    assert (route.protocol, route.host) == ("udp", HERE)
    assert await probe_route(route) > 0
    (again,) = await media_env.media.probe_routes()
    assert again.ufrag != route.ufrag
    async with listening(media_env.media.accept_tcp, None) as (port, _):
        by_tcp = again._replace(protocol="tcp", port=port)
        assert await probe_route(by_tcp) > 0
        with pytest.raises(OSError, match=r"no answer|closed"):
            await probe_route(by_tcp._replace(password="0" * 32), timeout_s=0.3)


async def test_muted_and_deafened_participants_are_cut_off(media_env: MediaEnv) -> None:
    one, of_one = await media_env.join(11, audio_slots=3)
    two, of_two = await media_env.join(12, audio_slots=3)
    three, of_three = await media_env.join(13, audio_slots=3)
    assert len({one.ssrc, two.ssrc, three.ssrc}) == 3
    assert one.port == of_one.remote[1]
    await media_env.hears(of_one, of_two, b"loud")
    await media_env.hears(of_three, of_two, b"loud too")
    await wait_until(lambda: (11, 1) in media_env.told.spoken)
    # A muted participant is not heard. A later packet of another one proves that nothing was
    # delayed.
    one.set_permissions(ALL_PERMISSIONS._replace(audio_in=False))
    await media_env.obeyed(one)
    of_one.say(b"muted")
    await media_env.hears(of_three, of_two, b"mark")
    assert not heard(of_two, b"muted")
    assert not any(stream.active for stream in one.streams)
    one.set_permissions(ALL_PERMISSIONS)
    await media_env.hears(of_one, of_two, b"loud again")
    # A deafened participant receives no audio.
    two.set_permissions(ALL_PERMISSIONS._replace(audio_out=False))
    await media_env.obeyed(two)
    of_one.say(b"not for two")
    await media_env.hears(of_one, of_three, b"mark of one")
    two.set_permissions(ALL_PERMISSIONS)
    await media_env.hears(of_one, of_two, b"all ears")
    assert not heard(of_two, b"not for two")
    assert not heard(of_two, b"mark of one")
    # A participant who left the room is not heard.
    one.close()
    await media_env.obeyed(three)
    of_one.say(b"ghost")
    await media_env.hears(of_three, of_two, b"last mark")
    assert not heard(of_two, b"ghost")
    with pytest.raises(ValueError, match="closed"):
        await one.offer(of_one.offer())
    assert media_env.told.gone == []


async def test_video_is_forwarded_to_viewers_who_request_it(media_env: MediaEnv) -> None:
    one, camera = await media_env.join(11, camera=("",))
    two, viewer = await media_env.join(12, video_slots=1)
    show = Camera(camera, ("",))
    mid = camera.sent_mids["video"]

    def shown() -> PublishedStream | None:
        return next((stream for stream in one.streams if stream.kind != "audio"), None)

    def frames() -> int:
        """Send a frame, and return how many packets the viewer has received."""
        show.frame()
        return sum(stream.packets for ssrc, stream in viewer.received.items() if ssrc in slots)

    slots = viewer.slot_ssrcs[viewer.mids["video"][0]]
    await wait_until(lambda: frames() and shown() is not None)
    stream = shown()
    assert stream is not None
    assert (stream.mid, stream.active) == (mid, True)
    assert (12, viewer.mids["video"][0], 11, stream.ssrc, "video") in media_env.told.maps
    # A shared screen is sent only on request.
    one.label_streams({mid: "screen"})
    await wait_until(lambda: frames() and (known := shown()) is not None and known.kind == "screen")
    await wait_until(lambda: media_env.told.maps[-1][2] is None)
    two.set_subscriptions(0, {stream.ssrc: 100, 1 << 70: 1}, {stream.ssrc: 1 << 80})
    await wait_until(lambda: frames() and media_env.told.maps[-1][4] == "screen")
    await wait_until(lambda: (11, {stream.ssrc: 100}) in media_env.told.demands)
    # The sender and the viewer learn about each other's codecs.
    status = media_env.told.status
    one.set_video_report(VideoReport(limits={stream.ssrc: "sender_cpu"}))
    await wait_until(lambda: [item.limit for item in status[12]] == ["sender_cpu"])
    assert status[11][0].codecs == ("VP8",)
    await wait_until(lambda: frames() and any(h.video_bitrate for h in media_env.media.health()))
    # Revoking the video permission stops the video at once.
    one.set_permissions(ALL_PERMISSIONS._replace(video_in=False))
    assert (known := shown()) is not None
    assert not known.active
    await media_env.obeyed(one)
    await wait_until(lambda: media_env.told.maps[-1][2] is None)
    await media_env.hears(camera, viewer, b"behind what was sent")
    before = frames()
    await media_env.hears(camera, viewer, b"behind the frame")
    assert frames() == before


async def test_a_bot_gets_a_key_and_sends_audio(media_env: MediaEnv) -> None:
    _, listener = await media_env.join(11)
    bot = media_env.media.join(1, 12, ALL_PERMISSIONS)
    await media_env.media.expect_bot(bot, HERE)
    datagrams = DatagramQueue()
    loop = asyncio.get_running_loop()
    udp, _ = await loop.create_datagram_endpoint(lambda: datagrams, remote_addr=(HERE, bot.port))
    with contextlib.closing(udp):
        udp.sendto(discovery(bot.ssrc))
        async with asyncio.timeout(WAIT_S):
            assert (await datagrams.came.get())[:4] == b"\x00\x02\x00\x46"
        crypt = PacketCipher(GCM, await media_env.media.select_mode(bot, GCM))
        numbers = iter(range(1, 10_000))

        def said() -> bool:
            number = next(numbers)
            udp.sendto(crypt.seal(rtp(bot.ssrc, number), b"beep", number.to_bytes(4)))
            return heard(listener, b"beep")

        await wait_until(said)
    assert [stream.kind for stream in bot.streams] == ["audio"]


async def test_media_over_tcp(media_env: MediaEnv) -> None:
    _, by_udp = await media_env.join(11)
    async with listening(media_env.media.accept_tcp, None) as (port, http):
        assert http.limiter.by_key == {}
        peer = media_env.media.join(1, 12, ALL_PERMISSIONS)
        by_tcp = await media_env.connect(peer, tcp=port)
        await media_env.hears(by_tcp, by_udp, b"by tcp")
        await media_env.hears(by_udp, by_tcp, b"by udp")
        assert http.limiter.by_key == {HERE: 1}
        assert by_tcp.stream is not None
        by_tcp.stream.abort()
        await wait_until(lambda: http.limiter.by_key == {})
        # Invalid connections are closed: a short packet, an unknown username, and too much data.
        for data in (b"\x00\x04abcd", b"\x00\x1c" + check(b"zz:a"), b"\x07\xff" + bytes(9000)):
            reader, writer = await asyncio.open_connection(HERE, port)
            writer.write(data)
            with contextlib.suppress(ConnectionError):
                await writer.drain()
                writer.write_eof()
                assert await reader.read() == b""
            writer.close()
        await wait_until(lambda: http.limiter.by_key == {})


def check(name: bytes) -> bytes:
    """Return a connectivity check of 28 bytes with this username."""
    return b"\x00\x01\x00\x08\x21\x12\xa4\x42" + bytes(12) + b"\x00\x06\x00\x04" + name


@pytest.mark.parametrize("offer", ["v=0\r\nm=nonsense\r\n", "\ud800", ""])
async def test_an_invalid_offer_is_rejected(media_env: MediaEnv, offer: str) -> None:
    peer = media_env.media.join(1, 11, ALL_PERMISSIONS)
    with pytest.raises(ValueError, match=r"\w"):
        await peer.offer(offer)
    await media_env.connect(peer)


async def test_health_reports_rooms_memory_and_delay(media_env: MediaEnv) -> None:
    await media_env.join(11)
    await media_env.join(12, room_id=2)
    await wait_until(
        lambda: [(item.rooms, item.peers) for item in media_env.media.health()] == [(2, 2)]
    )
    (health,) = media_env.media.health()
    assert health.resident_bytes > 10 << 20
    assert health.lag_s >= 0
    assert (health.pid == os.getpid()) is (health.process == "main")


async def test_a_crashed_process_is_restarted(apart: MediaEnv) -> None:
    """All its participants can connect again, to the same port."""
    one, of_one = await apart.join(11)
    port = one.port
    apart.media.advertise(Advertisement((MediaEndpoint(HERE), MediaEndpoint(HERE, 9))))
    async with listening(apart.media.accept_tcp, None) as (tcp, http):
        two = apart.media.join(1, 12, ALL_PERMISSIONS)
        await apart.connect(two, tcp=tcp)
        three = apart.media.join(1, 13, ALL_PERMISSIONS)
        (health,) = apart.media.health()
        os.kill(health.pid, signal.SIGSTOP)
        requested = asyncio.ensure_future(apart.connect(three))
        os.kill(health.pid, signal.SIGKILL)
        with pytest.raises(ValueError, match="closed"):
            await requested
        assert apart.told.crashes == [one, two, three]
        assert http.limiter.by_key == {}
    of_one.close()
    one.set_permissions(ALL_PERMISSIONS)
    one.close()
    again, other = (
        apart.media.join(1, 11, ALL_PERMISSIONS),
        apart.media.join(1, 12, ALL_PERMISSIONS),
    )
    of_again, of_other = await apart.connect(again), await apart.connect(other)
    await apart.hears(of_again, of_other, b"back")
    assert again.port == port
    assert [route.port for route in await apart.media.probe_routes()] == [port, 9]
    (now,) = apart.media.health()
    assert (now.restarts, now.pid) != (0, health.pid)
    assert apart.told.crashes == [one, two, three]
    await apart.media.close()
    assert not is_running(now.pid)


def test_orders_for_a_process_that_just_ended_raise_no_error() -> None:
    """The server's event loop is uvloop, which rejects writes to a closed socket."""

    async def crash() -> None:
        media_env = MediaEnv("apart")
        peer = media_env.media.join(1, 1, ALL_PERMISSIONS)
        await media_env.obeyed(peer)
        (health,) = media_env.media.health()
        os.kill(health.pid, signal.SIGKILL)
        try:
            while not media_env.told.crashes:
                peer.set_permissions(ALL_PERMISSIONS)
                await asyncio.sleep(0)
        finally:
            await media_env.close()
        assert media_env.told.crashes == [peer]

    with asyncio.Runner(loop_factory=uvloop.new_event_loop) as runner:
        runner.run(crash())


@pytest.mark.parametrize("apart", ["two"], indirect=True)
async def test_a_crashed_process_does_not_affect_others(apart: MediaEnv) -> None:
    rooms: dict[int, int] = {}
    for room_id in range(1, 20):
        peer = apart.media.join(room_id, 1, ALL_PERMISSIONS)
        rooms.setdefault(peer.port, room_id)
        peer.close()
    first, second = rooms.values()
    _, of_one = await apart.join(11, room_id=first)
    _, of_two = await apart.join(12, room_id=first)
    lost, _ = await apart.join(13, room_id=second)
    dying = next(item for item in apart.media.health() if item.port == lost.port)
    os.kill(dying.pid, signal.SIGKILL)
    await wait_until(lambda: apart.told.crashes == [lost])
    await apart.hears(of_one, of_two, b"nothing happened")


OWNER = """
import asyncio, time
from hearth.core.voice.ports import MediaPermissions, MediaSettings
from hearth.sfu.transport.probe import probe_route
from hearth.sfu.processes import MediaProcessPool
from hearth.sfu.transport.udp import bind_udp
from tests.support.sfu.listener import RecordingListener

async def main():
    settings = MediaSettings(host="127.0.0.1", hosts=())
    media = MediaProcessPool(RecordingListener(), [bind_udp("127.0.0.1", 0)], settings)
    media.join(1, 11, MediaPermissions(True, True, True, False))
    while not media.health()[0].resident_bytes:
        await asyncio.sleep(0.01)
    print(media.health()[0].pid, flush=True)
    time.sleep(600)

asyncio.run(main())
"""


@pytest.mark.parametrize("stopped", [False, True])
async def test_media_processes_end_when_the_server_is_killed(stopped: bool) -> None:
    """This includes a stopped process that cannot notice the end of the server."""
    owner = await asyncio.create_subprocess_exec(sys.executable, "-c", OWNER, cwd=ROOT, stdout=PIPE)
    try:
        assert owner.stdout is not None
        pid = int(await owner.stdout.readline())
        if stopped:
            os.kill(pid, signal.SIGSTOP)
        # SIGTERM and SIGINT do not end a media process. Only the server ends it.
        os.kill(pid, signal.SIGTERM)
        os.kill(pid, signal.SIGINT)
    finally:
        owner.kill()
        await owner.communicate()
    await wait_until(lambda: not is_running(pid))
