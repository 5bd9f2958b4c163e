"""Counts the messages of threads, as a part of the consumer "unread".

The counters and the cursor are stored in one transaction, so each row of the journal counts once.
"""

from msgspec.structs import replace

from hearth.core.models.threads import ThreadCount
from hearth.core.ports.message_log import JournalRow, Kind
from hearth.world.world import World


async def counted(world: World, rows: list[JournalRow]) -> list[ThreadCount]:
    """Return the counters that these rows change."""
    channels = {entry[1] for row in rows for entry in row.entries}
    asked = {each for each in channels if may_be_thread(world, each)}
    if not asked:
        return []
    before = {each.thread_id: each for each in await world.directory.thread_counts(asked)}
    after = dict(before)
    for row in rows if before else ():
        for kind, thread_id, message_id in row.entries:
            if thread_id in after:
                after[thread_id] = _with(after[thread_id], kind, message_id)
    return [each for each in after.values() if each != before[each.thread_id]]


def may_be_thread(world: World, channel_id: int) -> bool:
    """Return whether a channel may be a thread, as far as memory tells."""
    home = world.homes.get(world.known_home_of(channel_id) or 0)
    return home is None or home.snapshot is None or channel_id not in home.snapshot.channels


def _with(count: ThreadCount, kind: int, message_id: int) -> ThreadCount:
    step = int(message_id != count.starter_id)
    if kind in (Kind.CREATE, Kind.IMPORT):
        messages, sent = count.messages + step, count.sent + step
        return replace(count, messages=messages, sent=sent, last_id=max(count.last_id, message_id))
    if kind == Kind.RESTORE:
        return replace(count, messages=count.messages + step)
    if kind == Kind.DELETE:
        return replace(count, messages=max(0, count.messages - step))
    return count


async def publish(world: World, counts: list[ThreadCount]) -> None:
    """Put stored counters into the snapshots of every process."""
    homes: dict[int, list[ThreadCount]] = {}
    for count in counts:
        if (key := await world.home_of(count.thread_id)) is not None:
            homes.setdefault(key, []).append(count)
    for key, changed in homes.items():
        home = await world.home(key)
        if home.snapshot is not None:
            world.publish(home, changed)
