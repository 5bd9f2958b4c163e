"""Channel visibility as bit sets, and the channels that a change reveals or hides.

Bit i stands for channel i of the `VisibilityIndex`. The result matches VIEW_CHANNEL in
`resolve_permissions`, but is much faster for many channels. Threads have no bits: see
`core/threads/access.py`.
"""

from functools import lru_cache

from msgspec import Struct

from hearth.core.empty import EMPTY
from hearth.core.guilds.channel_table import unpack_channels
from hearth.core.guilds.channels import Channel, ChannelType, OverwriteType
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.ids import find_id
from hearth.core.permissions import P

_MEMBER = int(OverwriteType.MEMBER)
"""Looking up an enum's member for each overwrite would take a fifth of a rebuild."""

_NOBODY = frozenset[int]()
"""Shared, because each empty set takes 216 bytes."""


class PermissionTable(Struct, frozen=True):
    """One permission in the channels where it matters.

    Each entry has three sets of channels: those where the role itself allows the permission (all or
    none), those where no overwrite denies it, and those where an overwrite allows it.
    """

    everyone: tuple[int, int, int]
    roles: dict[int, tuple[int, int, int]]
    members: dict[int, tuple[int, int, int]]


class VisibilityIndex(Struct, frozen=True):
    """Immutable tables precomputed from a guild's channels and roles.

    `channel_ids` is sorted, so a new channel does not shift existing bits. `voice` holds the voice
    and stage channels, whose messages also need CONNECT. `special_users` are those whose visibility
    depends on more than their roles. `sponsors` maps each capped bot to the member who added it, if
    any.
    """

    channel_ids: tuple[int, ...]
    all_channels: int
    guild_id: int
    owner_id: int
    administrators: frozenset[int]
    view: PermissionTable
    connect: PermissionTable
    voice: int
    special_users: frozenset[int]
    sponsors: dict[int, Member | None] = {}
    overwrite_count: int = 0

    def bit(self, channel_id: int) -> int:
        """Return the bit of a channel, or 0 for an unknown channel."""
        index = find_id(self.channel_ids, channel_id)
        return 0 if index is None else 1 << index

    def ids(self, visible: int) -> list[int]:
        """Return the IDs of a set of channels, ascending."""
        channel_ids = self.channel_ids
        result: list[int] = []
        while visible:
            low = visible & -visible
            result.append(channel_ids[low.bit_length() - 1])
            visible ^= low
        return result


def build_visibility(snapshot: Snapshot) -> VisibilityIndex:
    """Build the index. Call this after each change to the guild, its channels or its roles.

    A full rebuild takes under a millisecond for 200 channels with five overwrites each.
    """
    by_id = unpack_channels(snapshot.channels)
    channel_ids = tuple(sorted(by_id))
    channels = [by_id[channel_id] for channel_id in channel_ids]
    voice = 0
    special_users: set[int] = set()
    for i, channel in enumerate(channels):
        if channel.type in (ChannelType.GUILD_VOICE, ChannelType.GUILD_STAGE_VOICE):
            voice |= 1 << i
        for overwrite in channel.overwrites:
            if overwrite.type == _MEMBER:
                special_users.add(overwrite.id)
    sponsors = {bot: snapshot.members.get(user) for bot, user in snapshot.sponsors().items()}
    return VisibilityIndex(
        channel_ids=channel_ids,
        all_channels=(1 << len(channel_ids)) - 1,
        guild_id=snapshot.required_guild.id,
        owner_id=snapshot.required_guild.owner_id,
        administrators=frozenset(
            role.id for role in snapshot.roles.values() if role.permissions & P.ADMINISTRATOR
        )
        or _NOBODY,
        view=_build_table(snapshot, channels, P.VIEW_CHANNEL, -1),
        connect=_build_table(snapshot, channels, P.CONNECT, voice),
        voice=voice,
        special_users=frozenset(special_users | sponsors.keys()) or _NOBODY,
        sponsors=sponsors or EMPTY,
        overwrite_count=sum(len(channel.overwrites) for channel in channels),
    )


def _build_table(
    snapshot: Snapshot, channels: list[Channel], permission: int, mask: int
) -> PermissionTable:
    """Build one permission's table. It is valid only for the channels in `mask`."""
    guild_id = snapshot.required_guild.id
    all_channels = (1 << len(channels)) - 1
    everyone_allow = everyone_deny = 0
    role_allow: dict[int, int] = {}
    role_deny: dict[int, int] = {}
    member_allow: dict[int, int] = {}
    member_deny: dict[int, int] = {}
    for i, channel in enumerate(channels):
        bit = 1 << i
        if not mask & bit:
            continue
        for overwrite in channel.overwrites:
            target = overwrite.id
            if overwrite.type == _MEMBER:
                allow, deny = member_allow, member_deny
            elif target == guild_id:
                if overwrite.deny & permission:
                    everyone_deny |= bit
                if overwrite.allow & permission:
                    everyone_allow |= bit
                continue
            else:
                allow, deny = role_allow, role_deny
            if overwrite.deny & permission:
                deny[target] = deny.get(target, 0) | bit
            if overwrite.allow & permission:
                allow[target] = allow.get(target, 0) | bit
    granting_roles = {role.id for role in snapshot.roles.values() if role.permissions & permission}
    table = PermissionTable(
        everyone=(
            all_channels if guild_id in granting_roles else 0,
            all_channels ^ everyone_deny,
            everyone_allow,
        ),
        roles={
            role_id: (
                all_channels if role_id in granting_roles else 0,
                all_channels ^ role_deny.get(role_id, 0),
                role_allow.get(role_id, 0),
            )
            for role_id in (granting_roles | role_allow.keys() | role_deny.keys()) - {guild_id}
        },
        members={
            user_id: (0, all_channels ^ member_deny.get(user_id, 0), member_allow.get(user_id, 0))
            for user_id in member_allow.keys() | member_deny.keys()
        },
    )
    return table if table.roles or table.members else _uniform_table(table.everyone)


