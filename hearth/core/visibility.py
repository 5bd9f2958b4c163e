"""The channels that people see, and those that a change gives or takes.

Sets of channels are ints: bit i stands for channel i of the views. The result equals VIEW_CHANNEL
of `permissions.resolve`, but is much faster for many channels. Threads have no bits: see
`thread_access.py`.
"""

from msgspec import Struct

from hearth.core.models.channels import Channel, ChannelType, OverwriteType
from hearth.core.models.guilds import Guild, Snapshot
from hearth.core.models.members import Member
from hearth.core.permissions import P


class Table(Struct, frozen=True):
    """One permission in the channels where it matters.

    Each entry has three sets of channels: those where the role itself allows the permission (all or
    none), those where no overwrite denies it, and those where an overwrite allows it.
    """

    everyone: tuple[int, int, int]
    roles: dict[int, tuple[int, int, int]]
    members: dict[int, tuple[int, int, int]]


class Views(Struct, frozen=True):
    """Tables computed in advance from the channels and roles of a guild. They never change.

    `channel_ids` are ascending, so a new channel keeps the bits of older ones. `voice` are the
    voice and stage channels, whose messages need CONNECT as well. `alone` are users whose view
    depends on more than their roles. `sponsors` has for each capped bot the member who added it, if
    there is one.
    """

    channel_ids: tuple[int, ...]
    indices: dict[int, int]
    everything: int
    guild_id: int
    owner_id: int
    administrators: frozenset[int]
    view: Table
    connect: Table
    voice: int
    alone: frozenset[int]
    sponsors: dict[int, Member | None] = {}

    def bit(self, channel_id: int) -> int:
        """Return the bit of a channel, or 0 for an unknown channel."""
        index = self.indices.get(channel_id)
        return 0 if index is None else 1 << index

    def ids(self, sight: int) -> list[int]:
        """Return the IDs of a set of channels, ascending."""
        channel_ids = self.channel_ids
        found: list[int] = []
        while sight:
            low = sight & -sight
            found.append(channel_ids[low.bit_length() - 1])
            sight ^= low
        return found


def tables(snapshot: Snapshot) -> Views:
    """Compute the views of a snapshot, after each change of its guild, channels or roles.

    For 200 channels with five overwrites each this takes less than a millisecond, so everything is
    computed again.
    """
    channels = snapshot.channels
    channel_ids = tuple(sorted(channels))
    voice = 0
    alone: set[int] = set()
    for i, channel_id in enumerate(channel_ids):
        channel = channels[channel_id]
        if channel.type in (ChannelType.GUILD_VOICE, ChannelType.GUILD_STAGE_VOICE):
            voice |= 1 << i
        for overwrite in channel.overwrites:
            if overwrite.type == OverwriteType.MEMBER:
                alone.add(overwrite.id)
    sponsors = {bot: snapshot.members.get(user) for bot, user in snapshot.sponsors().items()}
    return Views(
        channel_ids=channel_ids,
        indices={channel_id: i for i, channel_id in enumerate(channel_ids)},
        everything=(1 << len(channel_ids)) - 1,
        guild_id=snapshot.the_guild.id,
        owner_id=snapshot.the_guild.owner_id,
        administrators=frozenset(
            role.id for role in snapshot.roles.values() if role.permissions & P.ADMINISTRATOR
        ),
        view=_table(snapshot, channel_ids, P.VIEW_CHANNEL, -1),
        connect=_table(snapshot, channel_ids, P.CONNECT, voice),
        voice=voice,
        alone=frozenset(alone | sponsors.keys()),
        sponsors=sponsors,
    )


