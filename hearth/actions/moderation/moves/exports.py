"""Keeps moves and exports apart. An export would miss or repeat a message that moved meanwhile."""

from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager

from hearth.core.operations import SYSTEM, operation
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope, SystemScope


@asynccontextmanager
async def pause_moves(runtime: Runtime, guild_id: int) -> AsyncGenerator[None]:
    """Wait for a guild's running moves, and keep others from starting during the block."""
    runtime.exports.scanned_guild_ids.append(guild_id)
    try:
        await dispatch(runtime, wait_for_moves, SYSTEM, {"guild_id": guild_id})
        yield
    finally:
        runtime.exports.scanned_guild_ids.remove(guild_id)


async def is_exporting(scope: GuildScope) -> bool:
    """Return whether the owner's export runs here, or the operator's in any node."""
    runtime, guild_id = scope.runtime, scope.guild.id
    if guild_id in runtime.exports.scanned_guild_ids:
        return True
    return guild_id in await dispatch(runtime, list_exported_guilds, SYSTEM, {})


@operation(lock="batches")
async def wait_for_moves(scope: GuildScope) -> None:
    """Do nothing, under the lock that a move holds from its checks to its last batch."""


@operation()
async def list_exported_guilds(scope: SystemScope) -> list[int]:
    """Return the guilds that are being exported by the node that runs the operator's calls."""
    return [*scope.runtime.exports.scanned_guild_ids]
