"""A voice client for bots without a library: the voice gateway's socket, and encrypted UDP."""

import asyncio
import json
from typing import Any, Self

import aiohttp
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from nacl.bindings import (
    crypto_aead_xchacha20poly1305_ietf_decrypt as xchacha_open,
)
from nacl.bindings import (
    crypto_aead_xchacha20poly1305_ietf_encrypt as xchacha_seal,
)
from nacl.secret import SecretBox

from tests.support.harness import Client

GCM, XCHACHA = "aead_aes256_gcm_rtpsize", "aead_xchacha20_poly1305_rtpsize"
XSALSA = "xsalsa20_poly1305"
TIMEOUT_S = 20.0


class PacketCipher:
    """Encrypts and decrypts packets with one key and one mode."""

    def __init__(self, mode: str, key: bytes) -> None:
        self.mode, self.key = mode, key

    def seal(self, header: bytes, said: bytes, nonce: bytes) -> bytes:
        """Return an encrypted packet."""
        if self.mode == XSALSA:
            return header + SecretBox(self.key).encrypt(said, header + bytes(12)).ciphertext
        if self.mode == GCM:
            return header + AESGCM(self.key).encrypt(nonce + bytes(8), said, header) + nonce
        return header + xchacha_seal(said, header, nonce + bytes(20), self.key) + nonce

    def open(self, data: bytes) -> bytes:
        """Decrypt a packet with a header of twelve bytes. Raises if the packet is invalid."""
        if self.mode == XSALSA:
            return SecretBox(self.key).decrypt(data[12:], data[:12] + bytes(12))
        header, sealed, nonce = data[:12], data[12:-4], data[-4:]
        if self.mode == GCM:
            return AESGCM(self.key).decrypt(nonce + bytes(8), sealed, header)
        return xchacha_open(sealed, header, nonce + bytes(20), self.key)


def rtp(ssrc: int, sequence: int, *, first: int = 0x80, more: bytes = b"") -> bytes:
    """Return an RTP header for Opus."""
    head = bytes((first, 120)) + sequence.to_bytes(2) + (sequence * 960).to_bytes(4)
    return head + ssrc.to_bytes(4) + more


def discovery(ssrc: int) -> bytes:
    """Return a request for IP discovery."""
    return b"\x00\x01\x00\x46" + ssrc.to_bytes(4) + bytes(66)


class DatagramQueue(asyncio.DatagramProtocol):
    """Collects received datagrams."""

    def __init__(self) -> None:
        self.came: asyncio.Queue[bytes] = asyncio.Queue()

    def datagram_received(self, data: bytes, addr: Any) -> None:
        self.came.put_nowait(data)


