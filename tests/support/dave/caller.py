"""A `VoiceBot` that takes part in the key exchange of an encrypted call."""

import asyncio
import json
from base64 import b64decode, b64encode
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Self

import aiohttp

from tests.support.dave.session import DaveClient, Response
from tests.support.harness import Client
from tests.support.voice_bot import GCM, TIMEOUT_S, VoiceBot


class DaveCaller(VoiceBot):
    """With `dave_json`, it signals like the web client. Otherwise, like a bot library."""

    dave: DaveClient

    def __init__(self, client: Client, guild: int, *, dave_json: bool, version: int = 1) -> None:
        super().__init__(client, guild)
        self.dave_json, self.version = dave_json, version
        self.status: dict[str, Any] = {}
        self.seq = 0
        self.reader: asyncio.Task[int | None] | None = None

    def identity(self) -> dict[str, Any]:
        fields = {"max_dave_protocol_version": self.version, "dave_json": self.dave_json}
        return super().identity() | fields

    async def connect(self, mode: str = GCM) -> Self:
        """Connect, and keep responding in the background."""
        self.dave = DaveClient(self.client.id, int(self.state["channel_id"]))
        await super().connect(mode)
        self.reader = asyncio.create_task(self.closed())
        return self

    async def reconnect(self) -> Self:
        """Wait for a new token, and connect with it."""
        self.server = await self.client.event("VOICE_SERVER_UPDATE")
        await self.close()
        self.udp = self.http = None
        self.drain()
        return await self.connect()

    async def drop_socket(self) -> None:
        """Lose the socket without leaving the call."""
        assert self.socket is not None
        await self._stop_reading()
        await self.socket.close(code=4000)

    async def resume(self) -> None:
        """Resume on a new socket."""
        await self.dial()
        await self.say(7, self.identity() | {"seq_ack": self.seq})
        await self.next(9)
        self.reader = asyncio.create_task(self.closed())

    async def close_code(self) -> int | None:
        """Wait until the server closes the socket."""
        assert self.reader is not None
        return await asyncio.wait_for(self.reader, TIMEOUT_S)

    async def closed(self) -> int | None:
        while True:
            try:
                if await self.message(5) is None:
                    return self.code
            except TimeoutError:
                await self.say(3, {"t": 0, "seq_ack": self.seq})

    async def message(self, within: float = TIMEOUT_S) -> dict[str, Any] | None:
        assert self.socket is not None
        frame = await self.socket.receive(within)
        message: dict[str, Any]
        if frame.type is aiohttp.WSMsgType.BINARY:
            assert not self.dave_json
            data = frame.data
            message = {"seq": int.from_bytes(data[:2]), "op": data[2], "d": data[3:]}
        elif frame.type is aiohttp.WSMsgType.TEXT:
            message = json.loads(frame.data)
            if message["op"] in (25, 27, 29, 30):
                assert self.dave_json
                fields = {name: b64decode(value) for name, value in message["d"].items()}
                message["d"] = fields if "proposals" in fields else fields["data"]
        else:
            self.code = frame.data if frame.type is aiohttp.WSMsgType.CLOSE else None
            return None
        self.told.append(message)
        self.seq, op = message.get("seq", self.seq), message["op"]
        d = self.told[-1]["d"]
        if op == 102:
            self.status = d
        is_start = op == 4 and d["dave_protocol_version"] and not self.dave_json
        with suppress(ConnectionError):  # The close code is still to be read.
            await self.respond(*(self.dave.reset() if is_start else self.dave.receive(op, d)))
        return message

    async def respond(self, *responses: Response) -> None:
        """Send DAVE messages in this client's format."""
        assert self.socket is not None
        for op, d in responses:
            if not isinstance(d, bytes):
                await self.say(op, d)
            elif self.dave_json:
                await self.say(op, {"data": b64encode(d).decode()})
            else:
                await self.socket.send_bytes(op.to_bytes(1) + d)

    async def tell(self, listener: "DaveCaller", frame: bytes) -> bytes:
        """Check that a listener decrypts a frame. Return it as the media server saw it."""
        encrypted = self.dave.encrypt(frame)
        await self.hears(listener, encrypted)
        assert listener.dave.decrypt(self.client.id, encrypted) == frame
        return encrypted

    async def _stop_reading(self) -> None:
        if self.reader is not None:
            self.reader.cancel()
            await asyncio.wait([self.reader])

    async def close(self) -> None:
        await self._stop_reading()
        await super().close()


async def until(check: Callable[[], object]) -> None:
    """Wait for the background readers to make a condition true."""
    async with asyncio.timeout(TIMEOUT_S):
        while not check():  # noqa: ASYNC110
            await asyncio.sleep(0.01)


async def wait_for_group(*callers: DaveCaller) -> None:
    """Wait until exactly these callers are a group with one privacy code."""
    user_ids = {caller.client.id for caller in callers}
    await until(
        lambda: (
            all(caller.dave.roster == user_ids for caller in callers)
            and len({caller.dave.session.voice_privacy_code for caller in callers}) == 1
        )
    )
