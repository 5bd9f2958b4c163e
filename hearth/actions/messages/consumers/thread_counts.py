"""Thread message counters, maintained by the "unread" consumer.

Counters and cursor share a transaction, so each journal row counts exactly once.

Counting in the log would burden every backend and every ordinary message. Counting on demand would
scan whole threads and lose `total_message_sent`. Responses wait for this consumer, but events can
be a second behind.
"""

from msgspec.structs import replace

from hearth.core.messages.log import EntryKind, JournalRow
from hearth.core.threads.models import ThreadCount
from hearth.runtime.runtime import Runtime


async def compute_counts(runtime: Runtime, rows: list[JournalRow]) -> list[ThreadCount]:
    """Return the counters that these rows change."""
    channels = {entry[1] for row in rows for entry in row.entries}
    candidates = {channel for channel in channels if may_be_thread(runtime, channel)}
    if not candidates:
        return []
    before = {item.thread_id: item for item in await runtime.metadata.thread_counts(candidates)}
    after = dict(before)
    for row in rows if before else ():
        for kind, thread_id, message_id in row.entries:
            if thread_id in after:
                after[thread_id] = _apply_entry(after[thread_id], kind, message_id)
    return [item for item in after.values() if item != before[item.thread_id]]


def may_be_thread(runtime: Runtime, channel_id: int) -> bool:
    """Return False only if the cached snapshot shows that the channel is not a thread."""
    aggregate = runtime.aggregates.get(runtime.cached_aggregate_id_of(channel_id) or 0)
    return (
        aggregate is None
        or aggregate.snapshot is None
        or channel_id not in aggregate.snapshot.channels
    )


def _apply_entry(count: ThreadCount, kind: int, message_id: int) -> ThreadCount:
    step = int(message_id != count.starter_id)
    if kind in (EntryKind.CREATE, EntryKind.IMPORT):
        messages, sent = count.messages + step, count.sent + step
        return replace(count, messages=messages, sent=sent, last_id=max(count.last_id, message_id))
    if kind == EntryKind.RESTORE:
        return replace(count, messages=count.messages + step)
    if kind == EntryKind.DELETE:
        return replace(count, messages=max(0, count.messages - step))
    return count


async def publish(runtime: Runtime, counts: list[ThreadCount]) -> None:
    """Put stored counters into the snapshots of every process."""
    aggregates: dict[int, list[ThreadCount]] = {}
    for count in counts:
        if (key := await runtime.aggregate_id_of(count.thread_id)) is not None:
            aggregates.setdefault(key, []).append(count)
    for key, changed in aggregates.items():
        aggregate = await runtime.load_aggregate(key)
        if aggregate.snapshot is not None:
            runtime.publish(aggregate, changed)
