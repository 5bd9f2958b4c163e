"""A role menu's buttons among the other components of a message."""

from typing import Any

import msgspec
import pytest
from msgspec.structs import replace

from hearth.core.bots.components.forms import Components
from hearth.core.bots.components.serialization import (
    decode_components,
    serialize_components,
)
from hearth.core.bots.components.tree import walk_stored
from hearth.core.bots.components.validation import component_problems
from hearth.core.community.role_menus.buttons import can_show_buttons, with_buttons, without_buttons
from hearth.core.community.role_menus.models import MenuOption, RoleMenu
from hearth.core.guilds.roles import Role
from hearth.core.messages.models import Message, MessageFlag

LINK = {"type": 2, "style": 5, "label": "Site", "url": "http://localhost/"}
LIVE = {"type": 2, "style": 1, "label": "Old", "custom_id": "old"}
DEAD = LIVE | {"disabled": True}
V2 = int(MessageFlag.IS_COMPONENTS_V2)
ROLES = {
    id: Role(id=id, guild_id=4, name="role", permissions=0, position=1) for id in range(10, 35)
}


def row(*items: Any) -> dict[str, Any]:
    return {"type": 1, "components": items}


def message(*components: Any, flags: int = 0, content: str = "") -> Message:
    stored = serialize_components(msgspec.convert(components, Components))
    return Message(
        id=1, channel_id=2, author_id=3, type=0, content=content, flags=flags, components=stored
    )


def menu(size: int) -> RoleMenu:
    options = tuple(MenuOption(role_id=10 + i, label=f"r{i}") for i in range(size))
    at = {"id": 1, "guild_id": 4, "channel_id": 2, "author_id": 3}
    return RoleMenu(**at, has_buttons=True, single_select=False, options=options)


def labels(components: bytes | None) -> list[str]:
    items = [item for _, item in walk_stored(decode_components(components or b"[]"))]
    return [item["label"] for item in items if "label" in item and not item.get("disabled")]


@pytest.mark.parametrize(
    "before",
    [
        message(row(DEAD, LINK)),
        message({"type": 17, "components": [row(DEAD)]}, row(LINK), flags=V2),
    ],
)
def test_buttons_replace_an_imported_bots_and_keep_its_links(before: Message) -> None:
    after = replace(before, components=with_buttons(before, menu(6), ROLES))
    assert labels(after.components) == ["Site", "r0", "r1", "r2", "r3", "r4", "r5"]
    assert b"Old" not in (after.components or b"")
    parsed = msgspec.json.decode(after.components or b"", type=Components)
    assert not list(component_problems(parsed))
    assert with_buttons(after, menu(6), ROLES) == after.components
    assert labels(without_buttons(after)) == ["Site"]


def test_buttons_need_room_and_leave_a_working_bot_alone() -> None:
    assert can_show_buttons(message(row(DEAD)), menu(25), ROLES)
    assert can_show_buttons(message(row(LINK)), menu(20), ROLES)
    assert not can_show_buttons(message(row(LINK)), menu(21), ROLES)
    assert not can_show_buttons(message(row(LIVE)), menu(1), ROLES)
    assert not can_show_buttons(message(flags=int(MessageFlag.IS_CROSSPOST)), menu(1), ROLES)
    texts = [{"type": 10, "content": "x"}] * 11
    assert can_show_buttons(message(*texts, flags=V2), menu(24), ROLES)
    assert not can_show_buttons(message(*texts, flags=V2), menu(25), ROLES)


def test_removing_the_buttons_leaves_no_empty_message() -> None:
    only_buttons = replace(message(), components=with_buttons(message(), menu(1), ROLES))
    assert without_buttons(replace(only_buttons, content="Pick")) is None
    remaining = without_buttons(only_buttons)
    assert remaining is not None
    assert labels(remaining) == []
