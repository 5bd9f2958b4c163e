"""Events of application commands."""

from typing import Any

from hearth.core.events.base import PEOPLE, Context, Event, event, of_guild
from hearth.core.events.social import ToUser
from hearth.core.models.commands import CommandPermissions, permissions_object
from hearth.core.wire_names import wire_name


@event("GUILD_APPLICATION_COMMAND_INDEX_UPDATE", intent=PEOPLE)
@wire_name("CommandIndexUpdate")
class CommandIndexUpdate(Event):
    """The commands of a guild or their permissions changed. Clients load the index again."""

    def data(self, at: Context) -> Any:
        return of_guild(at)


@event("APPLICATION_COMMAND_PERMISSIONS_UPDATE", to="user")
@wire_name("CommandPermissionsUpdate")
class CommandPermissionsUpdate(ToUser):
    """A guild changed the permissions of a command. Only the command's bot is told."""

    permissions: CommandPermissions

    def data(self, at: Context) -> Any:
        return permissions_object(self.permissions)
