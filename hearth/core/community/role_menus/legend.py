"""Derives the list of a menu's emojis and roles that readers get with its message."""

from msgspec import UNSET, UnsetType

from hearth.core.guilds.models import Snapshot
from hearth.core.messages.reactions import (
    ReactionRoleObject,
    emoji_from_mark,
    reaction_emoji_object,
)


def reaction_role_objects(
    snapshot: Snapshot, message_id: int
) -> list[ReactionRoleObject] | UnsetType:
    """Return the role that each reaction on a message gives now, if the message has a menu."""
    menu = snapshot.role_menus.get(message_id)
    if menu is None:
        return UNSET
    return [
        ReactionRoleObject(
            emoji=reaction_emoji_object(emoji_from_mark(emoji.mark, emoji.label, snapshot.emojis)),
            role_id=str(role_id),
        )
        for role_id, emoji in menu.reactions.items()
        if role_id in snapshot.roles
    ]
