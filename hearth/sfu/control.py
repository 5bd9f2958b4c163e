"""The messages between the server and a voice process.

Each message is a length of four bytes, and one of `Order` or `Word` as MessagePack. The socket is
an unnamed pair, so nobody else can open it.
"""

from asyncio import StreamReader

from msgspec import Struct
from msgspec.msgpack import Decoder, Encoder

from hearth.core.ports.voice import Kind, May, MediaSettings, Route, Stream

LONGEST_BYTES = 1 << 20
"""Maximum length of a message. The longest real one answers an offer of 64 KiB."""

HANDED_BYTES = 8 + 4096
"""Length of the data that accompanies a TCP connection: its number, and the bytes read so far."""


class _Message(Struct, frozen=True, array_like=True):
    pass


# Orders of the server


class Begin(_Message, frozen=True, tag="Begin"):
    """The first order: the settings, and the level of the log."""

    settings: MediaSettings
    level: int


class Join(_Message, frozen=True, tag="Join"):
    """Create a peer. The server chooses its number."""

    peer: int
    room_id: int
    user_id: int
    ssrc: int
    may: May


class Allow(_Message, frozen=True, tag="Allow"):
    """See `MediaPeer.allow`."""

    peer: int
    may: May


class Expect(_Message, frozen=True, tag="Expect"):
    """See `Media.expect`. Answered by `Answer`."""

    peer: int
    ask: int
    ip: str


class Select(_Message, frozen=True, tag="Select"):
    """See `Media.select`. Answered by `Answer`."""

    peer: int
    ask: int
    mode: str


class Offer(_Message, frozen=True, tag="Offer"):
    """See `MediaPeer.offer`. Answered by `Answer`."""

    peer: int
    ask: int
    sdp: str


class Label(_Message, frozen=True, tag="Label"):
    """See `MediaPeer.label`."""

    peer: int
    kinds: dict[str, Kind]


class Want(_Message, frozen=True, tag="Want"):
    """See `MediaPeer.want`."""

    peer: int
    others: int
    wanted: dict[int, int]
    pixels: dict[int, int]


class Leave(_Message, frozen=True, tag="Leave"):
    """See `MediaPeer.close`."""

    peer: int


class Check(_Message, frozen=True, tag="Check"):
    """See `Media.check`. Answered by `Answer`. It concerns no peer."""

    ask: int
    peer: int = 0


Order = Begin | Join | Allow | Expect | Select | Offer | Label | Want | Leave | Check


# Words of the voice process


class Answer(_Message, frozen=True, tag="Answer"):
    """The answer to an order, or one sentence that says why it failed."""

    ask: int
    text: str = ""
    key: bytes = b""
    routes: tuple[Route, ...] = ()
    refused: bool = False


class Spoke(_Message, frozen=True, tag="Spoke"):
    """See `MediaListener.speaking`."""

    peer: int
    flags: int


class Published(_Message, frozen=True, tag="Published"):
    """See `MediaListener.streams`. If `quiet`, the server only stores it."""

    peer: int
    streams: tuple[Stream, ...]
    quiet: bool


class Mapped(_Message, frozen=True, tag="Mapped"):
    """See `MediaListener.mapped`."""

    peer: int
    mid: str
    user_id: int | None
    ssrc: int
    kind: Kind


class Lost(_Message, frozen=True, tag="Lost"):
    """See `MediaListener.lost`."""

    peer: int
    why: str


class Demand(_Message, frozen=True, tag="Demand"):
    """See `MediaListener.demand`."""

    peer: int
    wanted: dict[int, int]


class Parted(_Message, frozen=True, tag="Parted"):
    """A TCP connection that the process took over has ended."""

    connection: int


class Pulse(_Message, frozen=True, tag="Pulse"):
    """The state of the process, sent each second. The first one says that it is ready."""

    rooms: int
    peers: int
    lag_s: float
    resident_bytes: int
    drops: int


Word = Answer | Spoke | Published | Mapped | Lost | Demand | Parted | Pulse

_encoder = Encoder()
ORDERS: Decoder[Order] = Decoder(Order)
WORDS: Decoder[Word] = Decoder(Word)


def frame(message: Order | Word) -> bytes:
    """Return a message with its length."""
    said = _encoder.encode(message)
    return len(said).to_bytes(4, "big") + said


async def whole(reader: StreamReader) -> bytes:
    """Return the next message.

    Raises EOFError at the end, ConnectionError, and ValueError if the message is too long.
    """
    size = int.from_bytes(await reader.readexactly(4), "big")
    if size > LONGEST_BYTES:
        raise ValueError("The message is too long.")
    return await reader.readexactly(size)
