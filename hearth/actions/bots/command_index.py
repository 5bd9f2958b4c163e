"""The lists of commands from which clients build their pickers and menus."""

import hashlib
from collections.abc import Sequence
from typing import cast

from msgspec import UNSET, Raw
from msgspec.structs import replace

from hearth.core.command_access import exists_in_dms, exists_in_guilds
from hearth.core.errors import WRONG_CHANNEL_TYPE, Refused
from hearth.core.limits import Rate
from hearth.core.models.channels import ChannelType
from hearth.core.models.command_forms import IndexQuery
from hearth.core.models.commands import (
    Command,
    CommandIndexObject,
    CommandObject,
    CommandOverwrite,
    CommandPermissions,
    CommandSet,
    IndexedApplication,
    TargetType,
    command_object,
    permissions_object,
    translated,
)
from hearth.core.models.users import user_object
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.wire import encode
from hearth.world.languages import known_locale
from hearth.world.scopes import InChannel, InGuild
from hearth.world.world import World

RATE = Rate(20, per=10)


@operation("GET", "/guilds/{guild_id}/application-command-index", rate=RATE)
async def get_guild_command_index(here: InGuild, query: IndexQuery) -> CommandIndexObject:
    """Return the commands of all bots in a guild, with the overwrites that concern the caller."""
    directory = here.world.directory
    sets = await directory.command_sets(here.guild.id)
    stored = await directory.command_permissions(here.guild.id) if sets else []
    mine = [
        replace(each, overwrites=left)
        for each in stored
        if (left := tuple(one for one in each.overwrites if _concerns(here, one)))
    ]
    return await _index(here, query, sets, mine)


@operation("GET", "/channels/{channel_id}/application-command-index", rate=RATE)
async def get_dm_command_index(here: InChannel, query: IndexQuery) -> CommandIndexObject:
    """Return the commands of the bot in a DM. Other private channels have none."""
    if here.snapshot.guild is not None:
        raise Refused(WRONG_CHANNEL_TYPE)
    world = here.world
    sets: list[CommandSet] = []
    for user_id in list(here.snapshot.recipients) if here.channel.type == ChannelType.DM else ():
        application = world.user(user_id).bot and await world.directory.application_of(user_id)
        if application and (found := await world.directory.command_set(application.id)):
            sets.append(found)
    return await _index(here, query, sets, [])


def _concerns(here: InGuild, overwrite: CommandOverwrite) -> bool:
    """Return whether an overwrite is for a role, for the caller, or for a channel that they see."""
    if overwrite.type == TargetType.USER:
        return overwrite.id == here.who.user_id
    if overwrite.type == TargetType.ROLE or overwrite.id == here.guild.id - 1:
        return True
    channel = here.snapshot.channels.get(overwrite.id)
    return channel is not None and bool(here.permissions_in(channel) & P.VIEW_CHANNEL)


async def _index(
    here: InGuild,
    query: IndexQuery,
    sets: Sequence[CommandSet],
    permissions: Sequence[CommandPermissions],
) -> CommandIndexObject:
    world, in_dm = here.world, here.snapshot.guild is None
    locale = query.locale or await known_locale(world, here.who.user_id) or "en-US"
    applications: dict[int, IndexedApplication] = {}
    lists: list[bytes] = []
    for each in sets:
        application = await world.applications.find(each.application_id)
        if application and (rendered := await _rendered(world, each, locale, in_dm=in_dm)):
            lists.append(rendered)
            await world.load_users([application.bot_id])
            applications[application.id] = IndexedApplication(
                id=str(application.id),
                name=application.name,
                bot=user_object(world.user(application.bot_id)),
            )
    summary = encode((locale, sets, permissions, applications))
    version = str(int.from_bytes(hashlib.sha256(summary).digest()[:7]))
    if version == query.version:
        applications, lists, permissions = {}, [], []
    return CommandIndexObject(
        version=version,
        applications=[*applications.values()],
        application_commands=cast("list[CommandObject]", Raw(b"[%b]" % b",".join(lists))),
        permissions=[permissions_object(each) for each in permissions],
    )


async def _rendered(world: World, commands: CommandSet, locale: str, *, in_dm: bool) -> bytes:
    """Return the commands that are offered in guilds or in DMs: JSON objects with commas."""
    key = commands, locale, in_dm
    rendered = world.command_lists.get(key)
    if rendered is None:
        stored = await world.directory.commands(commands.application_id, commands.guild_id)
        offered = filter(exists_in_dms if in_dm else exists_in_guilds, stored)
        rendered = encode([_entry(each, locale) for each in offered])[1:-1]
        # After a change during the read, the key would name other commands.
        if len(stored) == commands.count and max(c.version for c in stored) == commands.version:
            world.command_lists.keep(key, rendered)
    return rendered


def _entry(command: Command, locale: str) -> CommandObject:
    shown = translated(command_object(command), locale)
    shown.dm_permission = shown.contexts = shown.integration_types = UNSET
    return shown
