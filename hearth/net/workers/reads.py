"""Reads of the message log that a worker asks the owner for. The owner sends records as stored."""

from collections.abc import Callable, Sequence

import msgspec
from msgspec import Struct

from hearth.core.ports.message_log import MessageLog


class _Read(Struct, array_like=True, gc=False):
    """The arguments of a method of `MessageLog`."""


class Page(_Read, tag=0):
    """A call of `MessageLog.page`."""

    channel_id: int
    limit: int
    before: int | None
    after: int | None


class Fetch(_Read, tag=1):
    """A call of `MessageLog.fetch`."""

    places: Sequence[tuple[int, int]]


class Extras(_Read, tag=2):
    """A call of `MessageLog.attached`."""

    channel_id: int
    ids: Sequence[int]
    user_id: int
    cold: bool


class Marked(_Read, tag=3):
    """A call of `MessageLog.marked`."""

    channel_id: int
    id: int
    name: bytes
    after: int
    limit: int


class Count(_Read, tag=4):
    """A call of `MessageLog.count_after`."""

    channel_id: int
    after: int
    most: int


Read = Page | Fetch | Extras | Marked | Count

_decode: Callable[[bytes], Read] = msgspec.msgpack.Decoder(Read).decode


async def answer_read(log: MessageLog, frame: bytes) -> bytes:
    """Return the packed result of a packed `Read`."""
    found: object
    match read := _decode(frame):
        case Page():
            found = await log.page(
                read.channel_id, read.limit, before=read.before, after=read.after
            )
        case Fetch():
            found = await log.fetch(read.places)
        case Extras():
            found = await log.attached(read.channel_id, read.ids, read.user_id, cold=read.cold)
        case Marked():
            found = await log.marked(read.channel_id, read.id, read.name, read.after, read.limit)
        case Count():
            found = await log.count_after(read.channel_id, read.after, read.most)
    return msgspec.msgpack.encode(found)
