"""SQL storage for application commands and their permissions."""

from hearth.core.bots.commands.models import ApplicationCommand, CommandPermissions, CommandSet
from hearth.core.users.models import Application
from hearth.store.metadata.base import IN_LIVE_GUILD, BaseQueries, is_live_sql
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import Value

COMMANDS = Table(ApplicationCommand, "commands", ids=["version"])
COMMAND_PERMISSIONS = Table(CommandPermissions, "command_permissions", ["guild_id", "id"])

_INSTALLED = (
    "SELECT a.id FROM applications a"
    " WHERE EXISTS (SELECT 1 FROM members m WHERE m.guild_id = ? AND m.user_id = a.bot_id)"
    " UNION SELECT application_id FROM integrations WHERE guild_id = ?"
)


class CommandQueries(BaseQueries):
    """Queries for commands."""

    async def get_command(self, command_id: int) -> ApplicationCommand | None:
        """Return a command of any application."""
        return await self._one(COMMANDS, f"id = ? AND {IN_LIVE_GUILD}", command_id)

    async def list_commands(
        self, application_id: int, guild_id: int | None
    ) -> list[ApplicationCommand]:
        """Return an application's commands in a guild, or its global ones, by ID."""
        if guild_id is None:
            clause = "WHERE application_id = ? AND guild_id IS NULL ORDER BY id"
            return await self._many(COMMANDS, clause, application_id)
        clause = f"WHERE application_id = ? AND guild_id = ? AND {IN_LIVE_GUILD} ORDER BY id"
        return await self._many(COMMANDS, clause, application_id, guild_id)

    async def get_command_set(self, application_id: int) -> CommandSet | None:
        """Return the summary of an application's global commands, if any."""
        command_sets = await self._select_command_sets(
            "application_id = ? AND guild_id IS NULL", application_id
        )
        return command_sets[0] if command_sets else None

    async def list_command_sets(self, guild_id: int) -> list[CommandSet]:
        """Return the summaries of the global and guild commands of a guild's applications."""
        where = f"application_id IN ({_INSTALLED}) AND (guild_id IS NULL OR guild_id = ?)"
        return await self._select_command_sets(where, guild_id, guild_id, guild_id)

    async def list_installed_guild_ids(self, application: Application) -> list[int]:
        """Return the guilds that an application was added to, with or without its bot."""
        source = (
            "FROM (SELECT guild_id FROM members WHERE user_id = ?"  # noqa: S608
            " UNION SELECT guild_id FROM integrations WHERE application_id = ?) AS installed"
            f" WHERE {is_live_sql('installed.guild_id')}"
        )
        return await self._ids("guild_id", source, application.bot_id, application.id)

    async def _select_command_sets(self, where: str, *parameters: Value) -> list[CommandSet]:
        columns = ["application_id", "guild_id", "size", "newest"]
        source = (
            "FROM (SELECT application_id, guild_id, count(*) AS size, max(version) AS newest"  # noqa: S608
            f" FROM commands WHERE {where} GROUP BY application_id, guild_id) AS sets"
            " ORDER BY application_id, newest"
        )
        rows = await self._database.read(lambda c: c.bulk(columns, source, parameters))
        return [CommandSet(*row) for row in rows]

    async def list_command_permissions(
        self, guild_id: int, application_id: int | None = None
    ) -> list[CommandPermissions]:
        """Return a guild's permissions for the commands of one or all applications, by ID."""
        if application_id is None:
            return await self._many(COMMAND_PERMISSIONS, "WHERE guild_id = ? ORDER BY id", guild_id)
        clause = "WHERE guild_id = ? AND application_id = ? ORDER BY id"
        return await self._many(COMMAND_PERMISSIONS, clause, guild_id, application_id)
