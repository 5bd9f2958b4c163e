"""Name history, so that moderators can find members who have renamed themselves."""

from collections.abc import Collection

from hearth.core.commits import Entity
from hearth.core.moderation.member_records import FormerName
from hearth.runtime.scopes import GuildScope

MAX_FORMER_NAMES = 25
"""Per user and guild. The oldest names are dropped."""


async def former_name_rows(
    scope: GuildScope, user_id: int, before: Collection[str | None], after: Collection[str | None]
) -> tuple[list[Entity], list[Entity]]:
    """Return the rows to save and to delete for a member whose names change."""
    dropped = {name for name in before if name and name not in after}
    if not dropped:
        return [], []
    guild_id, now = scope.guild.id, scope.runtime.wall_ms()
    save: list[Entity] = [
        FormerName(
            guild_id=guild_id, user_id=user_id, name=name, folded=name.casefold(), until_ms=now
        )
        for name in dropped
    ]
    stored = await scope.runtime.metadata.list_former_names(user_id, guild_id)
    others = [row for row in stored if row.name not in dropped]
    return save, [*others[MAX_FORMER_NAMES - len(save) :]]
