"""Makes imported emojis and stickers beyond an earlier limit available, once they fit."""

from contextlib import suppress

from hearth.actions.messages.expressions.emojis import EMOJIS
from hearth.actions.messages.expressions.stickers import STICKERS
from hearth.core.errors import UNAUTHORIZED, ApiError
from hearth.core.operations import SYSTEM, operation
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope


# On a crash: a job repeats the step.
async def apply_expression_limits(runtime: Runtime) -> None:
    """Fill the free slots of the guilds that this process leads."""
    partitions = runtime.jobs.partitions
    for guild_id in await runtime.metadata.guilds_with_unavailable_expressions(partitions):
        with suppress(ApiError):  # The guild is gone, or the disk is full.
            await dispatch(runtime, enable_expressions, SYSTEM, {"guild_id": guild_id})


@operation(lock="call")
async def enable_expressions(scope: GuildScope) -> None:
    """Fill a guild's free slots with its unavailable emojis and stickers."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    for manager in (EMOJIS, STICKERS):
        if enabled := manager.fill_free_slots(scope):
            await scope.commit(save=enabled, events=[manager.event(scope.guild.id)])
