"""Compares who can read two channels of a guild."""

from collections.abc import Iterator

from msgspec.structs import replace

from hearth.core.guilds.channels import Channel
from hearth.core.guilds.member_table import scan_traits
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.permissions import P, has_message_access, resolve_permissions
from hearth.core.threads.access import NO_TIMEOUT_MS


def has_other_readers(snapshot: Snapshot, channel: Channel, *, source: Channel) -> bool:
    """Return whether a member, or a newcomer, can read more of `channel` than of `source`."""
    return any(compare_readers(snapshot, channel, source=source))


def compare_readers(snapshot: Snapshot, channel: Channel, *, source: Channel) -> Iterator[bool]:
    """Yield the answers to `has_other_readers` member by member, so that a caller can pause."""
    guild = snapshot.required_guild
    if source.is_thread:
        source = snapshot.channels[source.parent_id or 0]
    if channel.id == source.id:
        return

    def reads_more(member: Member) -> bool:
        return bool(_access(snapshot, member, channel) & ~_access(snapshot, member, source))

    special_ids = {overwrite.id for overwrite in (*channel.overwrites, *source.overwrites)}
    special_ids |= {guild.owner_id, *snapshot.integrations}
    for user_id in special_ids:
        if member := snapshot.members.get(user_id):
            yield reads_more(member)
    newcomer = Member(guild_id=guild.id, user_id=0, joined_at_ms=0)
    yield reads_more(newcomer)
    # The access of all others depends only on their roles.
    compared = {newcomer.roles}
    for user_id, traits in scan_traits(snapshot.members):
        if user_id in special_ids or traits.roles in compared:
            yield False
            continue
        compared.add(traits.roles)
        yield reads_more(replace(newcomer, roles=traits.roles))


def _access(snapshot: Snapshot, member: Member, channel: Channel) -> int:
    bits = resolve_permissions(snapshot, member, channel, NO_TIMEOUT_MS)
    if not has_message_access(snapshot, member, channel, bits):
        return 0
    return bits & (P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY)
