"""Message log reads that a worker sends to the leader, which returns raw records."""

from collections.abc import Callable, Sequence

import msgspec
from msgspec import Struct

from hearth.core.messages.log import MessageLog


class _Read(Struct, array_like=True, gc=False):
    """The arguments of a `MessageLog` method."""


class PageRead(_Read, tag=0):
    """A call of `MessageLog.page`."""

    channel_id: int
    limit: int
    before: int | None
    after: int | None


class FetchRead(_Read, tag=1):
    """A call of `MessageLog.fetch`."""

    places: Sequence[tuple[int, int]]


class ExtrasRead(_Read, tag=2):
    """A call of `MessageLog.load_marks`."""

    channel_id: int
    ids: Sequence[int]
    user_id: int
    cold: bool


class MarksRead(_Read, tag=3):
    """A call of `MessageLog.mark_users`."""

    channel_id: int
    id: int
    name: bytes
    after: int
    limit: int


class CountRead(_Read, tag=4):
    """A call of `MessageLog.count_after`."""

    channel_id: int
    after: int
    most: int


LogRead = PageRead | FetchRead | ExtrasRead | MarksRead | CountRead

_decode: Callable[[bytes], LogRead] = msgspec.msgpack.Decoder(LogRead).decode


async def handle_log_read(log: MessageLog, frame: bytes) -> bytes:
    """Execute an encoded `LogRead` and return the encoded result."""
    result: object
    match read := _decode(frame):
        case PageRead():
            result = await log.page(
                read.channel_id, read.limit, before=read.before, after=read.after
            )
        case FetchRead():
            result = await log.fetch(read.places)
        case ExtrasRead():
            result = await log.load_marks(read.channel_id, read.ids, read.user_id, cold=read.cold)
        case MarksRead():
            result = await log.mark_users(
                read.channel_id, read.id, read.name, read.after, read.limit
            )
        case CountRead():
            result = await log.count_after(read.channel_id, read.after, read.most)
    return msgspec.msgpack.encode(result)
