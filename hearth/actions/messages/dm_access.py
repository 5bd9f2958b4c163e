"""DM access: who may message whom, and whose DM list shows a channel."""

from collections.abc import Iterable

from msgspec import Struct

from hearth.core.errors import CANNOT_MESSAGE_USER, ApiError
from hearth.core.guilds.channels import ChannelType
from hearth.core.messages.dms.access import DmContext, is_dm_allowed
from hearth.core.messages.dms.models import DmChannelObject
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.permissions import P, resolve_permissions
from hearth.core.users.models import User
from hearth.core.users.relationships import RelationshipType
from hearth.runtime.dispatch import dispatch
from hearth.runtime.moderation.sanctions import sanction_error
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope
from hearth.runtime.user_settings import load_user_settings

MODERATOR_PERMISSIONS = P.KICK_MEMBERS | P.BAN_MEMBERS | P.MODERATE_MEMBERS | P.MANAGE_GUILD
"""Each of these permissions makes a member a moderator."""


class OpenDmRequest(Struct):
    """The users whose DM lists should show a channel. With `new`, they already do."""

    user_ids: list[int]
    new: bool = False


async def can_send_dm(
    runtime: Runtime, sender: User, recipient: User, channel_id: int | None
) -> bool:
    """Return whether `sender` may write to `recipient`.

    `channel_id` is their DM, if there is one.
    """
    if channel_id is not None:
        await runtime.log.load_heads([channel_id])
    dm = channel_id is not None and runtime.log.last_id(channel_id) is not None
    friend = (
        await runtime.relationships.get_type(recipient.id, sender.id) == RelationshipType.FRIEND
    )
    blocked = not friend and await runtime.relationships.is_blocked(sender.id, recipient.id)
    if dm and not (friend or blocked or recipient.bot):
        dm = not await _is_restricted(runtime, sender, recipient)
    guild = False
    if not blocked and (sender.bot or not (dm or friend)):
        guild = await _has_shared_guild(runtime, sender, recipient)
    context = DmContext(guild=guild, dm=dm, friend=friend, blocked=blocked)
    return is_dm_allowed(sender, recipient, context)


async def _is_restricted(runtime: Runtime, sender: User, recipient: User) -> bool:
    """Return whether the recipient's privacy settings block an existing conversation.

    This also applies without a shared guild, or the sender could leave the guild to get through.
    """
    settings = await load_user_settings(runtime, recipient.id)
    restricted = set(settings.restricted_guilds or ())
    if not (restricted or settings.default_guilds_restricted):
        return False
    shared = await runtime.metadata.shared_guilds(sender.id, recipient.id, runtime.wall_ms())
    return shared.keys() <= restricted


async def _has_shared_guild(runtime: Runtime, sender: User, recipient: User) -> bool:
    """Return whether a shared guild allows a DM. Bots and moderators are always reachable."""
    now = runtime.wall_ms()
    guilds = await runtime.metadata.shared_guilds(sender.id, recipient.id, now)
    for guild_id in (await load_user_settings(runtime, recipient.id)).restricted_guilds or ():
        guilds.pop(guild_id, None)
    if sender.bot:
        return await is_unsanctioned_in(runtime, sender.id, guilds)
    unpaused = [guild_id for guild_id, allows_dms in guilds.items() if allows_dms]
    if (guilds and recipient.bot) or await is_unsanctioned_in(runtime, sender.id, unpaused):
        return True
    for guild_id in guilds:
        snapshot = await runtime.load_membership(guild_id, [sender.id, recipient.id])
        for user in (sender, recipient):
            member = None if snapshot is None else snapshot.members.get(user.id)
            if (
                snapshot
                and member
                and resolve_permissions(snapshot, member, None, now) & MODERATOR_PERMISSIONS
            ):
                return True
    return False


async def is_unsanctioned_in(runtime: Runtime, user_id: int, guild_ids: Iterable[int]) -> bool:
    """Return whether a user may do more than read in at least one of these guilds."""
    user_ids = [user_id]
    if runtime.user(user_id).bot and (application := await runtime.applications.find(user_id)):
        user_ids.append(application.owner_id)  # A bot can share its owner's sanction.
    for guild_id in guild_ids:
        snapshot = await runtime.load_membership(guild_id, user_ids)
        member = snapshot and snapshot.members.get(user_id)
        if snapshot and member and not await sanction_error(runtime, snapshot, member):
            return True
    return False


async def dm_denied_error(runtime: Runtime, sender: User, recipient: User) -> ApiError:
    """Return the error for a denied DM, without revealing the recipient's blocks or settings."""
    if recipient.is_deleted:
        return ApiError(CANNOT_MESSAGE_USER, {"reason": "account deleted"})
    if await runtime.relationships.get_type(sender.id, recipient.id) == RelationshipType.BLOCKED:
        return ApiError(CANNOT_MESSAGE_USER, {"reason": "blocked by you"})
    guilds = await runtime.metadata.shared_guilds(sender.id, recipient.id, runtime.wall_ms())
    if guilds and not await is_unsanctioned_in(runtime, sender.id, guilds):
        return ApiError(CANNOT_MESSAGE_USER, {"reason": "read-only member"})
    return ApiError(CANNOT_MESSAGE_USER)


async def require_dm_access(scope: ChannelScope) -> None:
    """Raise 50007 if the caller may not write in this DM now. Groups are always open."""
    if scope.channel.type != ChannelType.DM or scope.member is None:
        return
    runtime = scope.runtime
    for user_id in scope.snapshot.recipients:
        if user_id != scope.member.user_id:
            sender, recipient = runtime.user(scope.member.user_id), runtime.user(user_id)
            if not await can_send_dm(runtime, sender, recipient, scope.channel.id):
                raise await dm_denied_error(runtime, sender, recipient)


async def open_dm_for_all(scope: ChannelScope) -> None:
    """Show a DM in the lists of all its recipients, as each message does."""
    closed = [
        recipient.user_id for recipient in scope.snapshot.recipients.values() if not recipient.open
    ]
    if closed:
        await open_dm_for(scope.runtime, scope.channel.id, closed)


async def open_dm_for(
    runtime: Runtime, channel_id: int, user_ids: list[int], *, new: bool = False
) -> DmChannelObject:
    """Show a DM in the lists of `user_ids`; return it as the first of them sees it."""
    operation = OPERATIONS["open_private_channel"]
    params: dict[str, int | str] = {"channel_id": channel_id}
    return (await dispatch(runtime, operation, SYSTEM, params, OpenDmRequest(user_ids, new))).value
