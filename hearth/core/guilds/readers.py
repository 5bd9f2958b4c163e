"""Finds who can read a channel, and compares the readers of two."""

from collections.abc import Iterable, Iterator
from functools import cache

from msgspec.structs import replace

from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.member_table import peek_member, scan_traits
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
    special_ids |= {guild.owner_id, *snapshot.integrations, *snapshot.guests}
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


def scan_readers(snapshot: Snapshot, channel: Channel) -> Iterator[int | None]:
    """Yield the IDs of those who can read a channel's history, and None for each other member.

    A private thread's readers are its members, although moderators can look into it. Guests are
    left out, because they read only what came after them.
    """

    def reads(member: Member | None) -> bool:
        if member is None or member.is_guest:
            return False
        return bool(_access(snapshot, member, channel) & P.READ_MESSAGE_HISTORY)

    thread = snapshot.thread(channel.id)
    if thread is not None and channel.type == ChannelType.PRIVATE_THREAD:
        candidates: Iterable[int | None] = [*thread.members]
    elif snapshot.guild is None:
        candidates = [*snapshot.members]
    else:
        candidates = _scan_by_roles(
            snapshot, snapshot.channels[channel.parent_id or 0] if thread else channel
        )
    for user_id in candidates:
        yield user_id if user_id and reads(peek_member(snapshot.members, user_id)) else None


def _scan_by_roles(snapshot: Snapshot, channel: Channel) -> Iterator[int | None]:
    """Yield each member's ID, or None if their roles already show that they can't see a channel."""
    guild = snapshot.required_guild
    special_ids = {guild.owner_id, *(overwrite.id for overwrite in channel.overwrites)}

    @cache
    def admits(roles: tuple[int, ...]) -> bool:
        member = Member(guild_id=guild.id, user_id=0, joined_at_ms=0, roles=roles)
        return bool(_access(snapshot, member, channel))

    for user_id, traits in scan_traits(snapshot.members):
        yield user_id if user_id in special_ids or admits(traits.roles) else None


def _access(snapshot: Snapshot, member: Member, channel: Channel) -> int:
    bits = resolve_permissions(snapshot, member, channel, NO_TIMEOUT_MS)
    if not has_message_access(snapshot, member, channel, bits):
        return 0
    return bits & (P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY)
