"""The `MetadataStore` queries for application commands."""

from typing import Protocol

from hearth.core.bots.commands.models import ApplicationCommand, CommandPermissions, CommandSet
from hearth.core.users.models import Application


class CommandStore(Protocol):
    """The commands of applications, and the permissions that guilds set for them.

    Commands are deleted with their application or guild, and permissions also with their command.
    """

    async def get_command(self, command_id: int) -> ApplicationCommand | None:
        """Return a command of any application."""
        ...

    async def list_commands(
        self, application_id: int, guild_id: int | None
    ) -> list[ApplicationCommand]:
        """Return an application's commands in a guild, or its global ones, by ID."""
        ...

    async def get_command_set(self, application_id: int) -> CommandSet | None:
        """Return the summary of an application's global commands, if any."""
        ...

    async def list_command_sets(self, guild_id: int) -> list[CommandSet]:
        """Return the summaries of the global and guild commands of a guild's applications."""
        ...

    async def list_installed_guild_ids(self, application: Application) -> list[int]:
        """Return the guilds that an application was added to, with or without its bot."""
        ...

    async def list_command_permissions(
        self, guild_id: int, application_id: int | None = None
    ) -> list[CommandPermissions]:
        """Return a guild's permissions for the commands of one or all applications, by ID."""
        ...
