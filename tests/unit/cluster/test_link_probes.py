"""The probe of a link depends on the network, not on how busy either process is."""

import asyncio
import ctypes
import errno
import socket
import struct
import time

from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.reachability import LinkFailure
from hearth.net.cluster import connections

SO_ATTACH_FILTER = 26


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
        failures = await connections.probe_links(addresses, 0.4)
        assert failures == {closed.getsockname(): LinkFailure.NO_CONNECTION}


async def test_a_path_that_drops_large_packets_fails() -> None:
    # A socket filter: if the packet is longer than 1,400 bytes, drop it.
    program = [(0x80, 0, 0, 0), (0x25, 0, 1, 1400), (0x06, 0, 0, 0), (0x06, 0, 0, 0xFFFF)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in program))
    with socket.create_server(("127.0.0.1", 0)) as server:
        description = struct.pack("HP", len(program), ctypes.addressof(code))
        server.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, description)
        address = NodeAddress(*server.getsockname())
        assert await connections.probe_links({address}, 0.1) == {address: LinkFailure.LARGE_PACKETS}


async def test_a_stall_adds_nothing_to_a_distance() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        address = NodeAddress(*server.getsockname())
        asyncio.get_running_loop().call_soon(time.sleep, 0.3)
        assert 0 < await connections.time_handshake(address) < 0.2
    assert await connections.time_handshake(address) is None


async def test_running_out_of_files_blames_no_peer(monkeypatch) -> None:
    def fail(address: NodeAddress) -> None:
        raise OSError(errno.EMFILE, "Too many open files")

    monkeypatch.setattr(connections, "_create_socket", fail)
    assert not await connections.probe_links({NodeAddress("127.0.0.1", 1)}, 0)
