"""Message log reads that a worker sends to the leader, which returns raw records."""

from collections.abc import Callable, Sequence

import msgspec
from msgspec import Struct

from hearth.actions.messages.render import decode_messages
from hearth.core.messages.log import MessageLog
from hearth.core.ports.errors import OutdatedDataError, StorageUnavailableError

UNAVAILABLE = b""
"""The response while the message store is unreachable."""

OUTDATED = b"\xc1"
"""The response for `OutdatedDataError`. MessagePack never uses this byte."""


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


class NewestRead(_Read, tag=5):
    """A request for a `NewestPage`."""

    channel_id: int
    limit: int


class AroundRead(_Read, tag=7):
    """A call of `MessageLog.page_around`."""

    channel_id: int
    id: int
    limit: int


class NewestPage(Struct, array_like=True):
    """A channel's newest records, which are the same for every reader."""

    version: int
    """The channel's version, or 0 if it changed during the read."""
    limit: int
    records: list[bytes]
    unmarked: frozenset[int]
    """The messages without marks or a pin."""


LogRead = PageRead | FetchRead | ExtrasRead | MarksRead | CountRead | NewestRead | AroundRead

_decode: Callable[[bytes], LogRead] = msgspec.msgpack.Decoder(LogRead).decode


async def handle_log_read(log: MessageLog, frame: bytes) -> bytes:
    """Execute an encoded `LogRead` and return the encoded result."""
    try:
        return msgspec.msgpack.encode(await _execute(log, _decode(frame)))
    except OutdatedDataError:
        return OUTDATED
    except StorageUnavailableError:
        return UNAVAILABLE


async def _execute(log: MessageLog, read: LogRead) -> object:
    result: object
    match read:
        case PageRead():
            result = await log.page(
                read.channel_id, read.limit, before=read.before, after=read.after
            )
        case AroundRead():
            result = await log.page_around(read.channel_id, read.id, read.limit)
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
        case NewestRead():
            result = await _read_newest(log, read.channel_id, read.limit)
    return result


async def _read_newest(log: MessageLog, channel_id: int, limit: int) -> NewestPage:
    version = log.channel_version(channel_id)
    records = await log.page(channel_id, limit)
    ids = [message.id for message in decode_messages(records)]
    unmarked = frozenset(ids).difference(await log.load_marks(channel_id, ids, 0))
    is_unchanged = log.channel_version(channel_id) == version
    return NewestPage(version if is_unchanged else 0, limit, records, unmarked)
