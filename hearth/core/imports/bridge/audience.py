"""Describes who can read a channel, so that the bridge notices any change."""

from collections.abc import Iterable, Mapping
from hashlib import sha256
from typing import NamedTuple

from hearth.core.guilds.channels import FORUM_TYPES, Channel, ChannelType, Overwrite
from hearth.core.guilds.models import Snapshot
from hearth.core.imports.foreign import ForeignChannel, ForeignGuild, ForeignOverwrite
from hearth.core.permissions import P

BRIDGEABLE_TYPES = FORUM_TYPES | {ChannelType.GUILD_TEXT, ChannelType.GUILD_ANNOUNCEMENT}

_READ = P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY
_ADULT_GUILD_LEVELS = (1, 3)


class Audience(NamedTuple):
    """The readers of a channel. It ignores who has which role, and administrators."""

    everyone: int
    exceptions: list[tuple[int, int, int]]
    is_adult: bool
    is_published: bool

    @property
    def digest(self) -> str:
        """A value that changes with the audience."""
        return sha256(repr(tuple(self)).encode()).hexdigest()[:32]

    def resembles(self, other: "Audience") -> bool:
        """Return whether both are open or both are private, with the same age restriction."""
        differs = (self.everyone ^ other.everyone) & P.VIEW_CHANNEL
        return not differs and self.is_adult == other.is_adult


def local_audience(snapshot: Snapshot, channel: Channel) -> Audience:
    """Return the audience of a channel in Hearth."""
    guild = snapshot.required_guild
    roles = {role.id: role.permissions for role in snapshot.roles.values()}
    is_adult = channel.nsfw or guild.nsfw_level in _ADULT_GUILD_LEVELS
    return Audience(*_readers(guild.id, roles, channel.overwrites), is_adult, channel.published)


def remote_audience(guild: ForeignGuild, channel: ForeignChannel) -> Audience:
    """Return the audience of a channel on Discord."""
    roles = {role.id: role.permissions for role in guild.roles}
    readers = _readers(guild.id, roles, channel.permission_overwrites or ())
    return Audience(*readers, channel.nsfw or guild.nsfw_level in _ADULT_GUILD_LEVELS, False)


def _readers(
    guild_id: int, roles: Mapping[int, int], overwrites: Iterable[Overwrite | ForeignOverwrite]
) -> tuple[int, list[tuple[int, int, int]]]:
    rules = {each.id: (each.allow & _READ, each.deny & _READ) for each in overwrites}
    allow, deny = rules.pop(guild_id, (0, 0))
    base = roles.get(guild_id, 0)
    everyone = _READ if base & P.ADMINISTRATOR else base & _READ & ~deny | allow
    grants = [(id, bits & _READ & ~deny & ~everyone, 0) for id, bits in roles.items()]
    granted = everyone  # Allowing these changes nothing, unless another overwrite denies them.
    for _, denied in rules.values():
        granted &= ~denied
    exceptions = [*grants, *((id, bits & ~granted, denied) for id, (bits, denied) in rules.items())]
    return everyone, sorted(each for each in exceptions if any(each[1:]))


def bridged_since(snapshot: Snapshot, channel: Channel | None) -> int | None:
    """Return the ID above which a channel's or thread's messages cross, or None if none do now."""
    if channel and channel.is_thread and channel.type != ChannelType.PRIVATE_THREAD:
        channel = snapshot.channels.get(channel.parent_id or 0)
    if channel is None or channel.bridge is None:
        return None
    is_unchanged = local_audience(snapshot, channel).digest == channel.bridge.audience
    return channel.bridge.since_id if is_unchanged else None
