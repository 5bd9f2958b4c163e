"""The bad link is as bad as the tests and benchmarks on it assume."""

import asyncio
import gc
import socket
from contextlib import ExitStack

import pytest

from tests.support.link.bad_link import PERFECT, BadLink
from tests.support.link.path import NetworkPath


def test_a_full_queue_drops_datagrams_and_holds_streams() -> None:
    path = NetworkPath()
    path.rate = 8000
    path.queue_s = 2
    path.delay_s = 0.5
    assert [path.take(1000, 0) for _ in range(3)] == [1.5, 2.5, None]
    assert path.take_stream(1000, 0) == 3.5
    assert path.overflow_s(0) == 1


def test_a_burst_drops_datagrams_and_delays_streams() -> None:
    path = NetworkPath()
    path.loss = 1
    path.burst_s = 2
    assert path.take(1, 0) is None
    path.loss = 0
    assert path.take(1, 1) is None
    assert path.take_stream(1, 1) > 2
    assert path.take(1, 2) == 2


async def receive(sock: socket.socket) -> bytes:
    return await asyncio.get_running_loop().sock_recv(sock, 100)


async def expect_nothing(sock: socket.socket) -> None:
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(receive(sock), 0.1)


async def test_a_connection_survives_silence_but_not_a_change_of_address() -> None:
    loop = asyncio.get_running_loop()
    with ExitStack() as stack:
        listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        listener.setblocking(False)
        hosts = set()
        async with BadLink(listener.getsockname()[1]) as link:
            for _ in range(2):
                client = stack.enter_context(socket.create_connection(("127.0.0.1", link.near)))
                server, (host, _) = await loop.sock_accept(listener)
                stack.enter_context(server)
                hosts.add(host)
                link.silence()
                client.send(b"held")
                await expect_nothing(server)
                link.shape(PERFECT)
                assert await receive(server) == b"held"

                link.change_address()
                client.send(b"lost")
                client.close()
                await expect_nothing(server)
            gc.collect()  # Only the link holds the stranded connections now, and must close them.
        assert len(hosts) == 2


async def test_a_call_needs_a_new_socket_after_a_change_of_address() -> None:
    with socket.socket(type=socket.SOCK_DGRAM) as server, ExitStack() as stack:
        server.bind(("127.0.0.1", 0))
        server.setblocking(False)
        async with BadLink(0) as link:
            relay = link.relay_media(server.getsockname())
            for _ in range(2):
                client = stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
                client.sendto(b"heard", relay.address)
                assert await receive(server) == b"heard"
                link.change_address()
                client.sendto(b"lost", relay.address)
                await expect_nothing(server)