@lru_cache(256)
def _uniform_table(everyone: tuple[int, int, int]) -> PermissionTable:
    """Return a table that treats all members alike. Many small guilds share one."""
    return PermissionTable(everyone, EMPTY, EMPTY)


def _granted_channels(
    table: PermissionTable, roles: frozenset[int] | tuple[int, ...], user_id: int
) -> int:
    base, everyone_keep, everyone_allow = table.everyone
    keep = -1
    allow = 0
    rows = table.roles
    for role_id in roles:
        row = rows.get(role_id)
        if row is not None:
            base |= row[0]
            keep &= row[1]
            allow |= row[2]
    granted = (base & everyone_keep | everyone_allow) & keep | allow
    row = table.members.get(user_id)
    return granted if row is None else granted & row[1] | row[2]


def visible_channels(
    visibility: VisibilityIndex, roles: frozenset[int] | tuple[int, ...], user_id: int
) -> int:
    """Return the channels that a user with these roles can see.

    This matches VIEW_CHANNEL in `resolve_permissions`. Timeouts hide no channels.
    """
    visible = _uncapped_channels(visibility, roles, user_id)
    if user_id not in visibility.sponsors:
        return visible
    sponsor = visibility.sponsors[user_id]
    return (
        0
        if sponsor is None
        else visible & _uncapped_channels(visibility, sponsor.roles, sponsor.user_id)
    )


def _uncapped_channels(
    visibility: VisibilityIndex, roles: frozenset[int] | tuple[int, ...], user_id: int
) -> int:
    if _is_administrator(visibility, roles, user_id):
        return visibility.all_channels
    return _granted_channels(visibility.view, roles, user_id)


def message_access(
    visibility: VisibilityIndex, roles: frozenset[int] | tuple[int, ...], user_id: int, visible: int
) -> int:
    """Return the subset of `visible` whose messages the user can access.

    This matches `permissions.has_message_access`.
    """
    if (sponsor := visibility.sponsors.get(user_id)) is not None:
        visible = message_access(visibility, sponsor.roles, sponsor.user_id, visible)
    voice = visible & visibility.voice
    if not voice or _is_administrator(visibility, roles, user_id):
        return visible
    return visible & ~(voice & ~_granted_channels(visibility.connect, roles, user_id))


def _is_administrator(
    visibility: VisibilityIndex, roles: frozenset[int] | tuple[int, ...], user_id: int
) -> bool:
    """Return whether a user owns the guild or is an administrator."""
    administrators = visibility.administrators
    return user_id == visibility.owner_id or (
        bool(administrators)
        and (visibility.guild_id in administrators or not administrators.isdisjoint(roles))
    )


def cohort_key(
    visibility: VisibilityIndex, guild: Guild, member: Member
) -> tuple[int, ...] | tuple[int, tuple[int, ...]]:
    """Return a key that is equal for members who see the same channels.

    Usually the key is the set of roles. The owner, users with overwrites of their own and capped
    bots have keys of their own.
    """
    user_id = member.user_id
    if user_id == guild.owner_id or user_id in visibility.special_users:
        # The roles are part of the key, because new roles can change what the user sees.
        return (user_id, member.roles)
    return member.roles


def diff_visibility(
    before: VisibilityIndex, visible_before: int, after: VisibilityIndex, visible_after: int
) -> tuple[list[int], list[int]]:
    """Return the IDs of the channels that a user gained and lost, ascending.

    New channels count as gained, and deleted ones as lost.
    """
    if before.channel_ids == after.channel_ids:
        changed = visible_before ^ visible_after
        return after.ids(changed & visible_after), before.ids(changed & visible_before)
    old_ids = before.ids(visible_before)
    new_ids = after.ids(visible_after)
    common = set(old_ids).intersection(new_ids)
    return [i for i in new_ids if i not in common], [i for i in old_ids if i not in common]


def sort_gained(channels: list[Channel]) -> list[Channel]:
    """Return channels in the order in which sessions gain them: categories first.

    No channel is shown without its category, so sessions lose them by `sort_lost`.
    """
    return sorted(channels, key=lambda channel: channel.type != ChannelType.GUILD_CATEGORY)


def sort_lost(channels: list[Channel]) -> list[Channel]:
    """Return channels in the order in which sessions lose them: categories last."""
    return sorted(channels, key=lambda channel: channel.type == ChannelType.GUILD_CATEGORY)
