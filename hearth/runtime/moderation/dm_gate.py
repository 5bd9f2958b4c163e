"""Decides who may act in a DM, given blocks, privacy settings and shared guilds."""

import asyncio
from collections.abc import Iterable

from hearth.core.errors import CANNOT_MESSAGE_USER, REACTION_BLOCKED, ApiError
from hearth.core.guilds.channels import ChannelType
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.dms.access import DmContext, is_dm_allowed
from hearth.core.permissions import P, resolve_permissions
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.core.users.events import FriendPresence
from hearth.core.users.models import User
from hearth.core.users.relationships import RelationshipType
from hearth.core.users.subscriptions import LARGE_GUILD_THRESHOLD
from hearth.runtime.moderation.read_only import sanction_error
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope
from hearth.runtime.user_settings import load_user_settings

MODERATOR_PERMISSIONS = P.KICK_MEMBERS | P.BAN_MEMBERS | P.MODERATE_MEMBERS | P.MANAGE_GUILD
"""Each of these permissions makes a member a moderator."""

_UNPINS = frozenset({"delete_pin", "deprecated_delete_pin"})
"""Allowed for whoever ended the conversation, or outlived the other account."""

_FOLLOW_UPS = _UNPINS | {"update_message", "add_my_message_reaction", "poll_expire"}
"""Like interaction responses, these need no shared guild, so a bot can finish a conversation."""


async def dm_error(scope: GuildScope, user_id: int, operation_name: str) -> ApiError | None:
    """Return why a user may not run an operation in the scope's DM, or None. Groups are open."""
    runtime, snapshot = scope.runtime, scope.snapshot
    other_id = next((id for id in snapshot.recipients if id != user_id), None)
    is_pair = snapshot.channels[scope.aggregate.id].type == ChannelType.DM
    if not is_pair or other_id is None or operation_name == "delete_channel":
        return None
    user, other = runtime.user(user_id), runtime.user(other_id)
    await preload_dm_checks(runtime, user_id, other_id)
    unpins = operation_name in _UNPINS
    if not unpins and (other.is_deleted or await _blocks(runtime, user_id, other_id)):
        return await dm_denied_error(runtime, user, other)
    is_reaction = operation_name == "add_my_message_reaction"
    refusal = REACTION_BLOCKED if is_reaction else CANNOT_MESSAGE_USER
    if await _blocks(runtime, other_id, user_id) or (
        user.bot and await _shares_block(runtime, user_id, other_id)
    ):
        if await _are_strangers(runtime, user, other):  # A different error would reveal the block.
            return await dm_denied_error(runtime, user, other)
        return ApiError(refusal)
    if operation_name == "request_call_state" and user_id in snapshot.voice_states:
        return None  # Only a block ends a call, so its participants can still mute themselves.
    if scope.token_in_path or (operation_name in _FOLLOW_UPS and not _has_only_greetings(snapshot)):
        if not unpins and await _are_strangers(runtime, user, other):
            return await dm_denied_error(runtime, user, other)
        if await _is_restricted(runtime, user, other):
            return ApiError(refusal)
    elif not await can_send_dm(runtime, user, other, scope.aggregate.id):
        return await dm_denied_error(runtime, user, other)
    if not unpins and await _is_restricted(runtime, other, user):  # They could not answer.
        return ApiError(CANNOT_MESSAGE_USER, {"reason": "restricted by you"})
    return None


async def preload_dm_checks(runtime: Runtime, user_id: int, other_id: int) -> None:
    """Send a conversation's first queries together. The checks then read the caches."""
    if runtime.relationships.is_cached(user_id, other_id):
        return
    await asyncio.gather(
        runtime.relationships.get_type(user_id, other_id),
        runtime.dm_privacy.restricted_guilds(user_id),
        runtime.dm_privacy.restricted_guilds(other_id),
    )


def _has_only_greetings(dm: Snapshot | None) -> bool:
    """Return whether nobody has chosen to write in a DM. It then gives neither user any access."""
    return dm is not None and any(recipient.greeting_only for recipient in dm.recipients.values())


async def _blocks(runtime: Runtime, user_id: int, other_id: int) -> bool:
    return await runtime.relationships.get_type(user_id, other_id) == RelationshipType.BLOCKED


async def _shares_block(runtime: Runtime, bot_id: int, reader_id: int) -> bool:
    """Return whether a reader blocks a bot's owner, and nobody else added it to a shared guild."""
    application = await runtime.applications.find(bot_id)
    if application is None or not await _blocks(runtime, reader_id, application.owner_id):
        return False
    for guild_id in await runtime.metadata.shared_guilds(bot_id, reader_id, runtime.wall_ms()):
        if snapshot := await runtime.load_membership(guild_id, ()):
            integration = snapshot.integrations.get(bot_id)  # None if the operator added the bot.
            if integration is None or integration.user_id != application.owner_id:
                return False
    return True


