"""The command index, from which clients build their command pickers and context menus."""

import hashlib
from collections.abc import Sequence
from typing import cast

from msgspec import UNSET, Raw
from msgspec.structs import replace

from hearth.core.bots.commands.forms import CommandIndexQuery
from hearth.core.bots.commands.models import (
    ApplicationCommand,
    CommandIndexObject,
    CommandObject,
    CommandOverwrite,
    CommandPermissions,
    CommandSet,
    IndexedApplication,
    TargetType,
    command_object,
    localize,
    permissions_object,
)
from hearth.core.bots.commands.permissions import is_available_in_dms, is_available_in_guilds
from hearth.core.errors import WRONG_CHANNEL_TYPE, ApiError
from hearth.core.guilds.channels import ChannelType
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.serialization import encode
from hearth.core.users.models import user_object
from hearth.runtime.languages import load_locale
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope, GuildScope

RATE = Rate(20, per=10)


@operation("GET", "/guilds/{guild_id}/application-command-index", rate=RATE, extension=True)
async def get_guild_command_index(
    scope: GuildScope, query: CommandIndexQuery
) -> CommandIndexObject:
    """List the commands of all bots in a guild, with the overwrites that affect the caller."""
    metadata = scope.runtime.metadata
    sets = await metadata.list_command_sets(scope.guild.id)
    stored = await metadata.list_command_permissions(scope.guild.id) if sets else []
    relevant = [
        replace(entry, overwrites=overwrites)
        for entry in stored
        if (
            overwrites := tuple(
                overwrite
                for overwrite in entry.overwrites
                if _is_relevant_overwrite(scope, overwrite)
            )
        )
    ]
    return await _build_index(scope, query, sets, relevant)


@operation("GET", "/channels/{channel_id}/application-command-index", rate=RATE, extension=True)
async def get_dm_command_index(scope: ChannelScope, query: CommandIndexQuery) -> CommandIndexObject:
    """List the bot's commands in a DM. Group DMs have none."""
    if scope.snapshot.guild is not None:
        raise ApiError(WRONG_CHANNEL_TYPE)
    runtime = scope.runtime
    sets: list[CommandSet] = []
    for user_id in list(scope.snapshot.recipients) if scope.channel.type == ChannelType.DM else ():
        application = runtime.user(user_id).bot and await runtime.metadata.bot_application(user_id)
        if application and (command_set := await runtime.metadata.get_command_set(application.id)):
            sets.append(command_set)
    return await _build_index(scope, query, sets, [])


def _is_relevant_overwrite(scope: GuildScope, overwrite: CommandOverwrite) -> bool:
    """Return whether an overwrite is for a role, for the caller, or for a channel that they see."""
    if overwrite.type == TargetType.USER:
        return overwrite.id == scope.caller.user_id
    if overwrite.type == TargetType.ROLE or overwrite.id == scope.guild.id - 1:
        return True
    channel = scope.snapshot.channels.get(overwrite.id)
    return channel is not None and bool(scope.permissions_in(channel) & P.VIEW_CHANNEL)


async def _build_index(
    scope: GuildScope,
    query: CommandIndexQuery,
    sets: Sequence[CommandSet],
    permissions: Sequence[CommandPermissions],
) -> CommandIndexObject:
    runtime, in_dm = scope.runtime, scope.snapshot.guild is None
    locale = query.locale or await load_locale(runtime, scope.caller.user_id) or "en-US"
    applications: dict[int, IndexedApplication] = {}
    lists: list[bytes] = []
    for command_set in sets:
        application = await runtime.applications.find(command_set.application_id)
        if application and (
            rendered := await _render_commands(runtime, command_set, locale, in_dm=in_dm)
        ):
            lists.append(rendered)
            await runtime.load_users([application.bot_id])
            applications[application.id] = IndexedApplication(
                id=str(application.id),
                name=application.name,
                bot=user_object(runtime.user(application.bot_id)),
            )
    summary = encode((locale, sets, permissions, applications))
    version = str(int.from_bytes(hashlib.sha256(summary).digest()[:7]))
    if version == query.version:
        applications, lists, permissions = {}, [], []
    return CommandIndexObject(
        version=version,
        applications=[*applications.values()],
        application_commands=cast("list[CommandObject]", Raw(b"[%b]" % b",".join(lists))),
        permissions=[permissions_object(permission) for permission in permissions],
    )


async def _render_commands(
    runtime: Runtime, commands: CommandSet, locale: str, *, in_dm: bool
) -> bytes:
    """Return the commands available in guilds or in DMs, as comma-separated JSON objects."""
    key = commands, locale, in_dm
    rendered = runtime.command_lists.get(key)
    if rendered is None:
        stored = await runtime.metadata.list_commands(commands.application_id, commands.guild_id)
        offered = filter(is_available_in_dms if in_dm else is_available_in_guilds, stored)
        rendered = encode([_index_entry(command, locale) for command in offered])[1:-1]
        # If the commands changed during the read, they no longer match the cache key.
        if len(stored) == commands.count and max(c.version for c in stored) == commands.version:
            runtime.command_lists.put(key, rendered, len(rendered))
    return rendered


def _index_entry(command: ApplicationCommand, locale: str) -> CommandObject:
    result = localize(command_object(command), locale)
    result.dm_permission = result.contexts = result.integration_types = UNSET
    return result
