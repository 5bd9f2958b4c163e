"""Media over TCP, on the HTTP port, with and without TLS."""

import asyncio
import json
import shutil
from pathlib import Path

import aiohttp
import pytest

from hearth.net.tls.certificate import ServerCertificate
from hearth.sfu.sfu import Sfu
from hearth.sfu.transport.udp import is_tcp
from tests.support.cli import hearth
from tests.support.sfu.listener import ALL_PERMISSIONS, RecordingListener
from tests.support.sfu.rig import SfuRig, listening, until


@pytest.fixture(params=["plain", "tls"])
def tls(request: pytest.FixtureRequest, tmp_path: Path) -> ServerCertificate | None:
    """Return None, or a certificate."""
    if request.param == "plain":
        return None
    if shutil.which("openssl") is None:
        pytest.skip("the openssl command is missing")
    done = hearth("admin", "--data", tmp_path, "cert", "--json", "--name", "localhost")
    created = json.loads(done.stdout)
    return ServerCertificate(Path(created["certificate"]), Path(created["key"]))


async def test_media_and_http_share_a_port(rig: SfuRig, tls: ServerCertificate | None):
    async with (
        listening(rig.sfu.accept_tcp, tls) as (port, http),
        aiohttp.ClientSession() as session,
    ):
        peer, browser = rig.sfu.join(1, 11, ALL_PERMISSIONS), rig.browser()
        rig.sfu.tcp_port = port
        answer = await peer.offer(browser.offer())
        assert f"tcp {(126 << 24) + ((65535 - 1 - 32768) << 8) + 255} 127.0.0.1 {port}" in answer
        await browser.by_tcp("127.0.0.1", port)
        browser.answered(answer)
        async with asyncio.timeout(20):
            await browser.connected.wait()
        _, of_two = await rig.join(1, 12)

        def both() -> bool:
            browser.say(b"by tcp")
            of_two.say(b"by udp")
            return all(
                any(words in item.payloads for item in who.received.values())
                for who, words in ((of_two, b"by tcp"), (browser, b"by udp"))
            )

        await until(both)
        scheme = "http" if tls is None else "https"
        async with session.get(f"{scheme}://127.0.0.1:{port}/", ssl=False) as reply:
            assert await reply.text() == "hello"
        assert http.limiter.by_key == {"127.0.0.1": 2}
        web_side = rig.sfu.webrtc
        assert web_side is not None
        assert len(web_side.streams) == 1
        # A late nomination of another path doesn't draw media away from the one in use.
        stream, browser.stream = browser.stream, None
        browser.check()
        await until(lambda: peer.webrtc and not is_tcp(peer.webrtc.address))
        browser.stream, browser.controlling = stream, False
        browser.say(b"still by tcp")
        await until(lambda: peer.webrtc and is_tcp(peer.webrtc.address))
        browser.controlling = True
        assert browser.stream is not None
        browser.stream.abort()
        await until(lambda: not web_side.streams and http.limiter.by_key == {"127.0.0.1": 1})
        assert peer.webrtc is not None
        assert not is_tcp(peer.webrtc.address)
        # The browser can come back over UDP.
        browser.stream = None
        browser.check()
        await until(lambda: peer.webrtc and peer.webrtc.ready)


async def test_invalid_frames_end_their_connection(rig: SfuRig):
    _, of_one = await rig.join(1, 11)
    async with listening(rig.sfu.accept_tcp, None) as (port, _):
        for data in (b"\x07\xff" + bytes(2047), b"\x00\x00\x00\x02ab", b"\x00\x14" + bytes(20)):
            reader, writer = await asyncio.open_connection("127.0.0.1", port)
            writer.write(data)
            await writer.drain()
            writer.write(b"\x08\x01")
            assert await reader.read() == b""
            writer.close()
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        writer.write(b"\x09\x00 is no media")
        assert (await reader.read()).startswith(b"HTTP/1.")
        writer.close()
    assert of_one.bad == 0


async def test_media_frames_are_bad_requests_while_voice_is_unused():
    sfu = Sfu(RecordingListener())
    async with listening(sfu.accept_tcp, None) as (port, _):
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        writer.write(b"\x00\x14 / HTTP/1.1\r\n\r\n")
        assert (await reader.read()).startswith(b"HTTP/1.")
        writer.close()
    sfu.close()
