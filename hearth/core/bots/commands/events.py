"""Application command events."""

from typing import Any

from hearth.core.bots.commands.models import CommandPermissions, permissions_object
from hearth.core.events.base import USERS_ONLY_INTENT, Event, EventContext, event, guild_id_field
from hearth.core.users.events import UserEvent


@event("GUILD_APPLICATION_COMMAND_INDEX_UPDATE", intent=USERS_ONLY_INTENT)
class CommandIndexUpdate(Event):
    """A guild's commands or their permissions changed. Clients reload the index."""

    def data(self, context: EventContext) -> Any:
        return guild_id_field(context)


@event("APPLICATION_COMMAND_PERMISSIONS_UPDATE", to="user")
class CommandPermissionsUpdate(UserEvent):
    """A guild changed a command's permissions. Sent only to the command's bot."""

    permissions: CommandPermissions

    def data(self, context: EventContext) -> Any:
        return permissions_object(self.permissions)
