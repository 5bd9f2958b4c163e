"""Thread message counters, maintained by the "unread" consumer.

Counters and cursor share a transaction, so each journal row counts exactly once.

Counting in the log would burden every backend and every ordinary message. Counting on demand would
scan whole threads and lose `total_message_sent`. Responses wait for this consumer, but events can
be a second behind.
"""

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from hearth.actions.messages.consumers.journal import message_keys
from hearth.actions.messages.consumers.post_summaries import summarize_posts
from hearth.core.batches import batched
from hearth.core.messages.log import ADDITIONS, EntryKind, JournalRow
from hearth.core.threads.events import PostSummaryUpdate
from hearth.core.threads.models import ThreadCount
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime

PUBLISH_BATCH_SIZE = 100
"""A sweep can change a thousand posts at once, each with an event."""

CountChange = tuple[ThreadCount, ThreadCount]
"""A thread's counters before and after."""


async def compute_counts(runtime: Runtime, rows: list[JournalRow]) -> list[CountChange]:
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
    changed = message_keys(rows, {*ADDITIONS, EntryKind.UPDATE, EntryKind.DELETE})
    changed_ids = {thread_id for thread_id, _ in changed}
    posts = [item for item in after.values() if item.is_post and item.thread_id in changed_ids]
    after |= {item.thread_id: item for item in await summarize_posts(runtime, posts, changed)}
    return pair_changed(before.values(), after.values())


def pair_changed(before: Iterable[ThreadCount], after: Iterable[ThreadCount]) -> list[CountChange]:
    """Return the counters that differ between two lists of the same threads."""
    return [(old, new) for old, new in zip(before, after, strict=True) if old != new]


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
        # A moved message is new to its thread, and sweeps find threads by `last_id`.
        last_id = max(count.last_id, message_id)
        return replace(count, messages=count.messages + step, last_id=last_id)
    if kind == EntryKind.DELETE:
        return replace(count, messages=max(0, count.messages - step))
    return count


async def publish(runtime: Runtime, changes: list[CountChange]) -> None:
    """Put stored counters into the snapshots of every process, and tell users about summaries."""
    aggregates: dict[int, list[CountChange]] = {}
    for old, new in changes:
        if (key := await runtime.aggregate_id_of(new.thread_id)) is not None:
            aggregates.setdefault(key, []).append((old, new))
    for key, changed in aggregates.items():
        aggregate = await runtime.load_aggregate(key)
        for batch in batched(changed, PUBLISH_BATCH_SIZE):
            await _publish_batch(runtime, aggregate, batch)
            if len(changed) > PUBLISH_BATCH_SIZE:
                await runtime.load.yield_if_due(low_priority=False)


async def _publish_batch(
    runtime: Runtime, aggregate: Aggregate, changes: Sequence[CountChange]
) -> None:
    outdated = [(old, new) for old, new in changes if old.summary != new.summary]
    # An event needs its thread in memory. First summaries come in thousands, so they load none.
    await runtime.archived_threads.load(
        aggregate, *(old.thread_id for old, _ in outdated if old.is_summarized)
    )
    if (snapshot := aggregate.snapshot) is None:
        return
    events: list[PostSummaryUpdate] = []
    for old, new in outdated:
        if (thread := snapshot.thread(new.thread_id)) is not None:
            # Only a forum's list is loaded anew whenever it is opened.
            ignores_focus = old.solved != new.solved or bool(thread.channel.contact)
            events.append(PostSummaryUpdate(new.thread_id, ignores_focus=ignores_focus))
    runtime.publish(aggregate, [new for _, new in changes], events=events)
