"""Describes who can read a channel, so that the bridge notices any change."""

from collections.abc import Collection, Iterable
from hashlib import sha256
from typing import NamedTuple

from hearth.core.guilds.channels import FORUM_TYPES, Channel, ChannelType, Overwrite
from hearth.core.guilds.models import Snapshot
from hearth.core.guilds.roles import Role
from hearth.core.imports.foreign import ForeignChannel, ForeignGuild, ForeignOverwrite, ForeignRole
from hearth.core.permissions import P

BRIDGEABLE_TYPES = FORUM_TYPES | {ChannelType.GUILD_TEXT, ChannelType.GUILD_ANNOUNCEMENT}

_READ = P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY
_ADULT_GUILD_LEVELS = (1, 3)


class Audience(NamedTuple):
    """The readers of a channel. It ignores who has which role, and administrators."""

    everyone: int
    exceptions: list[tuple[int, int, int]]
    viewers: dict[int, bool]
    """Whether each ordinary role can view the channel."""
    is_adult: bool
    is_published: bool

    @property
    def digest(self) -> str:
        """A value that changes with the audience."""
        facts = self.everyone, self.exceptions, self.is_adult, self.is_published
        return sha256(repr(facts).encode()).hexdigest()[:32]

    def resembles(self, other: "Audience") -> bool:
        """Return whether both are open, or private to the same shared roles, for the same ages."""
        if (self.everyone ^ other.everyone) & P.VIEW_CHANNEL or self.is_adult != other.is_adult:
            return False
        has_same_roles = all(other.viewers.get(id, can) == can for id, can in self.viewers.items())
        return has_same_roles or bool(self.everyone & P.VIEW_CHANNEL)


def local_audience(snapshot: Snapshot, channel: Channel) -> Audience:
    """Return the audience of a channel in Hearth."""
    guild = snapshot.required_guild
    readers = _readers(guild.id, snapshot.roles.values(), channel.overwrites)
    is_adult = channel.nsfw or guild.nsfw_level in _ADULT_GUILD_LEVELS
    return Audience(*readers, is_adult, channel.published)


def remote_audience(guild: ForeignGuild, channel: ForeignChannel) -> Audience:
    """Return the audience of a channel on Discord."""
    readers = _readers(guild.id, guild.roles, channel.permission_overwrites or ())
    return Audience(*readers, channel.nsfw or guild.nsfw_level in _ADULT_GUILD_LEVELS, False)


def _readers(
    guild_id: int,
    all_roles: Collection[Role | ForeignRole],
    overwrites: Iterable[Overwrite | ForeignOverwrite],
) -> tuple[int, list[tuple[int, int, int]], dict[int, bool]]:
    roles = {role.id: role.permissions for role in all_roles}
    rules = {each.id: (each.allow & _READ, each.deny & _READ) for each in overwrites}
    allow, deny = rules.pop(guild_id, (0, 0))
    base = roles.get(guild_id, 0)
    everyone = _READ if base & P.ADMINISTRATOR else base & _READ & ~deny | allow
    grants = [(id, bits & _READ & ~deny & ~everyone, 0) for id, bits in roles.items()]
    granted = everyone  # Allowing these changes nothing, unless another overwrite denies them.
    for _, denied in rules.values():
        granted &= ~denied
    exceptions = [*grants, *((id, bits & ~granted, denied) for id, (bits, denied) in rules.items())]
    viewers: dict[int, bool] = {}
    for role in all_roles:
        if not (role.managed or role.permissions & P.ADMINISTRATOR):
            allowed, denied = rules.get(role.id, (0, 0))
            bits = (everyone | role.permissions & ~deny) & ~denied | allowed
            viewers[role.id] = bool(bits & P.VIEW_CHANNEL)
    return everyone, sorted(each for each in exceptions if any(each[1:])), viewers


def bridged_since(snapshot: Snapshot, channel: Channel | None) -> int | None:
    """Return the ID above which a channel's or thread's messages cross, or None if none do now."""
    if channel and channel.is_thread and channel.type != ChannelType.PRIVATE_THREAD:
        channel = snapshot.channels.get(channel.parent_id or 0)
    if channel is None or channel.bridge is None:
        return None
    is_unchanged = local_audience(snapshot, channel).digest == channel.bridge.audience
    return channel.bridge.since_id if is_unchanged else None
