"""The probe of a link depends on the network, not on how busy either process is."""

import asyncio
import errno
import socket
import time

from hearth.core.cluster.nodes import NodeAddress
from hearth.net.cluster import connections


async def test_only_a_closed_port_fails_when_both_processes_stall() -> None:
    with (
        socket.create_server(("127.0.0.1", 0)) as hung,
        socket.create_server(("127.0.0.1", 0)) as impatient,
        socket.socket() as closed,
    ):
        closed.bind(("127.0.0.1", 0))
        impatient.settimeout(30)
        addresses = {NodeAddress(*sock.getsockname()) for sock in (hung, impatient, closed)}
        loop = asyncio.get_running_loop()
        loop.call_soon(lambda: impatient.accept()[0].close())
        loop.call_soon(time.sleep, 0.2)
        assert await connections.find_unreachable(addresses, 0.05) == {closed.getsockname()}


async def test_running_out_of_files_blames_no_peer(monkeypatch) -> None:
    def fail(address: NodeAddress) -> None:
        raise OSError(errno.EMFILE, "Too many open files")

    monkeypatch.setattr(connections, "_create_socket", fail)
    assert not await connections.find_unreachable({NodeAddress("127.0.0.1", 1)}, 0)
