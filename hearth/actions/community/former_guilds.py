"""Brings back a deleted or transferred guild during the undo period, and erases one after it."""

import logging
from collections.abc import Sequence

from msgspec.structs import replace

from hearth.actions.community.ownership import actions_since, prove_identity
from hearth.actions.guilds.guilds import require_room_for_guild
from hearth.actions.guilds.memberships import begin_memberships
from hearth.actions.guilds.roles import plan_role_removal
from hearth.core.commits import Entity
from hearth.core.errors import TRANSFER_REVERSIBLE, UNAUTHORIZED, UNKNOWN_GUILD, ApiError
from hearth.core.events.base import Event
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.events import GuildBanRemove, GuildMemberAdd, GuildUpdate
from hearth.core.guilds.members import Member
from hearth.core.guilds.ownership import (
    FormerGuildObject,
    FormerGuildsObject,
    OwnerAction,
    OwnerProof,
)
from hearth.core.operations import SYSTEM, operation
from hearth.core.patch import FieldChange
from hearth.core.rate_limits import Rate
from hearth.core.serialization import timestamp
from hearth.core.users.events import EventsLost
from hearth.runtime.dispatch import dispatch
from hearth.runtime.follow_ups import batch_step, follow_up, roll_forward
from hearth.runtime.maintenance import erase_guild_batch, redact
from hearth.runtime.moderation.offboarding import pardon
from hearth.runtime.outbox import Step
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import AuditDraft, GuildLeaderScope, GuildScope, UserScope
from hearth.util.batches import paced

logger = logging.getLogger(__name__)

_PATH = "/users/@me/former-guilds"


@operation("GET", _PATH, extension=True)
async def list_my_former_guilds(scope: UserScope) -> FormerGuildsObject:
    """List the guilds that the caller has deleted or transferred, and can still get back."""
    actions = await list_own_actions(scope.runtime, scope.caller.user_id)
    return await describe_former_guilds(scope.runtime, actions)


@operation("POST", _PATH + "/{guild_id}/restore", rate=Rate(10, per=60), extension=True)
async def restore_my_former_guild(scope: UserScope, guild_id: int, body: OwnerProof) -> None:
    """Restore a deleted guild, or take back a transferred one, even if it was deleted since."""
    if guild_id in await scope.runtime.metadata.guilds_owned_by(scope.caller.user_id):
        return  # The response to an earlier attempt may have been lost.
    action = await _get_own_action(scope, guild_id)
    if action.is_deletion:
        await require_room_for_guild(scope)
    await prove_identity(scope, body.password)
    params = {"guild_id": guild_id, "user_id": scope.caller.user_id}
    await dispatch(scope.runtime, restore_guild, SYSTEM, params)


@operation("POST", _PATH + "/{guild_id}/erase", rate=Rate(10, per=60), extension=True)
async def erase_my_former_guild(scope: UserScope, guild_id: int, body: OwnerProof) -> None:
    """Permanently erase a guild that the caller has deleted, ahead of its expiry."""
    if not (await _get_own_action(scope, guild_id)).is_deletion:
        raise ApiError(UNKNOWN_GUILD)
    await require_settled_ownership(scope.runtime, guild_id)
    await prove_identity(scope, body.password)
    await dispatch(scope.runtime, start_erasing_guild, SYSTEM, {"guild_id": guild_id})


async def list_own_actions(runtime: Runtime, user_id: int) -> list[OwnerAction]:
    """Return the actions that a user can undo. The operator's deletion of a guild overrides."""
    own: list[OwnerAction] = []
    for action in _unexpired(runtime, await runtime.metadata.list_actions_by_owner(user_id)):
        others = await runtime.metadata.list_owner_actions(action.guild_id)
        if all(other.user_id is not None for other in others):
            own.append(action)
    return own


async def describe_former_guilds(
    runtime: Runtime, actions: Sequence[OwnerAction]
) -> FormerGuildsObject:
    """Return the guilds of some actions, newest first."""
    guilds = [
        FormerGuildObject(
            id=str(guild.id),
            name=guild.name,
            reason="deleted" if action.is_deletion else "transferred",
            created_at=timestamp(action.at_ms),
            expires_at=timestamp(action.at_ms + runtime.settings.keep_deleted_s * 1000),
        )
        for action in reversed(actions)
        if (guild := await runtime.metadata.get_guild_row(action.guild_id))
    ]
    return FormerGuildsObject(guilds=guilds)


async def require_settled_ownership(runtime: Runtime, guild_id: int) -> None:
    """Keep a new owner from erasing what the former owner could still get back."""
    actions = _unexpired(runtime, await runtime.metadata.list_owner_actions(guild_id))
    if any(not action.is_deletion for action in actions):
        raise ApiError(TRANSFER_REVERSIBLE)


def _unexpired(runtime: Runtime, actions: Sequence[OwnerAction]) -> list[OwnerAction]:
    oldest_ms = runtime.expiry_clock.now_ms() - runtime.settings.keep_deleted_s * 1000
    return [action for action in actions if action.at_ms > oldest_ms]


async def _get_own_action(scope: UserScope, guild_id: int) -> OwnerAction:
    for action in await list_own_actions(scope.runtime, scope.caller.user_id):
        if action.guild_id == guild_id:
            return action
    raise ApiError(UNKNOWN_GUILD)


