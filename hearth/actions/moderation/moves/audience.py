"""Compares the audiences of a move's two ends, without stalling a large guild."""

from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.models import Snapshot
from hearth.core.guilds.readers import compare_readers
from hearth.core.messages.moves import get_root, lifts_age_restriction
from hearth.util.batches import paced


async def widens_audience(snapshot: Snapshot, *, source: Channel, target: Channel) -> bool:
    """Return whether permissions or the age gate keep somebody out of `source` alone."""
    is_lifted = lifts_age_restriction(snapshot, source=source, target=target)
    return is_lifted or await adds_readers(snapshot, source=source, target=target)


async def adds_readers(snapshot: Snapshot, *, source: Channel, target: Channel) -> bool:
    """Return whether somebody may read `target` who can't read `source`."""
    if source.type != ChannelType.PRIVATE_THREAD:
        async for reads_more in paced(
            compare_readers(snapshot, get_root(snapshot, target), source=source)
        ):
            if reads_more:
                return True
        return False
    if target.type != ChannelType.PRIVATE_THREAD or target.parent_id != source.parent_id:
        return True
    source_thread, target_thread = snapshot.thread(source.id), snapshot.thread(target.id)
    if source_thread is None or target_thread is None:
        return True
    readers = filter(target_thread.admits, target_thread.members)
    return not all(map(source_thread.admits, readers))