async def can_send_dm(
    runtime: Runtime, sender: User, recipient: User, channel_id: int | None
) -> bool:
    """Return whether `sender` may write to `recipient`.

    `channel_id` is their DM, if there is one.
    """
    dm = False
    if channel_id is not None:
        await runtime.log.load_heads([channel_id])
        if runtime.log.last_id(channel_id) is not None:
            dm = not _has_only_greetings((await runtime.load_aggregate(channel_id)).snapshot)
    friend = (
        await runtime.relationships.get_type(recipient.id, sender.id) == RelationshipType.FRIEND
    )
    blocked = not friend and await runtime.relationships.is_blocked(sender.id, recipient.id)
    if dm and not blocked:
        dm = not await _is_restricted(runtime, sender, recipient)
        dm = dm and not await _are_strangers(runtime, sender, recipient)
    guild = False
    if not blocked and (sender.bot or not (dm or friend)):
        guild = await _has_shared_guild(runtime, sender, recipient)
    context = DmContext(guild=guild, dm=dm, friend=friend, blocked=blocked)
    return is_dm_allowed(sender, recipient, context)


async def _are_strangers(runtime: Runtime, user: User, other: User) -> bool:
    """Return whether two people are no friends and share no guild. Their DM is then read-only."""
    if user.bot or other.bot:
        return False
    if await runtime.relationships.get_type(other.id, user.id) == RelationshipType.FRIEND:
        return False
    known_id = runtime.dm_privacy.last_shared_guild_id(user.id, other.id)
    # Most DMs need no query, because the guild that the two shared last time is in memory.
    aggregate = runtime.aggregates.get(known_id or 0)
    snapshot = aggregate and aggregate.snapshot
    if snapshot and user.id in snapshot.members and other.id in snapshot.members:
        return False
    try:
        return not await _load_shared_guilds(runtime, user.id, other.id)
    except DatabaseUnavailableError:
        if snapshot or known_id is None:
            raise
        return False  # A conversation outlasts an outage, during which nobody can leave.


async def _load_shared_guilds(runtime: Runtime, user_id: int, other_id: int) -> dict[int, bool]:
    shared = await runtime.metadata.shared_guilds(user_id, other_id, runtime.wall_ms())
    runtime.dm_privacy.remember_shared_guild(user_id, other_id, min(shared, default=None))
    return shared


async def _is_restricted(runtime: Runtime, sender: User, recipient: User) -> bool:
    """Return whether the recipient's privacy settings block an existing conversation.

    This also applies without a shared guild, or the sender could leave the guild to get through.
    """
    relationship = await runtime.relationships.get_type(recipient.id, sender.id)
    if recipient.bot or relationship == RelationshipType.FRIEND:
        return False
    restricted = await runtime.dm_privacy.restricted_guilds(recipient.id)
    if restricted is None:
        return False
    shared = await runtime.metadata.shared_guilds(sender.id, recipient.id, runtime.wall_ms())
    return shared.keys() <= restricted


async def _has_shared_guild(runtime: Runtime, sender: User, recipient: User) -> bool:
    """Return whether a shared guild allows a DM. Bots and moderators are always reachable."""
    now = runtime.wall_ms()
    guilds, settings = await asyncio.gather(
        _load_shared_guilds(runtime, sender.id, recipient.id),
        load_user_settings(runtime, recipient.id),
    )
    for guild_id in settings.restricted_guilds or ():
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
    if await _blocks(runtime, sender.id, recipient.id):
        return ApiError(CANNOT_MESSAGE_USER, {"reason": "blocked by you"})
    guilds = await runtime.metadata.shared_guilds(sender.id, recipient.id, runtime.wall_ms())
    if not guilds and not sender.bot:
        return ApiError(CANNOT_MESSAGE_USER, {"reason": "no shared community"})
    if guilds and not await is_unsanctioned_in(runtime, sender.id, guilds):
        return ApiError(CANNOT_MESSAGE_USER, {"reason": "read-only member"})
    return ApiError(CANNOT_MESSAGE_USER)


async def hide_presence(runtime: Runtime, user_id: int, viewer_id: int) -> list[FriendPresence]:
    """Return the event that shows a user offline to someone who sees them only through their DM.

    Call this before closing the DM or blocking the viewer, who can't tell the two apart.
    """
    metadata = runtime.metadata
    relationship = await metadata.relationship(user_id, viewer_id)
    if relationship and relationship.type == RelationshipType.FRIEND:
        return []
    if viewer_id not in await metadata.presence_watchers(user_id):
        return []
    for guild_id in await metadata.shared_guilds(user_id, viewer_id, runtime.wall_ms()):
        # Only a small guild keeps sending the presence.
        if not await metadata.has_more_members(guild_id, LARGE_GUILD_THRESHOLD):
            return []
    return [FriendPresence(viewer_id, user_id, None, is_hidden=True)]