# Restoring


# On a crash: an outbox entry repeats the step.
@operation()
async def restore_guild(scope: GuildLeaderScope, guild_id: int) -> None:
    """Make a guild visible again if it is deleted, and make `user_id` its owner."""
    runtime = scope.runtime
    if scope.aggregate.snapshot is None:
        async with roll_forward(scope, Step("announce_guild", {"guild_id": guild_id})):
            await redact(runtime.metadata.undelete_guild(guild_id))
            await dispatch(runtime, announce_guild, SYSTEM, {"guild_id": guild_id})
    await dispatch(runtime, reinstate_owner, SYSTEM, scope.params)


# On a crash: an outbox entry repeats the step.
@operation(lock="call")
async def announce_guild(scope: GuildScope) -> None:
    """Send a restored guild to its members' sessions, and resume the work that has waited."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    runtime, guild_id = scope.runtime, scope.guild.id
    # A bot whose account was deleted in the meantime has left a role that nobody could delete.
    bot_roles = [role for role in scope.snapshot.roles.values() if role.bot_id]
    if roles := [role for role in bot_roles if role.bot_id not in scope.snapshot.members]:
        save, events = plan_role_removal(scope.snapshot, [role.id for role in roles])
        await scope.commit(save=save, delete=roles, events=events)
    async for user_id in paced([*scope.snapshot.members]):
        runtime.notify_user(EventsLost(user_id, guild_id))
    # The copies of its messages in other guilds come back when the end of a deletion is published.
    ended = OwnerAction(id=0, guild_id=guild_id, user_id=None, at_ms=0, is_deletion=True)
    scope.publish((), delete=[ended])
    runtime.outbox.wakeup.set()
    runtime.claims.wakeup.set()
    runtime.feeds.wakeup.set()
    runtime.voice.voice_room_saved.set()


@operation(lock="call")
async def reinstate_owner(scope: GuildScope, user_id: int) -> None:
    """Give a guild back to a user, even if a later owner has kicked or banned them."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    runtime, guild = scope.runtime, scope.guild
    if guild.owner_id == user_id:
        return
    undone = await runtime.metadata.list_owner_actions(guild.id)
    if not scope.params.get("by_operator"):
        undone = actions_since(undone, user_id)
        if not undone:  # An earlier owner has just taken the guild back.
            raise ApiError(UNKNOWN_GUILD)
    await runtime.load_users([user_id])
    # Other processes need the user for the events.
    scope.publish((), save=[scope.aggregate.user(user_id)])
    bans = await runtime.metadata.bans_for_users(guild.id, [user_id])
    joining: list[Member] = []
    if user_id not in scope.snapshot.members:
        joining.append(Member(guild_id=guild.id, user_id=user_id, joined_at_ms=runtime.wall_ms()))
    save: list[Entity] = [replace(guild, owner_id=user_id), *joining]
    extra = await pardon(runtime, scope.snapshot, save, {user_id})
    events: list[Event] = [*map(GuildBanRemove, bans), *map(GuildMemberAdd, joining), GuildUpdate()]
    change = FieldChange("owner_id", str(guild.owner_id), str(user_id))
    async with begin_memberships(scope, joining, is_undo=True) as admission:
        await scope.commit(
            save=[*save, *extra.save],
            delete=[*bans, *undone],
            store_only=[*extra.store_only, *admission.entries],
            audit=[AuditDraft(AuditAction.GUILD_UPDATE, guild.id, [change])],
            events=[*events, *extra.events],
        )


@operation()
async def revoke_hidden_access(scope: GuildLeaderScope, guild_id: int) -> None:
    """Delete an `invite`, a `webhook` or a `bot`, so that it doesn't come back with its guild."""
    params = scope.params
    deletion = scope.runtime.metadata.delete_hidden_access(
        guild_id,
        invite=str(params.get("invite", "")),
        webhook_id=int(params.get("webhook", 0)),
        bot_id=int(params.get("bot", 0)),
    )
    await redact(deletion)


# Erasing


@operation()
async def start_erasing_guild(scope: GuildLeaderScope, guild_id: int) -> None:
    """Make a guild's deletion final, and erase its rows in the background."""
    actions = await scope.runtime.metadata.list_owner_actions(guild_id)
    if any(action.is_deletion for action in actions):
        async with follow_up(
            scope, batch_step("erase_guild", guild_id), background=True
        ) as entries:
            await scope.runtime.write(entries, actions)


@operation()
async def erase_guild(scope: GuildLeaderScope, guild_id: int) -> bool:
    """Erase one batch of a deleted guild's rows, and return whether any may be left."""
    has_more = await erase_guild_batch(scope.runtime, guild_id)
    if not has_more:
        logger.info("deleted community erased guild=%d", guild_id)
    return has_more


# On a crash: a job repeats the step.
async def expire_owner_actions(runtime: Runtime, before_ms: int) -> None:
    """Make the older deletions and transfers final, in the guilds that this process leads."""
    for action in await runtime.metadata.list_owner_actions():
        if action.at_ms > before_ms or not runtime.jobs.covers(action.guild_id):
            continue
        if not action.is_deletion:
            await runtime.write([], [action])
        elif await runtime.stamps.may_destroy_messages():
            await dispatch(runtime, start_erasing_guild, SYSTEM, {"guild_id": action.guild_id})
