"""A fake STUN server."""

import asyncio
from typing import cast

from aioice import stun


class FakeStunServer(asyncio.DatagramProtocol):
    """A STUN server that sees the media server behind a router. It can send forged answers too."""

    def __init__(self) -> None:
        self.seen = ("203.0.113.7", 40_000)
        self.asked: list[bytes] = []
        self.lies = False
        self.silent = False

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.DatagramTransport, transport)

    def datagram_received(self, data: bytes, addr: tuple[str, int]) -> None:
        message = stun.parse_message(data)
        number = message.transaction_id
        self.asked.append(number)
        if self.silent:
            return
        self.transport.sendto(self.answer(bytes(12), "198.51.100.66"), addr)
        if not self.lies:
            self.transport.sendto(self.answer(number, self.seen[0]), addr)

    def answer(self, number: bytes, host: str) -> bytes:
        created = stun.Message(stun.Method.BINDING, stun.Class.RESPONSE, number)
        created.attributes["XOR-MAPPED-ADDRESS"] = (host, self.seen[1])
        return bytes(created)
