"""Shows the actions of one request as one, such as the batches of a prune or a bulk ban's bans.

The whole has the group's ID. Each part keeps the ID of its audit entry, and can be undone alone.
"""

from collections.abc import Hashable, Iterable, Mapping, Sequence

from msgspec import UNSET
from msgspec.structs import replace

from hearth.core.moderation.undo.forms import ModeratorActionObject, UndoEffectObject
from hearth.core.moderation.undo.models import ModeratorAction
from hearth.runtime.scopes import GuildScope


async def with_all_parts(
    scope: GuildScope, actions: Sequence[ModeratorAction], after: int
) -> list[ModeratorAction]:
    """Add the parts above an ID that are still in effect, and sort everything newest first."""
    group_ids = {action.group_id for action in actions if action.group_id}
    parts = await scope.runtime.metadata.list_grouped_actions(scope.guild.id, group_ids)
    active = [part for part in parts if not part.undone and part.id > after]
    return newest_first([*actions, *active])


def newest_first(actions: Iterable[ModeratorAction]) -> list[ModeratorAction]:
    """Sort actions, and drop repeated ones."""
    by_id = {action.id: action for action in actions}
    return [by_id[id] for id in sorted(by_id, reverse=True)]


def group_ids_of(parts: Iterable[ModeratorAction]) -> dict[str, str]:
    """Return the group's ID for the ID of each part."""
    return {str(part.id): str(part.group_id) for part in parts}


def merge_parts(
    actions: Sequence[ModeratorActionObject], group_ids: Mapping[str, str]
) -> list[ModeratorActionObject]:
    """Replace the parts of each group with one action, in the place of the first."""
    groups: dict[str, list[ModeratorActionObject]] = {}
    for action in actions:
        groups.setdefault(group_ids.get(action.id, action.id), []).append(action)
    return [_merge(id, parts) for id, parts in groups.items()]


def _merge(id: str, parts: Sequence[ModeratorActionObject]) -> ModeratorActionObject:
    oldest = parts[-1]
    if len(parts) == 1:
        return replace(oldest, id=id)
    effects: dict[Hashable, UndoEffectObject] = {}
    for index, effect in enumerate(effect for part in parts for effect in part.effects):
        # A number of members adds up. Every other effect names something of its own.
        adds_up = effect.count is not UNSET and effect.kind != "messages"
        key = (effect.kind, effect.outlook, effect.id) if adds_up else index
        if (earlier := effects.get(key)) is not None:
            count = (earlier.count or 0) + (effect.count or 0)
            effects[key] = replace(effect, count=count, user_id=UNSET)
        else:
            effects[key] = effect
    return replace(oldest, id=id, target_id=None, effects=[*effects.values()])
