"""Remembers the earlier names of members, so that moderators still find them."""

from collections.abc import Collection

from hearth.core.commits import Noun
from hearth.core.models.desk import FormerName
from hearth.world.scopes import InGuild

MOST_FORMER_NAMES = 25
"""Maximum former names of a person in one guild. The oldest are forgotten."""


async def former_names(
    here: InGuild, user_id: int, before: Collection[str | None], after: Collection[str | None]
) -> tuple[list[Noun], list[Noun]]:
    """Return the rows to save and to delete for a member whose names change."""
    given_up = {name for name in before if name and name not in after}
    if not given_up:
        return [], []
    guild_id, now = here.guild.id, here.world.wall_ms()
    save: list[Noun] = [
        FormerName(
            guild_id=guild_id, user_id=user_id, name=name, folded=name.casefold(), until_ms=now
        )
        for name in given_up
    ]
    known = await here.world.directory.former_names(user_id, guild_id)
    others = [each for each in known if each.name not in given_up]
    return save, [*others[MOST_FORMER_NAMES - len(save) :]]
