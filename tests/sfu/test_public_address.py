"""The media server learns its public address from a STUN server."""

import asyncio
import contextlib
from collections.abc import AsyncGenerator

from hearth.core.voice.ports import Advertisement, MediaEndpoint
from hearth.sfu.sfu import Sfu
from hearth.sfu.transport.public_address import REFRESH_INTERVAL_S
from tests.support.sfu.call import Call, virtual
from tests.support.sfu.listener import ALL_PERMISSIONS, RecordingListener
from tests.support.sfu.stun_server import FakeStunServer


@contextlib.asynccontextmanager
async def asked(answers: FakeStunServer) -> AsyncGenerator[Sfu]:
    """Start a media server that uses this STUN server."""
    transport, _ = await asyncio.get_running_loop().create_datagram_endpoint(
        lambda: answers, local_addr=("127.0.0.1", 0)
    )
    host, port = transport.get_extra_info("sockname")
    sfu = Sfu(RecordingListener())
    sfu.stun, sfu.tcp_port = f"{host}:{port}", 8080
    await sfu.open("127.0.0.1", 0)
    await sfu.load_webrtc()
    try:
        yield sfu
    finally:
        sfu.close()
        transport.close()


def told(sfu: Sfu) -> list[tuple[str, str, int]]:
    """Return the addresses of the media server that browsers are told."""
    assert sfu.webrtc is not None
    return [
        (candidate.protocol, candidate.host, candidate.port) for candidate in sfu.webrtc.candidates
    ]


@virtual
async def test_browsers_are_told_the_public_address(call: Call):
    answers = FakeStunServer()
    async with asked(answers) as sfu:
        # The server waits for the public address before it answers the first client.
        assert told(sfu) == [
            ("udp", "203.0.113.7", 40_000),
            ("tcp", "203.0.113.7", 8080),
            ("udp", "203.0.113.7", sfu.port),
            ("udp", "127.0.0.1", sfu.port),
            ("tcp", "127.0.0.1", 8080),
        ]
        browser = call.browser()
        answer = await sfu.join(1, 11, ALL_PERMISSIONS).offer(browser.offer())
        assert "203.0.113.7 40000 typ host" in answer
        # The server asks again regularly, and notices a change.
        answers.seen = ("203.0.113.8", sfu.port)
        await call.until(lambda: told(sfu)[0][1] == "203.0.113.8", REFRESH_INTERVAL_S + 2)
        assert [host for _, host, _ in told(sfu)].count("203.0.113.8") == 2
        # If the STUN server stops answering, the last address stays valid.
        answers.silent = True
        count = len(answers.asked)
        await asyncio.sleep(3 * REFRESH_INTERVAL_S)
        assert 6 <= len(answers.asked) - count <= 9
        assert len(set(answers.asked)) == len(answers.asked)
        assert told(sfu)[0][1] == "203.0.113.8"
        # Forwarded ports apply to the discovered address too. Only UDP has a port per process.
        sfu.process_index = 1
        sfu.advertise(Advertisement((MediaEndpoint("10.0.0.5", 30, 40),), 10, 20))
        assert told(sfu)[1:] == [
            ("tcp", "203.0.113.8", 20),
            ("udp", "203.0.113.8", 11),
            ("udp", "10.0.0.5", 31),
            ("tcp", "10.0.0.5", 40),
        ]


@virtual
async def test_unrequested_stun_answers_are_ignored(call: Call):
    answers = FakeStunServer()
    answers.lies = True
    began = call.sfu.now()
    async with asked(answers) as sfu:
        # The server does not wait long for an answer.
        assert call.sfu.now() - began < 2
        assert {host for _, host, _ in told(sfu)} == {"127.0.0.1"}
        await asyncio.sleep(2 * REFRESH_INTERVAL_S)
        assert {host for _, host, _ in told(sfu)} == {"127.0.0.1"}


@virtual
async def test_no_stun_request_is_sent_without_a_configured_server(call: Call):
    assert call.sfu.webrtc is not None
    assert call.sfu.webrtc.stun_client is None