class VoiceBot:
    """A client in voice. `frames` are the received packets, as (ssrc, sequence, payload)."""

    def __init__(self, client: Client, guild: int) -> None:
        self.client = client
        self.guild = guild
        self.user_agent = "VoiceBot"
        self.http: aiohttp.ClientSession | None = None
        self.socket: aiohttp.ClientWebSocketResponse | None = None
        self.udp: asyncio.DatagramTransport | None = None
        self.datagrams = DatagramQueue()
        self.told: list[dict[str, Any]] = []
        self.untold: list[dict[str, Any]] = []
        self.state: dict[str, Any] = {}
        self.server: dict[str, Any] = {}
        self.ready: dict[str, Any] = {}
        self.crypt: PacketCipher | None = None
        self.sequence = 0
        self.nonce = 0
        self.dave_version: int | None = None
        self.code: int | None = None

    async def join(self, channel: int | None, **more: Any) -> None:
        """Send op 4, and wait for the answer."""
        assert self.client.gateway is not None
        body = {"guild_id": str(self.guild), "channel_id": channel and str(channel), **more}
        await self.client.gateway.send(4, body)
        if channel is not None:
            await self.wait_for_server()

    async def wait_for_server(self) -> None:
        """Wait for a voice state and a token."""
        self.state = await self.own_state()
        self.server = await self.client.event("VOICE_SERVER_UPDATE")

    async def own_state(self) -> dict[str, Any]:
        """Return the next voice state of this client."""
        while True:
            event = await self.client.event("VOICE_STATE_UPDATE")
            if event["user_id"] == str(self.client.id):
                return event

    async def dial(self) -> Self:
        """Connect to the voice gateway."""
        if self.http is None:
            self.http = aiohttp.ClientSession(headers={"User-Agent": self.user_agent})
        scheme = self.client.server.scheme.replace("http", "ws")
        self.socket = await self.http.ws_connect(f"{scheme}://{self.server['endpoint']}/?v=8")
        assert (await self.next(8))["heartbeat_interval"] > 1000
        return self

    def identity(self) -> dict[str, Any]:
        """Return the payload of op 0."""
        return {
            "server_id": str(self.guild),
            "user_id": str(self.client.id),
            "session_id": self.state["session_id"],
            "token": self.server["token"],
            "max_dave_protocol_version": 1,
        }

    async def connect(self, mode: str = GCM) -> Self:
        """Connect completely: op 0, IP discovery, op 1."""
        await self.dial()
        await self.say(0, self.identity())
        self.ready = await self.next(2)
        await self.discover()
        await self.say(
            1, {"protocol": "udp", "data": {"address": "9.9.9.9", "port": 9, "mode": mode}}
        )
        described = await self.next(4)
        self.dave_version = described["dave_protocol_version"]
        self.crypt = PacketCipher(described["mode"], bytes(described["secret_key"]))
        return self

    async def discover(self) -> tuple[str, int]:
        """Run IP discovery, and return the client's own address."""
        if self.udp is None:
            loop = asyncio.get_running_loop()
            to = (self.ready["ip"], self.ready["port"])
            created = await loop.create_datagram_endpoint(lambda: self.datagrams, remote_addr=to)
            self.udp = created[0]
        self.udp.sendto(discovery(self.ready["ssrc"]))
        answer = await self.datagram()
        assert (len(answer), answer[:4]) == (74, b"\x00\x02\x00\x46")
        assert int.from_bytes(answer[4:8]) == self.ready["ssrc"]
        return answer[8:72].rstrip(b"\0").decode(), int.from_bytes(answer[72:])

    async def datagram(self, within: float = TIMEOUT_S) -> bytes:
        """Return the next datagram."""
        return await asyncio.wait_for(self.datagrams.came.get(), within)

    async def say(self, op: int, d: Any) -> None:
        """Send one message to the voice gateway."""
        assert self.socket is not None
        await self.socket.send_json({"op": op, "d": d})

    async def message(self, within: float = TIMEOUT_S) -> dict[str, Any] | None:
        """Return the next message, or None when the socket is closed."""
        assert self.socket is not None
        got = await asyncio.wait_for(self.socket.receive(), within)
        if got.type is not aiohttp.WSMsgType.TEXT:
            # Take the code from the message: `close_code` changes if the peer is gone before our
            # answer.
            self.code = got.data if got.type is aiohttp.WSMsgType.CLOSE else None
            return None
        reported = json.loads(got.data)
        self.told.append(reported)
        return reported

    async def next(self, op: int, within: float = TIMEOUT_S) -> Any:
        """Return the next message with this opcode. Keep earlier ones in `untold`."""
        for index, reported in enumerate(self.untold):
            if reported["op"] == op:
                return self.untold.pop(index)["d"]
        while True:
            reported = await self.message(within)
            if reported is None:
                raise AssertionError(f"closed by {self.code}")
            if reported["op"] == op:
                return reported["d"]
            self.untold.append(reported)

    async def closed(self) -> int | None:
        """Wait until the server closes the connection, and return the close code."""
        while await self.message() is not None:
            pass
        return self.code

    def frame(self, what: bytes, **more: Any) -> bytes:
        """Return one encrypted audio packet."""
        assert self.crypt is not None
        self.sequence += 1
        self.nonce += 1
        header = rtp(self.ready["ssrc"], self.sequence, **more)
        return self.crypt.seal(header, what, self.nonce.to_bytes(4))

    def send(self, what: bytes) -> None:
        """Send one audio packet."""
        assert self.udp is not None
        self.udp.sendto(self.frame(what))

    async def hear(self, within: float = TIMEOUT_S) -> tuple[int, bytes]:
        """Return the next audio packet of another client: its SSRC and content."""
        assert self.crypt is not None
        while True:
            data = await self.datagram(within)
            if data[:2] in (b"\x80\x78", b"\x80\xf8"):
                return int.from_bytes(data[8:12]), self.crypt.open(data)

    async def hears(self, other: "VoiceBot", what: bytes) -> None:
        """Send packets until another client receives one, because a new path may need a moment."""
        for _ in range(100):
            self.send(what)
            try:
                while await other.hear(0.1) != (self.ready["ssrc"], what):
                    pass
                return
            except TimeoutError:
                continue
        raise AssertionError("not heard")

    def drain(self) -> None:
        """Discard all received datagrams."""
        while not self.datagrams.came.empty():
            self.datagrams.came.get_nowait()

    async def close(self) -> None:
        """Close all connections."""
        if self.udp is not None:
            self.udp.close()
        if self.socket is not None:
            await self.socket.close()
        if self.http is not None:
            await self.http.close()
