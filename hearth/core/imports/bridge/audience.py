"""Compares the groups that can read a channel on each side. Single people don't count."""

from collections.abc import Collection, Container, Iterable

from msgspec.structs import replace

from hearth.core.guilds.channels import FORUM_TYPES, Channel, ChannelType, Overwrite
from hearth.core.guilds.models import ADULT_LEVELS, Snapshot
from hearth.core.guilds.roles import Role
from hearth.core.imports.bridge.models import Agreement, Audience, Difference
from hearth.core.imports.foreign import ForeignChannel, ForeignGuild, ForeignOverwrite, ForeignRole
from hearth.core.permissions import P

BRIDGEABLE_TYPES = FORUM_TYPES | {ChannelType.GUILD_TEXT, ChannelType.GUILD_ANNOUNCEMENT}

_READ = P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY

_BARRED = -1
"""The access of a role that takes the channel away from people who could otherwise read it."""


def local_audience(snapshot: Snapshot, channel: Channel) -> Audience:
    """Return the audience of a channel in Hearth."""
    guild = snapshot.required_guild
    bot_role_ids = {role.id for role in snapshot.roles.values() if role.bot_id}
    audience = _build_audience(guild.id, snapshot.roles.values(), bot_role_ids, channel.overwrites)
    return replace(audience, is_adult=channel.nsfw or guild.nsfw_level in ADULT_LEVELS)


def remote_audience(guild: ForeignGuild, channel: ForeignChannel) -> Audience:
    """Return the audience of a channel on Discord."""
    bot_role_ids = {role.id for role in guild.roles if "bot_id" in role.tags}
    overwrites = channel.permission_overwrites or ()
    audience = _build_audience(guild.id, guild.roles, bot_role_ids, overwrites)
    return replace(audience, is_adult=channel.nsfw or guild.nsfw_level in ADULT_LEVELS)


def _build_audience(
    guild_id: int,
    roles: Collection[Role | ForeignRole],
    bot_role_ids: set[int],
    overwrites: Iterable[Overwrite | ForeignOverwrite],
) -> Audience:
    rules = {each.id: each for each in overwrites}

    def apply(id: int, bits: int) -> int:
        rule = rules.get(id)
        return bits & ~rule.deny | rule.allow if rule else bits

    granted = {role.id: role.permissions for role in roles}
    base = granted.pop(guild_id, 0)
    if base & P.ADMINISTRATOR:
        return Audience(everyone=_READ)
    exempt = bot_role_ids | {id for id, bits in granted.items() if bits & P.ADMINISTRATOR}
    inherited = {id: apply(guild_id, base | granted[id]) for id in granted.keys() - exempt}
    everyone = _access(apply(guild_id, base))
    # A role's overwrite that allows beats another's that denies, so only inherited access is lost.
    can_bar = bool(everyone) or any(map(_access, inherited.values()))
    access = {id: _access(apply(id, bits)) for id, bits in inherited.items()}
    for id in access.keys() & rules.keys():
        if can_bar and not access[id] and rules[id].deny & P.VIEW_CHANNEL:
            access[id] = _BARRED
    return Audience(
        everyone=everyone,
        roles={id: bits for id, bits in access.items() if bits != everyone},
        exempt=tuple(sorted(exempt)),
    )


def _access(permissions: int) -> int:
    return permissions & _READ if permissions & P.VIEW_CHANNEL else 0


def _differences(here: Audience, there: Audience) -> set[Difference]:
    found = {(0, here.everyone, there.everyone)}
    for id in (here.roles.keys() | there.roles.keys()) - {*here.exempt, *there.exempt}:
        found.add((id, here.roles.get(id, here.everyone), there.roles.get(id, there.everyone)))
    return {each for each in found if each[1] != each[2]}


def is_wider(here: Audience, there: Audience, accepted: Iterable[Difference] = ()) -> bool:
    """Return whether `here` has a group that `there` excludes, other than the accepted ones."""
    ignored = {id for id, _, _ in accepted}
    # More bits mean more access, because the history is of no use without the channel.
    has_more = (
        ours > theirs for id, ours, theirs in _differences(here, there) if id not in ignored
    )
    return there.is_adult > here.is_adult or any(has_more)


def holds(agreement: Agreement, here: Audience) -> bool:
    """Return whether the sides match, apart from the differences that were accepted."""
    there = agreement.remote
    return here.is_adult == there.is_adult and _differences(here, there) <= {*agreement.accepted}


