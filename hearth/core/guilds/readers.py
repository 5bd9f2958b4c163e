"""Compares who can read two channels of a guild."""

from hearth.core.guilds.channels import Channel
from hearth.core.guilds.member_table import scan_traits
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.permissions import P, has_message_access, resolve_permissions
from hearth.core.threads.access import NO_TIMEOUT_MS


def has_other_readers(snapshot: Snapshot, channel: Channel, *, source: Channel) -> bool:
    """Return whether a member, or a newcomer, can read more of `channel` than of `source`."""
    guild_id = snapshot.required_guild.id
    if source.is_thread:
        source = snapshot.channels[source.parent_id or 0]
    special_ids = {overwrite.id for overwrite in (*channel.overwrites, *source.overwrites)}
    special_ids |= {snapshot.required_guild.owner_id, *snapshot.integrations}
    readers = [snapshot.members[id] for id in special_ids if id in snapshot.members]
    # The access of all others depends only on their roles.
    role_sets = {each.roles for id, each in scan_traits(snapshot.members) if id not in special_ids}
    role_sets.add(())
    readers += [Member(guild_id=guild_id, user_id=0, joined_at_ms=0, roles=r) for r in role_sets]
    return any(
        _access(snapshot, each, channel) & ~_access(snapshot, each, source) for each in readers
    )


def _access(snapshot: Snapshot, member: Member, channel: Channel) -> int:
    bits = resolve_permissions(snapshot, member, channel, NO_TIMEOUT_MS)
    if not has_message_access(snapshot, member, channel, bits):
        return 0
    return bits & (P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY)
