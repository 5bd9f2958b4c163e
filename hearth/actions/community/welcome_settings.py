"""Loads, checks and saves the settings that the welcome screen, form and onboarding share."""

from collections.abc import Container, Iterable, Mapping, Sequence

from msgspec.structs import replace

from hearth.core.emoji import spelled
from hearth.core.errors import invalid_form
from hearth.core.events.base import Event
from hearth.core.events.guilds import GuildMemberUpdate, GuildUpdate
from hearth.core.models.members import Member
from hearth.core.models.welcome import Welcome
from hearth.core.permissions import P
from hearth.core.wire import MOST_PROBLEMS, Problem
from hearth.world.scopes import Audit, InGuild

Path = tuple[str | int, ...]


async def welcome_of(here: InGuild) -> Welcome:
    """Return the guild's settings for newcomers; empty ones if it never saved any."""
    guild_id = here.guild.id
    return await here.world.directory.welcome(guild_id) or Welcome(guild_id=guild_id)


def visible_channels(here: InGuild) -> Container[int]:
    """Return the IDs of the channels that the caller sees."""
    channels = here.snapshot.channels.values()
    return {each.id for each in channels if here.permissions_in(each) & P.VIEW_CHANNEL}


def channels_for(here: InGuild) -> Container[int]:
    """Return the channels to name in a reply. Managers get all, or saving would drop some."""
    return here.snapshot.channels if here.may(P.MANAGE_GUILD) else visible_channels(here)


async def save_welcome(
    here: InGuild,
    welcome: Welcome,
    features: Mapping[str, bool],
    audit: Audit,
    members: Sequence[Member] = (),
) -> None:
    """Commit the settings, turn the guild's `features` on or off, and save changed members."""
    if not any(change.moved for change in audit.changes):
        return
    kept = {each for each in here.guild.features if each not in features}
    switched = tuple(sorted(kept | {name for name, on in features.items() if on}))
    guilds = [] if switched == here.guild.features else [replace(here.guild, features=switched)]
    tell: list[Event] = [GuildUpdate() for _ in guilds]
    tell += [GuildMemberUpdate(each) for each in members]
    await here.commit(save=[*guilds, *members], beside=[welcome], audit=[audit], tell=tell)


class Checks:
    """Collects the problems of the channels and emojis that a request names."""

    def __init__(self, here: InGuild) -> None:
        self._snapshot = here.snapshot
        self.problems: list[Problem] = []

    def channel(self, path: Path, channel_id: int) -> int:
        """Return the ID of a channel, which must belong to the guild."""
        if channel_id not in self._snapshot.channels:
            self.problems.append((path, "CHANNEL_INVALID", "Channel does not exist."))
        return channel_id

    def channels(self, path: Path, ids: Iterable[int]) -> tuple[int, ...]:
        """Return the IDs of channels, each once."""
        return tuple(dict.fromkeys(self.channel((*path, i), each) for i, each in enumerate(ids)))

    def emoji(self, path: Path, emoji_id: int | None, name: str | None) -> str | None:
        """Return the spelling of a Unicode emoji; None for no emoji, or for one of the guild."""
        found = None if emoji_id or not name else spelled(name)
        if emoji_id not in self._snapshot.emojis if emoji_id else name and found is None:
            text = "Use one Unicode emoji, or an emoji of this guild."
            self.problems.append((path, "EMOJI_INVALID", text))
        return found

    def finish(self) -> None:
        """Raise 50035 with all problems, if there are any."""
        if self.problems:
            raise invalid_form(*self.problems[:MOST_PROBLEMS])
