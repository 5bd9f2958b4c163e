"""Answers the buttons of role menus, which belong to no application."""

from hearth.actions.messages.role_menus import RoleMenuPick, pick_role
from hearth.core.bots.components.forms import ComponentType
from hearth.core.bots.interactions.events import InteractionSuccess
from hearth.core.bots.interactions.forms import ComponentRequest
from hearth.core.community.role_menus.buttons import BUTTON_PREFIX, button_id
from hearth.core.errors import ROLE_UNAVAILABLE, ApiError
from hearth.runtime.scopes import MessageScope


async def is_role_menu_button(scope: MessageScope, body: ComponentRequest) -> bool:
    """Return whether the server answers a click. A bot may use the same prefix for itself."""
    if not body.data.custom_id.startswith(BUTTON_PREFIX):
        return False
    if body.message_id in scope.snapshot.role_menus:
        return True
    return await scope.runtime.applications.find(body.application_id) is None


def sets_role(body: ComponentRequest) -> bool:
    """Return whether a click names the state that it wants, so that it is safe to repeat."""
    data = body.data
    is_button = data.component_type == ComponentType.BUTTON
    return is_button and data.custom_id.startswith(BUTTON_PREFIX) and bool(data.values)


async def press_role_menu_button(scope: MessageScope, body: ComponentRequest) -> None:
    """Toggle a role. With the value "on" or "off", pick or drop it instead."""
    menu = scope.snapshot.role_menus.get(body.message_id)
    role_ids = menu.role_ids if menu is not None and menu.has_buttons else []
    role_id = next((id for id in role_ids if button_id(id) == body.data.custom_id), None)
    if role_id is None:
        raise ApiError(ROLE_UNAVAILABLE)
    is_wanted = body.data.values == ["on"] if body.data.values else None
    await pick_role(scope, body.message_id, RoleMenuPick(role_id, is_wanted))
    scope.publish([InteractionSuccess(scope.caller.user_id, scope.runtime.make_id(), body.nonce)])
