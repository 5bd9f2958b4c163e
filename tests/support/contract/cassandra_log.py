"""Entries and grants for the Cassandra message log."""

import asyncio
from collections.abc import Iterable
from typing import Any

from msgspec.structs import replace

from hearth.core.cluster.partitions import PartitionGrant
from hearth.core.messages.log import ADDITIONS, EntryKind, LogEntry, MessageLog
from hearth.core.messages.models import Message, MessageReference
from hearth.core.messages.record import encode_record

GUILD, OTHER_GUILD, CHANNEL, ANN = 1, 2, 10, 7
"""The guilds' IDs are also their partitions."""


def resolve(outcome: Iterable[tuple[LogEntry, Exception | None]]) -> None:
    for entry, error in outcome:
        assert isinstance(entry.context, asyncio.Future)
        entry.context.set_result(error)


def entry(
    kind: EntryKind, id: int, text: str = "", channel: int = CHANNEL, reply_to: int = 0, **more: Any
) -> LogEntry:
    value = None
    if kind in ADDITIONS or kind is EntryKind.UPDATE:
        message = Message(id=id, channel_id=channel, author_id=ANN, type=0, content=text)
        if reply_to:
            message = replace(message, type=19, reference=MessageReference(channel, reply_to))
        value = encode_record(message)
    return LogEntry(kind, channel, id, value, **{"aggregate_id": GUILD, **more})


def put(log: MessageLog, change: LogEntry) -> asyncio.Future[Exception | None]:
    future = change.context = asyncio.get_running_loop().create_future()
    log.put(change)
    return future


async def put_all(log: MessageLog, changes: Iterable[LogEntry]) -> None:
    assert not any(await asyncio.gather(*(put(log, change) for change in changes)))


def grants(*partitions: int) -> list[PartitionGrant]:
    return [PartitionGrant(partition, 1, is_clean=False) for partition in partitions]
