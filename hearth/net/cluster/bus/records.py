"""The topics of the cluster bus, and the records in their streams.

Each guild, DM and user has a topic, and every process reads `BROADCAST`. An event travels on
exactly one topic.
"""

import msgspec
from msgspec import Struct

from hearth.core.ports.broker import Broker, Position, Topic
from hearth.core.threads.models import ThreadCount
from hearth.net.cluster.channel_heads import ChannelHead

AGGREGATE, USER, DIGEST = "aggregate", "user", "digest"

BROADCAST = Topic("broadcast", 0)

_COUNTER_BITS = 40


def aggregate_topic(aggregate_id: int) -> Topic:
    """Return the topic of a guild or DM."""
    return Topic(AGGREGATE, aggregate_id)


def digest_topic(guild_id: int) -> Topic:
    """Return the topic that summarizes a large guild's."""
    return Topic(DIGEST, guild_id)


def user_topic(user_id: int) -> Topic:
    """Return the topic of a user, to which any leader may publish."""
    return Topic(USER, user_id)


def with_epoch(epoch: int, counter: int) -> int:
    """Make one leader's counter comparable with those of the partition's other leaders."""
    return epoch << _COUNTER_BITS | counter


def epoch_of(number: int) -> int:
    """Return the epoch in a result of `with_epoch`."""
    return number >> _COUNTER_BITS


class _Record(Struct, array_like=True, gc=False):
    sequence: int
    """Orders an aggregate's records and snapshots, across epochs. 0 if no aggregate orders it."""


class Committed(_Record, tag=0):
    """A commit. On a user's topic, it has only that user's events."""

    commit: bytes
    undo: bytes = b""
    """The commit that reverts this one, with which a resuming session's gap is replayed."""


class HeadsChanged(_Record, tag=1):
    """New channel heads, which precede the events that are rendered with them."""

    heads: list[ChannelHead]


class Loaded(_Record, tag=2):
    """The state in which a leader loaded an aggregate. It precedes that leader's commits."""

    version: int
    fingerprint: bytes
    fingerprint_format: bytes
    counts: list[ThreadCount]
    heads: list[ChannelHead]


class Replayed(_Record, tag=3):
    """The events of a journal row that an earlier leader stored but did not publish."""

    row: int
    commit: bytes | None
    """None if the events are unknown, for example because their outlines have expired."""


class Interrupted(_Record, tag=4):
    """An earlier leader may have stored a change without publishing it.

    A replica finds out by its fingerprint. A reader without one must assume the worst.
    """


class Digest(_Record, tag=20):
    """Stands for a guild's entries from `after`, exclusive, to `last`, which change no state."""

    after: Position
    last: Position
    row: int = 0
    heads: dict[int, ChannelHead] = {}
    channels: dict[int, int] = {}
    """The channels whose history has changed, each with its newest new message or 0."""
    user_ids: set[int] = set()
    """The authors and the mentioned users."""
    role_ids: set[int] = set()
    oldest_edited_id: int = 0
    next_entry: bytes = b""
    """The entry after `last`, if every replica needs it."""


class Joined(_Record, tag=5):
    """Tells a user's workers to follow an aggregate from `sequence` on."""

    commit: bytes
    """Has only the entity that gives the user access."""


class DmChanged(_Record, tag=6):
    """Tells a login in progress, which may not follow its DMs yet, to list them again."""


class Invalidated(_Record, tag=7):
    """Broadcasts the part of a commit that any process may have cached."""

    producer: int
    partition: int
    commit: bytes


class TakenOver(_Record, tag=8):
    """Broadcasts that the previous leader of some partitions has failed."""

    epochs: dict[int, int]
    unrecoverable: list[int]
    """The partitions whose unpublished messages are unknown."""
    user_ids: set[int] | None = None
    """The users whose profile or tokens it may have changed without a broadcast, if known."""


class Progress(_Record, tag=9):
    """Broadcasts the last published journal row of partitions, which bounds a later replay."""

    rows: dict[int, int]


Record = (
    Committed
    | HeadsChanged
    | Loaded
    | Replayed
    | Interrupted
    | Digest
    | Joined
    | DmChanged
    | Invalidated
    | TakenOver
    | Progress
)


class Entry(Struct, array_like=True, gc=False):
    """One stream entry: the records that one batch has for one topic."""

    row: int
    """An aggregate's stream has all of its messages up to this row of its partition's journal."""
    records: list[Record]
    """Empty if only the position has changed, after the broker lost the stream."""
    is_digested: bool = False
    """Whether this leader covers all of the topic's later entries with digests."""
    producer: int = 0
    batch: int = 0
    """Identifies the entry if its producer repeats it to a broker that has lost the first copy."""


_decode = msgspec.msgpack.Decoder(Entry).decode


def decode_entry(data: bytes) -> Entry | None:
    """Decode an entry, or return None if only a newer version can."""
    try:
        return _decode(data)
    except msgspec.DecodeError:
        return None


def begins_history(record: Record) -> bool:
    """Return whether a DM had no message before the first record of its stream."""
    return isinstance(record, Loaded) and not any(head.last_id for head in record.heads)


async def read_entry(broker: Broker, topic: Topic, position: Position) -> Entry | None:
    """Return the entry at a position, if the broker still has it."""
    if not position.offset:
        return None
    found = await broker.read(topic, Position(position.generation, position.offset - 1), 1)
    return decode_entry(found[0]) if found else None


async def read_back(
    broker: Broker, topic: Topic, last: Position, sequence: int
) -> list[Entry] | None:
    """Return the entries from the one with `sequence` to `last`, or None if some are gone."""
    entries: list[Entry] = []
    for offset in range(last.offset, 0, -1):
        entry = await read_entry(broker, topic, Position(last.generation, offset))
        if entry is None:
            return None
        entries.append(entry)
        if entry.records[0].sequence <= sequence:
            break
    return entries[::-1]
