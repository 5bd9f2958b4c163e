"""NAT-PMP and PCP against a loopback router that sends junk and reassigns ports."""

import asyncio
from contextlib import closing

import pytest

from hearth.net.outbound import nat_pmp
from hearth.server.network.port_mapper import PortMapper

WAN = bytes([100, 64, 0, 9])


class FakeRouter(asyncio.DatagramProtocol):
    """Forbids port 80, and has given port 443 to another device."""

    def __init__(self, version: int) -> None:
        self.version, self.leases, self.has_answered = version, {}, False

    def connection_made(self, transport):
        self.transport = transport

    def datagram_received(self, data, addr):
        self.transport.sendto(self.respond(data) if self.has_answered else b"?", addr)
        self.has_answered = True

    def respond(self, request: bytes) -> bytes:
        header = bytes([self.version, request[1] | 0x80, 0])
        if request[0] != self.version:
            return header + b"\1"
        if len(request) > 60:
            return header + b"\5"  # It supports no PCP options.
        if request[1] == 0:
            return header + bytes(5) + WAN
        port, lease = (
            (request[40:42], request[4:8]) if self.version else (request[4:6], request[8:])
        )
        if (number := int.from_bytes(port)) == 80:
            return header + b"\2"
        self.leases[number] = int.from_bytes(lease)
        external = (444 if number == 443 else number).to_bytes(2)
        if self.version:
            return header + b"\0" + lease + bytes(16) + request[24:42] + external + bytes(12) + WAN
        return header + bytes(5) + port + external + lease


@pytest.mark.parametrize("version", [0, 2], ids=["NAT-PMP", "PCP"])
async def test_only_the_requested_port_counts(version: int, monkeypatch: pytest.MonkeyPatch):
    transport, fake = await asyncio.get_running_loop().create_datagram_endpoint(
        lambda: FakeRouter(version), ("127.0.0.1", 0)
    )
    monkeypatch.setattr(nat_pmp, "PORT", transport.get_extra_info("sockname")[1])
    monkeypatch.setattr(nat_pmp, "TIMEOUTS_S", (30, 30))

    async def find(_):
        await (router := nat_pmp.PmpRouter("127.0.0.1", "127.0.0.1")).connect()
        return router

    mapper = PortMapper([("TCP", 80), ("TCP", 443), ("UDP", 8443)], (), 60, find)
    with closing(transport):
        status = await mapper.refresh()
        assert (status.mapped, status.router_address) == ((("UDP", 8443),), "100.64.0.9")
        assert "forbid" in status.problems[0]
        assert "taken" in status.problems[1]
        assert fake.leases == {443: 0, 8443: 60}
        await mapper.close()
    assert fake.leases == {443: 0, 8443: 0}