def _table(snapshot: Snapshot, channel_ids: tuple[int, ...], permission: int, wanted: int) -> Table:
    """Build the table of one permission; it is right for the channels whose bits are `wanted`."""
    channels = snapshot.channels
    guild_id = snapshot.the_guild.id
    everything = (1 << len(channel_ids)) - 1
    everyone_allow = everyone_deny = 0
    role_allow: dict[int, int] = {}
    role_deny: dict[int, int] = {}
    member_allow: dict[int, int] = {}
    member_deny: dict[int, int] = {}
    for i, channel_id in enumerate(channel_ids):
        bit = 1 << i
        if not wanted & bit:
            continue
        for overwrite in channels[channel_id].overwrites:
            target = overwrite.id
            if overwrite.type == OverwriteType.MEMBER:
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
    given = {role.id for role in snapshot.roles.values() if role.permissions & permission}
    return Table(
        everyone=(
            everything if guild_id in given else 0,
            everything ^ everyone_deny,
            everyone_allow,
        ),
        roles={
            role_id: (
                everything if role_id in given else 0,
                everything ^ role_deny.get(role_id, 0),
                role_allow.get(role_id, 0),
            )
            for role_id in (given | role_allow.keys() | role_deny.keys()) - {guild_id}
        },
        members={
            user_id: (0, everything ^ member_deny.get(user_id, 0), member_allow.get(user_id, 0))
            for user_id in member_allow.keys() | member_deny.keys()
        },
    )


def _where(table: Table, roles: frozenset[int] | tuple[int, ...], user_id: int) -> int:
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
    where = (base & everyone_keep | everyone_allow) & keep | allow
    row = table.members.get(user_id)
    return where if row is None else where & row[1] | row[2]


def sight(views: Views, roles: frozenset[int] | tuple[int, ...], user_id: int) -> int:
    """Return the channels that a user with these roles sees.

    The answer equals VIEW_CHANNEL of `resolve` in every channel. Timeouts hide no channels.
    """
    seen = _own_sight(views, roles, user_id)
    if user_id not in views.sponsors:
        return seen
    sponsor = views.sponsors[user_id]
    return 0 if sponsor is None else seen & _own_sight(views, sponsor.roles, sponsor.user_id)


def _own_sight(views: Views, roles: frozenset[int] | tuple[int, ...], user_id: int) -> int:
    if _has_everything(views, roles, user_id):
        return views.everything
    return _where(views.view, roles, user_id)


def message_access(
    views: Views, roles: frozenset[int] | tuple[int, ...], user_id: int, seen: int
) -> int:
    """Return those of the channels `seen` by a user whose messages the user has access to.

    Equal to `permissions.has_message_access` in every channel.
    """
    if (sponsor := views.sponsors.get(user_id)) is not None:
        seen = message_access(views, sponsor.roles, sponsor.user_id, seen)
    voice = seen & views.voice
    if not voice or _has_everything(views, roles, user_id):
        return seen
    return seen & ~(voice & ~_where(views.connect, roles, user_id))


def _has_everything(views: Views, roles: frozenset[int] | tuple[int, ...], user_id: int) -> bool:
    """Return whether a user owns the guild or is an administrator."""
    administrators = views.administrators
    return user_id == views.owner_id or (
        bool(administrators)
        and (views.guild_id in administrators or not administrators.isdisjoint(roles))
    )


def cohort_key(
    views: Views, guild: Guild, member: Member
) -> tuple[int, ...] | tuple[int, tuple[int, ...]]:
    """Return a key that is equal for members who see the same channels.

    Usually the key is the set of roles. The owner, users with overwrites of their own and capped
    bots have keys of their own.
    """
    user_id = member.user_id
    if user_id == guild.owner_id or user_id in views.alone:
        # The roles are part of the key, because new roles can change what the user sees.
        return (user_id, member.roles)
    return member.roles


def changes(
    before: Views, seen_before: int, after: Views, seen_after: int
) -> tuple[list[int], list[int]]:
    """Return the IDs of the channels that a user gained and lost, ascending.

    New channels count as gained, and deleted ones as lost.
    """
    if before.channel_ids == after.channel_ids:
        moved = seen_before ^ seen_after
        return after.ids(moved & seen_after), before.ids(moved & seen_before)
    had = before.ids(seen_before)
    has = after.ids(seen_after)
    kept = set(had).intersection(has)
    return [i for i in has if i not in kept], [i for i in had if i not in kept]


def gained_order(channels: list[Channel]) -> list[Channel]:
    """Return channels in the order in which sessions gain them: categories first.

    No channel is shown without its category, so sessions lose them by `lost_order`.
    """
    return sorted(channels, key=lambda channel: channel.type != ChannelType.GUILD_CATEGORY)


def lost_order(channels: list[Channel]) -> list[Channel]:
    """Return channels in the order in which sessions lose them: categories last."""
    return sorted(channels, key=lambda channel: channel.type == ChannelType.GUILD_CATEGORY)
