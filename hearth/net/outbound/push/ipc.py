"""The messages between the server and the process that sends notifications.

Each message is a length of four bytes, and a Struct as MessagePack. The socket is an unnamed pair,
so nobody else can open it.
"""

import asyncio
from collections.abc import Callable

from msgspec import Struct
from msgspec.msgpack import Decoder, Encoder

from hearth.core.notifications.push.ports import DeliveryResult, Device, Notification
from hearth.net.outbound.push.fcm import ServiceAccount
from hearth.net.outbound.push.payload import TextPolicy

FLUSH_DELAY_S = 0.01
"""Time for which messages are gathered, so that many are one write."""

MAX_FRAME_BYTES = 1 << 20
"""Maximum length of a message. The longest real one has a notification of some kilobytes."""


class PushSenderConfig(Struct, frozen=True, array_like=True):
    """The first message to the process: its settings, and the level of the log."""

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
    """The result of the order with this number."""

    number: int
    sent: DeliveryResult


CONFIG_DECODER = Decoder(PushSenderConfig)
REQUEST_DECODER = Decoder(PushRequest)
RESPONSE_DECODER = Decoder(PushResponse)
_encoder = Encoder()


def encode_frame(message: PushSenderConfig | PushRequest | PushResponse) -> bytes:
    """Return a message with its length. Raises UnicodeEncodeError."""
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
    """Gathers frames, and gives those of `FLUSH_DELAY_S` to `write` together."""

    def __init__(self, write: Callable[[bytes], None]) -> None:
        self._write = write
        self._frames: list[bytes] = []

    def add(self, frame: bytes) -> None:
        """Write a frame soon."""
        if not self._frames:
            asyncio.get_running_loop().call_later(FLUSH_DELAY_S, self._flush)
        self._frames.append(frame)

    def _flush(self) -> None:
        frames, self._frames = self._frames, []
        self._write(b"".join(frames))
