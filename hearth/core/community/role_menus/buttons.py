"""Adds a role menu's buttons to a message's components, and removes them."""

from collections.abc import Mapping
from itertools import count

from hearth.core.batches import batched
from hearth.core.bots.components.forms import MAX_COMPONENTS, ButtonStyle, ComponentType
from hearth.core.bots.components.serialization import (
    decode_components,
    disable_components,
)
from hearth.core.bots.components.tree import Json, prune_nodes, walk_stored
from hearth.core.bots.components.validation import MAX_ROWS
from hearth.core.community.role_menus.models import MAX_LABEL_LENGTH, MenuOption, RoleMenu
from hearth.core.guilds.roles import Role
from hearth.core.messages.models import Message, MessageFlag
from hearth.core.serialization import encode

BUTTON_PREFIX = "role-menu:"
"""A button's `custom_id` is this prefix and the role's ID."""

BUTTONS_PER_ROW = 5


def button_id(role_id: int) -> str:
    """Return the `custom_id` of a role's button."""
    return f"{BUTTON_PREFIX}{role_id}"


def default_label(role: Role) -> str:
    """Return the text of a role's button that has no label of its own."""
    return role.name[:MAX_LABEL_LENGTH]


def with_buttons(message: Message, menu: RoleMenu, roles: Mapping[int, Role]) -> bytes:
    """Return a message's components with a menu's buttons.

    They replace the controls that are disabled, as those of an imported message are.
    """
    kept = prune_nodes(_decode(message), lambda item: _is_role_menu_button(item) or _is_dead(item))
    ids = count(max((item["id"] for _, item in walk_stored(kept)), default=0) + 1)
    for options in batched(menu.options, BUTTONS_PER_ROW):
        row: Json = {"type": int(ComponentType.ACTION_ROW), "id": next(ids)}
        row["components"] = [
            _build_button(option, roles[option.role_id], next(ids)) for option in options
        ]
        kept.append(row)
    return encode(kept)


def without_buttons(message: Message) -> bytes | None:
    """Return a message's components without those of a menu."""
    before = _decode(message)
    kept = prune_nodes(before, _is_role_menu_button)
    if kept == before:
        return message.components
    if kept:
        return encode(kept)
    if message.content or message.embeds or message.attachments or message.stickers or message.poll:
        return None
    return disable_components(message.components)  # A message can't be empty.


def has_buttons(message: Message, menu: RoleMenu) -> bool:
    """Return whether a message has a working button for each role of a menu."""
    return _live_ids(message) >= {button_id(role_id) for role_id in menu.role_ids}


def can_show_buttons(message: Message, menu: RoleMenu, roles: Mapping[int, Role]) -> bool:
    """Return whether a menu's buttons fit on a message, and take nothing away from a bot."""
    if message.forward is not None or message.flags & MessageFlag.IS_CROSSPOST:
        return False  # A copy has the components of its original.
    if not all(custom_id.startswith(BUTTON_PREFIX) for custom_id in _live_ids(message)):
        return False
    components = decode_components(with_buttons(message, menu, roles))
    if message.flags & MessageFlag.IS_COMPONENTS_V2:
        return len(list(walk_stored(components))) <= MAX_COMPONENTS
    return len(components) <= MAX_ROWS


def _build_button(option: MenuOption, role: Role, id: int) -> Json:
    button: Json = {
        "type": int(ComponentType.BUTTON),
        "id": id,
        "style": int(ButtonStyle.SECONDARY),
        "custom_id": button_id(option.role_id),
        "label": option.label or default_label(role),
    }
    if emoji := option.emoji:
        button["emoji"] = {"name": emoji.name}
        if emoji.id is not None:
            button["emoji"] |= {"id": str(emoji.id), "animated": emoji.animated}
    return button


def _decode(message: Message) -> list[Json]:
    return decode_components(message.components) if message.components else []


def _is_role_menu_button(item: Json) -> bool:
    return item.get("custom_id", "").startswith(BUTTON_PREFIX)


def _is_dead(item: Json) -> bool:
    return "custom_id" in item and bool(item.get("disabled"))


def _live_ids(message: Message) -> set[str]:
    items = (item for _, item in walk_stored(_decode(message)))
    return {item["custom_id"] for item in items if "custom_id" in item and not _is_dead(item)}