def _is_narrower(here: Audience, agreement: Agreement) -> bool:
    differences = _differences(here, agreement.remote).difference(agreement.accepted)
    has_less = any(ours < theirs for _, ours, theirs in differences)
    return has_less or here.is_adult > agreement.remote.is_adult


def find_differing_roles(
    agreement: Agreement | None, here: Audience, guild: ForeignGuild, remote: ForeignChannel
) -> list[int]:
    """Return the roles whose access differs in a way that wasn't accepted."""
    agreement = _renew(agreement, here, guild, remote, ())
    differences = _differences(here, agreement.remote).difference(agreement.accepted)
    return sorted(id or guild.id for id, _, _ in differences)


def propose(
    snapshot: Snapshot,
    channel: Channel,
    guild: ForeignGuild,
    remote: ForeignChannel,
    before: Agreement | None = None,
) -> Agreement:
    """Return what an owner agrees to by connecting. A role that one side lacks can never match."""
    one_sided = snapshot.roles.keys() ^ {role.id for role in guild.roles}
    return _renew(before, local_audience(snapshot, channel), guild, remote, one_sided)


def adopt(proposed: Agreement, here: Audience) -> Agreement:
    """Also accept what versions without agreements let an owner connect."""
    accepted = {*proposed.accepted}
    for difference in _differences(here, proposed.remote):
        id, local, remote = difference
        if (local > 0) == (remote > 0) or (id and here.everyone):
            accepted.add(difference)
    return replace(proposed, accepted=tuple(sorted(accepted)))


def follow(
    agreement: Agreement,
    here: Audience,
    guild: ForeignGuild,
    remote: ForeignChannel,
    imported: Container[int],
) -> Agreement:
    """Return an agreement with Discord's current audience, and with its harmless changes."""
    # The import's next round brings a new role as it is, but not the overwrites for it.
    coming = {role.id for role in guild.roles if role.id not in imported}
    coming -= {each.id for each in remote.permission_overwrites or ()}
    return _renew(agreement, here, guild, remote, coming)


def _renew(
    before: Agreement | None,
    here: Audience,
    guild: ForeignGuild,
    remote: ForeignChannel,
    accepted_roles: Container[int],
) -> Agreement:
    before = before or Agreement(Audience(everyone=0))
    there, role_ids = remote_audience(guild, remote), {role.id for role in guild.roles}
    # The import's copy of a bot's role outlasts the bot.
    exempt = {*there.exempt, *(id for id in before.remote.exempt if id not in role_ids)}
    there = replace(there, exempt=tuple(sorted(exempt)))
    found = sorted(_differences(here, there))
    accepted = (each for each in found if each in before.accepted or each[0] in accepted_roles)
    return Agreement(there, tuple(accepted))


def personal_access(
    overwrites: Iterable[Overwrite | ForeignOverwrite], *, is_open: bool
) -> dict[int, bool]:
    """Return the users whom an overwrite of their own admits to a channel, or keeps out of it."""
    access: dict[int, bool] = {}
    for each in overwrites:
        is_admitted = bool(each.allow & P.VIEW_CHANNEL)
        if each.type == 1 and (not is_open if is_admitted else each.deny & P.VIEW_CHANNEL):
            access[each.id] = is_admitted
    return access


def bridged_root(snapshot: Snapshot, channel: Channel | None) -> Channel | None:
    """Return the connected channel whose bridge covers a channel or a public thread."""
    if channel and channel.is_thread and channel.type != ChannelType.PRIVATE_THREAD:
        channel = snapshot.channels.get(channel.parent_id or 0)
    return channel if channel and channel.bridge else None


def bridged_since(snapshot: Snapshot, channel: Channel | None) -> int | None:
    """Return the ID since which text in a channel or thread crosses, or None if none does now."""
    root = bridged_root(snapshot, channel)
    if root is None or root.bridge is None:
        return None
    agreement = root.bridge.agreement
    if agreement and _is_narrower(local_audience(snapshot, root), agreement):
        return None
    return root.bridge.since_id


def is_restricted(snapshot: Snapshot, channel: Channel | None) -> bool:
    """Return whether a connected channel or its thread has fewer readers than on Discord."""
    return bool(bridged_root(snapshot, channel)) and bridged_since(snapshot, channel) is None
