"""Lists, restores and erases deleted guilds for the operator."""

from msgspec import Struct

from hearth.actions.community.former_guilds import (
    describe_former_guilds,
    restore_guild,
    start_erasing_guild,
)
from hearth.actions.operator.moderation import AffectedId
from hearth.actions.operator.operator_log import log_operator_action
from hearth.actions.operator.provisioning import GuildSelector, find_user
from hearth.core.errors import UNKNOWN_GUILD, ApiError, invalid_form
from hearth.core.guilds.models import Guild
from hearth.core.guilds.ownership import FormerGuildsObject, OwnerAction
from hearth.core.operations import SYSTEM, operation
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import OperatorScope


class GuildRestoreForm(Struct):
    """A deleted guild's name or ID, and its new owner if the last one won't do."""

    guild: str
    owner: str | None = None


@operation()
async def list_deleted_guilds(scope: OperatorScope) -> FormerGuildsObject:
    """List the deleted guilds that can still be restored."""
    return await describe_former_guilds(scope.runtime, await _list_deletions(scope.runtime))


@operation()
async def restore_guild_as_operator(scope: OperatorScope, body: GuildRestoreForm) -> AffectedId:
    """Restore a deleted guild with everything in it."""
    runtime = scope.runtime
    guild = await find_deleted_guild(runtime, body.guild)
    owner = await find_user(runtime, body.owner or str(guild.owner_id))
    if owner.is_deleted or (owner.bot and owner.id != guild.owner_id):
        text = "This account is deleted or a bot. Choose another owner."
        raise invalid_form((("owner",), "OWNER_INVALID", text))
    await log_operator_action(scope, "restore_guild", guild.id)
    params = {"guild_id": guild.id, "user_id": owner.id, "by_operator": 1}
    await dispatch(runtime, restore_guild, SYSTEM, params)
    return AffectedId(str(guild.id))


@operation()
async def erase_guild_as_operator(scope: OperatorScope, body: GuildSelector) -> AffectedId:
    """Permanently erase a deleted guild, ahead of its expiry."""
    guild = await find_deleted_guild(scope.runtime, body.guild)
    await log_operator_action(scope, "erase_guild", guild.id)
    await dispatch(scope.runtime, start_erasing_guild, SYSTEM, {"guild_id": guild.id})
    return AffectedId(str(guild.id))


async def _list_deletions(runtime: Runtime) -> list[OwnerAction]:
    return [action for action in await runtime.metadata.list_owner_actions() if action.is_deletion]


async def find_deleted_guild(runtime: Runtime, text: str) -> Guild:
    """Return the deleted guild with this ID, or else with this name."""
    guilds = [
        guild
        for action in await _list_deletions(runtime)
        if (guild := await runtime.metadata.get_guild_row(action.guild_id))
    ]
    found = [guild for guild in guilds if str(guild.id) == text]
    found = found or [guild for guild in guilds if guild.name == text]
    if not found:
        raise ApiError(UNKNOWN_GUILD)
    if len(found) > 1:
        ids = ", ".join(str(guild.id) for guild in found)
        raise invalid_form((("guild",), "GUILD_AMBIGUOUS", f"Several guilds match: {ids}."))
    return found[0]
