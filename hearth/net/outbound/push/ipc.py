"""The IPC protocol between the server and the push sender process.

Each frame is a four-byte length followed by a MessagePack Struct. The transport is an anonymous
socket pair, so no other process can connect.
"""

import asyncio
from collections.abc import Callable

from msgspec import Struct
from msgspec.msgpack import Decoder, Encoder

from hearth.core.notifications.push.ports import DeliveryResult, Device, Notification
from hearth.net.outbound.push.fcm import ServiceAccount
from hearth.net.outbound.push.payload import TextPolicy

FLUSH_DELAY_S = 0.01
"""How long frames are buffered, so that many share one write."""

MAX_FRAME_BYTES = 1 << 20
"""Real frames are at most a few kilobytes."""


class PushSenderConfig(Struct, frozen=True, array_like=True):
    """The first frame sent to the process: its settings and log level."""

    key: bytes
    origin: str
    contact: str | None
    text: TextPolicy
    account: ServiceAccount | None
    """The service account for Firebase."""
    allowed_hosts: tuple[str, ...]
    proxy: str | None
    level: int


class PushRequest(Struct, frozen=True, array_like=True, gc=False):
    """Send a notification to one device."""

    number: int
    device: Device
    notice: Notification


class PushResponse(Struct, frozen=True, array_like=True, gc=False):
    """The result of the request with this number."""

    number: int
    sent: DeliveryResult


CONFIG_DECODER = Decoder(PushSenderConfig)
REQUEST_DECODER = Decoder(PushRequest)
RESPONSE_DECODER = Decoder(PushResponse)
_encoder = Encoder()


def encode_frame(message: PushSenderConfig | PushRequest | PushResponse) -> bytes:
    """Encode a message with its length prefix. Raises UnicodeEncodeError."""
    data = _encoder.encode(message)
    return len(data).to_bytes(4, "big") + data


async def read_frame(reader: asyncio.StreamReader) -> bytes:
    """Return the next message.

    Raises EOFError at the end, ConnectionError, and ValueError if the message is too long.
    """
    size = int.from_bytes(await reader.readexactly(4), "big")
    if size > MAX_FRAME_BYTES:
        raise ValueError("The message is too long.")
    return await reader.readexactly(size)


class FrameBatcher:
    """Buffers frames for `FLUSH_DELAY_S`, then passes them to `write` together."""

    def __init__(self, write: Callable[[bytes], None]) -> None:
        self._write = write
        self._frames: list[bytes] = []

    def add(self, frame: bytes) -> None:
        """Buffer a frame for the next write."""
        if not self._frames:
            asyncio.get_running_loop().call_later(FLUSH_DELAY_S, self._flush)
        self._frames.append(frame)

    def _flush(self) -> None:
        frames, self._frames = self._frames, []
        self._write(b"".join(frames))
