"""Reads of application commands: a part of the `Directory` port."""

from typing import Protocol

from hearth.core.models.commands import Command, CommandPermissions, CommandSet
from hearth.core.models.users import Application


class Commands(Protocol):
    """The commands of applications, and the permissions that guilds set for them.

    Commands are deleted with their application or guild, and permissions also with their command.
    """

    async def command(self, command_id: int) -> Command | None:
        """Return a command of any application."""
        ...

    async def commands(self, application_id: int, guild_id: int | None) -> list[Command]:
        """Return an application's commands in a guild, or its global ones, by ID."""
        ...

    async def command_set(self, application_id: int) -> CommandSet | None:
        """Return the summary of an application's global commands, if it has some."""
        ...

    async def command_sets(self, guild_id: int) -> list[CommandSet]:
        """Return the summaries of the global and guild commands of a guild's applications."""
        ...

    async def guilds_with_commands_of(self, application: Application) -> list[int]:
        """Return the guilds that an application was added to, with its bot or without."""
        ...

    async def command_permissions(
        self, guild_id: int, application_id: int | None = None
    ) -> list[CommandPermissions]:
        """Return a guild's permissions for the commands of one or all applications, by ID."""
        ...
