"""Rules for messages in private channels: who may write to whom, and who sees the channel."""

from collections.abc import Iterable

from msgspec import Struct

from hearth.core.errors import CANNOT_MESSAGE_USER, Refused
from hearth.core.models.channels import ChannelType
from hearth.core.models.private import PrivateChannelObject
from hearth.core.models.social import RelationshipType
from hearth.core.models.users import User
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.permissions import P, resolve
from hearth.core.reach import Acquaintance, may_message
from hearth.world.gate import call
from hearth.world.sanctions import sanction_of
from hearth.world.scopes import InChannel
from hearth.world.user_settings import kept_settings
from hearth.world.world import World

MODERATOR = P.KICK_MEMBERS | P.BAN_MEMBERS | P.MODERATE_MEMBERS | P.MANAGE_GUILD
"""Each of these permissions makes a member a moderator."""


class Opened(Struct):
    """Body of open_private_channel: the users whose lists are to show the channel.

    `new` means that the channel was just created and is in their lists already.
    """

    user_ids: list[int]
    new: bool = False


async def may_write_to(world: World, writer: User, reader: User, channel_id: int | None) -> bool:
    """Return whether `writer` may write to `reader`. `channel_id` is their DM, if there is one."""
    dm = channel_id is not None and world.log.last_id(channel_id) is not None
    friend = await world.ties.of(reader.id, writer.id) == RelationshipType.FRIEND
    blocked = not friend and await world.ties.blocked(writer.id, reader.id)
    if dm and not (friend or blocked or reader.bot):
        dm = not await _is_restricted(world, writer, reader)
    guild = False
    if not blocked and (writer.bot or not (dm or friend)):
        guild = await _meet_in_a_guild(world, writer, reader)
    between = Acquaintance(guild=guild, dm=dm, friend=friend, blocked=blocked)
    return may_message(writer, reader, between)


async def _is_restricted(world: World, writer: User, reader: User) -> bool:
    """Return whether the reader's privacy settings end an earlier conversation.

    This is also true without a shared guild. Otherwise the writer could leave it to get through.
    """
    settings = await kept_settings(world, reader.id)
    restricted = set(settings.restricted_guilds or ())
    if not (restricted or settings.default_guilds_restricted):
        return False
    shared = await world.directory.shared_guilds(writer.id, reader.id, world.wall_ms())
    return shared.keys() <= restricted


async def _meet_in_a_guild(world: World, writer: User, reader: User) -> bool:
    """Return whether a common guild allows a DM. Bots and moderators are always within reach."""
    now = world.wall_ms()
    guilds = await world.directory.shared_guilds(writer.id, reader.id, now)
    for guild_id in (await kept_settings(world, reader.id)).restricted_guilds or ():
        guilds.pop(guild_id, None)
    if writer.bot:
        return await is_unsanctioned_in(world, writer.id, guilds)
    unpaused = [guild_id for guild_id, allows_dms in guilds.items() if allows_dms]
    if (guilds and reader.bot) or await is_unsanctioned_in(world, writer.id, unpaused):
        return True
    for guild_id in guilds:
        snapshot = (await world.home(guild_id)).snapshot
        for user in (writer, reader):
            member = None if snapshot is None else snapshot.members.get(user.id)
            if snapshot and member and resolve(snapshot, member, None, now) & MODERATOR:
                return True
    return False


async def is_unsanctioned_in(world: World, user_id: int, guild_ids: Iterable[int]) -> bool:
    """Return whether a user may do more than read in at least one of these guilds."""
    for guild_id in guild_ids:
        snapshot = (await world.home(guild_id)).snapshot
        member = snapshot and snapshot.members.get(user_id)
        if snapshot and member and not await sanction_of(world, snapshot, member):
            return True
    return False


async def cannot_message(world: World, writer: User, reader: User) -> Refused:
    """Return the refusal of a DM. No reason names the reader's blocks or settings."""
    if reader.is_deleted:
        return Refused(CANNOT_MESSAGE_USER, {"reason": "account deleted"})
    if await world.ties.of(writer.id, reader.id) == RelationshipType.BLOCKED:
        return Refused(CANNOT_MESSAGE_USER, {"reason": "blocked by you"})
    guilds = await world.directory.shared_guilds(writer.id, reader.id, world.wall_ms())
    if guilds and not await is_unsanctioned_in(world, writer.id, guilds):
        return Refused(CANNOT_MESSAGE_USER, {"reason": "read-only member"})
    return Refused(CANNOT_MESSAGE_USER)


async def require_reachable(here: InChannel) -> None:
    """Refuse with 50007 if the caller may not write in this DM now. Groups are always open."""
    if here.channel.type != ChannelType.DM or here.member is None:
        return
    world = here.world
    for user_id in here.snapshot.recipients:
        if user_id != here.member.user_id:
            writer, reader = world.user(here.member.user_id), world.user(user_id)
            if not await may_write_to(world, writer, reader, here.channel.id):
                raise await cannot_message(world, writer, reader)


async def open_for_all(here: InChannel) -> None:
    """Show a private channel in the lists of all its recipients, as each message does."""
    shut = [each.user_id for each in here.snapshot.recipients.values() if not each.open]
    if shut:
        await open_for(here.world, here.channel.id, shut)


async def open_for(
    world: World, channel_id: int, user_ids: list[int], *, new: bool = False
) -> PrivateChannelObject:
    """Show a private channel in the lists of `user_ids`; return it as the first of them sees it."""
    operation = OPERATIONS["open_private_channel"]
    params: dict[str, int | str] = {"channel_id": channel_id}
    return (await call(world, operation, SYSTEM, params, Opened(user_ids, new))).value
