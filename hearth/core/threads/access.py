"""Read access checks for channels and threads.

A snapshot holds an archived thread only while it is in use. Use
`ArchivedThreadCache.extend_snapshot` to add others.
"""

from collections.abc import Iterable

from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.permissions import P, has_message_access, resolve_permissions
from hearth.core.threads.models import Thread

NO_TIMEOUT_MS = 1 << 63
"""A time at which every timeout is over. A timeout hides nothing."""

_PRIVATE = int(ChannelType.PRIVATE_THREAD)


def can_read_channel(snapshot: Snapshot, user_id: int, channel_id: int) -> bool:
    """Return whether a user has access to the messages of a channel or thread of this snapshot."""
    member, channel = snapshot.members.get(user_id), snapshot.channel(channel_id)
    if member is None or channel is None:
        return False
    bits = resolve_permissions(snapshot, member, channel, NO_TIMEOUT_MS)
    return has_message_access(snapshot, member, channel, bits)


def can_view_channel(snapshot: Snapshot, member: Member, channel: Channel) -> bool:
    """Return whether a member sees a channel or thread."""
    return bool(resolve_permissions(snapshot, member, channel, NO_TIMEOUT_MS) & P.VIEW_CHANNEL)


def can_read_history(snapshot: Snapshot, member: Member, channel: Channel) -> bool:
    """Return whether a member may read messages that they did not receive live."""
    return bool(
        resolve_permissions(snapshot, member, channel, NO_TIMEOUT_MS) & P.READ_MESSAGE_HISTORY
    )


def can_view_private_threads(snapshot: Snapshot, member: Member, parent: Channel | None) -> bool:
    """Return whether a member sees all private threads of a channel.

    Only administrators see what is left of the private threads of a deleted channel (None).
    """
    if parent is None:
        return bool(resolve_permissions(snapshot, member, None, NO_TIMEOUT_MS) & P.ADMINISTRATOR)
    # A thread without members is visible by MANAGE_THREADS alone.
    probe = Channel(id=0, guild_id=parent.guild_id, type=_PRIVATE, name="", parent_id=parent.id)
    return can_view_channel(snapshot, member, probe)


def visible_threads(snapshot: Snapshot, member: Member, threads: Iterable[Thread]) -> list[Thread]:
    """Return the snapshot's `threads` that a member sees. A deleted channel has none."""
    visible: list[Thread] = []
    # Threads of one channel differ only in whether they are private, and whether the member is in.
    access_cache: dict[tuple[int | None, bool], bool] = {}
    capped = snapshot.sponsor_id(member.user_id) is not None
    for thread in threads:
        channel = thread.channel
        key = channel.parent_id, channel.type == _PRIVATE and not thread.admits(member.user_id)
        if capped or key not in access_cache:
            access_cache[key] = channel.parent_id in snapshot.channels and can_view_channel(
                snapshot, member, channel
            )
        if access_cache[key]:
            visible.append(thread)
    return visible
