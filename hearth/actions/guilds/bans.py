"""Bans (Discord reference, "Guild resource")."""

from contextlib import AbstractAsyncContextManager

from msgspec import Struct

from hearth.actions.guilds.bot_removal import plan_bot_cleanup
from hearth.actions.messages.bulk_delete import AuthorSweeps, channels_active_since
from hearth.actions.messages.pages.erasure import sweep_page_edits
from hearth.actions.messages.undo import new_moderator_action
from hearth.actions.threads.purge import ThreadSweep, sweep_threads
from hearth.core.cluster.partitions import PartitionFilter, partition_of
from hearth.core.commits import Entity
from hearth.core.errors import (
    MISSING_PERMISSIONS,
    NOBODY_BANNED,
    UNAUTHORIZED,
    UNKNOWN_BAN,
    UNKNOWN_USER,
    ApiError,
)
from hearth.core.events.base import Event
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.bans import (
    Ban,
    BanObject,
    BanPut,
    BansQuery,
    BanSweep,
    BulkBan,
    BulkBanObject,
    ban_object,
)
from hearth.core.guilds.events import GuildBanAdd, GuildBanRemove, GuildMemberRemove
from hearth.core.guilds.members import Member
from hearth.core.idempotency import Action
from hearth.core.ids import created_ms, first_id
from hearth.core.messages.models import Message
from hearth.core.messages.sweeps import MessageSweep, swept_user_ids
from hearth.core.moderation.undo.models import ModeratorAction
from hearth.core.operations import SYSTEM, operation
from hearth.core.outbox import OutboxEntry
from hearth.core.permissions import P, outranks
from hearth.core.rate_limits import Rate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.follow_ups import follow_up
from hearth.runtime.outbox import Step
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import AuditDraft, GuildScope

IN_FLIGHT_GRACE_MS = 5000
"""Also delete messages that were in flight at the time of the ban."""

UNKNOWN_MEMBERSHIP_S = 86_400
"""How far back a newcomer's messages are deleted if the time of the join is wrong."""


@operation("GET", "/guilds/{guild_id}/bans", needs=P.BAN_MEMBERS, runs_on="any_worker")
async def list_guild_bans(scope: GuildScope, query: BansQuery) -> list[BanObject]:
    """Return a guild's bans, ordered by user ID."""
    bans = await scope.runtime.metadata.bans(
        scope.guild.id,
        query.limit,
        before=query.before,
        after=None if query.before is not None else query.after,
    )
    await scope.runtime.load_users([ban.user_id for ban in bans])
    return [ban_object(ban, scope.aggregate.user(ban.user_id)) for ban in bans]


@operation("GET", "/guilds/{guild_id}/bans/{user_id}", needs=P.BAN_MEMBERS, runs_on="any_worker")
async def get_guild_ban(scope: GuildScope, user_id: int) -> BanObject:
    """Return one ban."""
    ban = await _require_ban(scope, user_id)
    await scope.runtime.load_users([user_id])
    return ban_object(ban, scope.aggregate.user(user_id))


@operation("PUT", "/guilds/{guild_id}/bans/{user_id}", needs=P.BAN_MEMBERS, lock="call")
async def ban_user_from_guild(scope: GuildScope, user_id: int, body: BanPut) -> None:
    """Ban a user, who need not be a member, and optionally delete their recent messages."""
    if not _can_ban(scope, user_id):
        raise ApiError(MISSING_PERMISSIONS)
    if not await _existing_user_ids(scope, [user_id]):
        raise ApiError(UNKNOWN_USER)
    sweeps = _plan_sweeps(scope, [user_id], body.delete_s)
    if not await scope.runtime.metadata.bans_for_users(scope.guild.id, [user_id]):
        await _commit_bans(scope, [user_id], sweeps, body.delete_s)
    elif sweeps:
        action = new_moderator_action(
            scope, AuditAction.MEMBER_BAN_ADD, user_id, sweeps[0].action_id
        )
        async with _sweeping(scope, sweeps) as entries:
            await scope.runtime.write([*entries, *([action] if scope.caller.user_id else [])])


@operation(
    "POST",
    "/guilds/{guild_id}/bulk-ban",
    needs=P.BAN_MEMBERS | P.MANAGE_GUILD,
    lock="call",
    rate=Rate(5, per=60),
    retry=Action(stores_response=True),
)
async def bulk_ban_users_from_guild(scope: GuildScope, body: BulkBan) -> BulkBanObject:
    """Ban up to 200 users. The response lists those who could not be banned."""
    requested = list(dict.fromkeys(body.user_ids))
    existing_ids = await _existing_user_ids(scope, requested)
    already_banned = {
        ban.user_id
        for ban in await scope.runtime.metadata.bans_for_users(scope.guild.id, requested)
    }
    banned = [
        user_id
        for user_id in requested
        if user_id in existing_ids and user_id not in already_banned and _can_ban(scope, user_id)
    ]
    if not banned:
        raise ApiError(NOBODY_BANNED)
    delete_s = body.delete_message_seconds or 0
    sweeps = _plan_sweeps(scope, banned, delete_s)
    await _commit_bans(scope, banned, sweeps, delete_s)
    return BulkBanObject(
        banned_users=[str(user_id) for user_id in banned],
        failed_users=[str(user_id) for user_id in requested if user_id not in banned],
    )


@operation("DELETE", "/guilds/{guild_id}/bans/{user_id}", needs=P.BAN_MEMBERS, lock="call")
async def unban_user_from_guild(scope: GuildScope, user_id: int) -> None:
    """Remove a ban. The user needs an invite to come back."""
    ban = await _require_ban(scope, user_id)
    await scope.runtime.load_users([user_id])
    await scope.commit(
        delete=[ban],
        audit=[AuditDraft(AuditAction.MEMBER_BAN_REMOVE, user_id)],
        events=[GuildBanRemove(ban)],
    )


async def remove_with_messages(scope: GuildScope, members: list[Member], *, ban: bool) -> None:
    """Kick or ban users in one commit, and delete what they wrote since the first one joined."""
    if not members:
        return
    user_ids = [member.user_id for member in members]
    member_ms = scope.runtime.wall_ms() - min(member.joined_at_ms for member in members)
    # A join in the future comes from a wrong clock, and says nothing about the first message.
    seconds = member_ms // 1000 + 1 if member_ms >= 0 else UNKNOWN_MEMBERSHIP_S
    sweeps = _plan_sweeps(scope, user_ids, seconds)
    if ban:
        await _commit_bans(scope, user_ids, sweeps, seconds)
    else:
        kicks = [
            AuditDraft(AuditAction.MEMBER_KICK, s.user_id, id=s.action_id or 0) for s in sweeps
        ]
        cleanup = await plan_bot_cleanup(scope, user_ids)
        async with _sweeping(scope, sweeps) as entries:
            await scope.commit(
                save=cleanup.save,
                delete=[*members, *cleanup.delete],
                audit=[*kicks, *cleanup.audit],
                events=[
                    *(GuildMemberRemove(member, kicked=True) for member in members),
                    *cleanup.events,
                ],
                store_only=entries,
            )


async def _require_ban(scope: GuildScope, user_id: int) -> Ban:
    bans = await scope.runtime.metadata.bans_for_users(scope.guild.id, [user_id])
    if not bans:
        raise ApiError(UNKNOWN_BAN)
    return bans[0]


async def _existing_user_ids(scope: GuildScope, user_ids: list[int]) -> set[int]:
    """Load users, and return the IDs that exist."""
    await scope.runtime.load_users(user_ids)
    return {
        user_id
        for user_id in user_ids
        if scope.runtime.cached_user_in(scope.aggregate.id, user_id) is not None
    }


def _can_ban(scope: GuildScope, user_id: int) -> bool:
    """Return whether the caller ranks above the user. Members cannot ban themselves."""
    member = scope.snapshot.members.get(user_id)
    if scope.member is None:
        # The operator can ban everyone except the owner: a guild needs one.
        return user_id != scope.guild.owner_id
    return member is None or outranks(scope.snapshot, scope.member, member)


async def _commit_bans(
    scope: GuildScope, user_ids: list[int], sweeps: list[BanSweep], delete_s: int
) -> None:
    """Ban users in one commit, which also stores the sweeps that delete their messages.

    The audit entries name the period whose messages are deleted.
    """
    bans = [
        Ban(
            guild_id=scope.guild.id,
            user_id=i,
            reason=scope.reason,
            id=scope.runtime.make_id(),
            reason_shown=scope.caller.kind == "user" or scope.shown_reason is not None,
        )
        for i in user_ids
    ]
    # Other processes need the user for GUILD_BAN_ADD, even if the user was never a member.
    scope.publish((), save=[scope.aggregate.user(user_id) for user_id in user_ids])
    options = {"delete_message_seconds": str(delete_s)} if delete_s else None
    delete: list[Entity] = []
    events: list[Event] = []
    for ban in bans:
        member = scope.snapshot.members.get(ban.user_id)
        if member is not None:
            delete.append(member)
            events.append(GuildMemberRemove(member))
        events.append(GuildBanAdd(ban))
    ids = {sweep.user_id: sweep.action_id or 0 for sweep in sweeps}
    audit = [
        AuditDraft(AuditAction.MEMBER_BAN_ADD, user_id, options=options, id=ids.get(user_id, 0))
        for user_id in user_ids
    ]
    cleanup = await plan_bot_cleanup(scope, user_ids)
    async with _sweeping(scope, sweeps) as entries:
        await scope.commit(
            save=[*bans, *cleanup.save],
            delete=[*delete, *cleanup.delete],
            audit=[*audit, *cleanup.audit],
            events=[*events, *cleanup.events],
            store_only=entries,
        )


def _plan_sweeps(scope: GuildScope, user_ids: list[int], seconds: int) -> list[BanSweep]:
    """Return the sweeps that delete what these users wrote in the last `seconds`."""
    if not seconds:
        return []
    now = scope.runtime.wall_ms()
    latest_ms = max(now, created_ms(scope.runtime.ids.last))  # IDs can be ahead of the clock.
    oldest = first_id(now - seconds * 1000)
    newest = first_id(latest_ms + IN_FLIGHT_GRACE_MS)
    return [
        BanSweep(
            guild_id=scope.guild.id,
            user_id=user_id,
            oldest=oldest,
            newest=newest,
            action_id=scope.runtime.make_id() if scope.caller.user_id else None,
        )
        for user_id in user_ids
    ]


class BanSweeps(Struct):
    """The sweeps of one request."""

    sweeps: list[BanSweep]


def _sweeping(
    scope: GuildScope, sweeps: list[BanSweep]
) -> AbstractAsyncContextManager[list[OutboxEntry]]:
    """Surround a commit, after which the sweeps run in the background."""
    step = Step("run_ban_sweeps", {"guild_id": scope.guild.id}, BanSweeps(sweeps))
    return follow_up(scope, *([step] if sweeps else []), background=True, name="ban-sweep")


# With `any_leader`, a handover doesn't wait for the call. The step ties it to the guild's leader.
@operation(runs_on="any_leader")
async def run_ban_sweeps(scope: GuildScope, body: BanSweeps) -> None:
    """Delete the messages of banned or kicked users."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    async with scope.runtime.jobs.step(scope.guild.id):
        await _run_sweeps(scope, body.sweeps)


async def resume_ban_sweeps(runtime: Runtime, partitions: PartitionFilter = None) -> None:
    """Continue the sweeps that a version without the outbox has left in their own table."""
    for guild_id in {sweep.guild_id for sweep in await runtime.metadata.ban_sweeps(partitions)}:
        await _request_sweep(runtime, guild_id)


# On a crash: a job repeats the step.
async def _request_sweep(runtime: Runtime, guild_id: int) -> None:
    try:
        await dispatch(runtime, sweep_banned, SYSTEM, {"guild_id": guild_id})
    except ApiError as exc:
        if exc.error.status >= 500:  # The job retries. Otherwise, the guild is gone.
            raise


@operation()
async def sweep_banned(scope: GuildScope) -> None:
    """Delete the remaining messages of banned users in a guild."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    pending_sweeps = await scope.runtime.metadata.ban_sweeps({partition_of(scope.guild.id)})
    if sweeps := [sweep for sweep in pending_sweeps if sweep.guild_id == scope.guild.id]:
        await run_ban_sweeps(scope, BanSweeps(sweeps))
        await scope.runtime.write([], sweeps)


async def _run_sweeps(scope: GuildScope, sweeps: list[BanSweep]) -> None:
    """Delete the matching messages, then the threads."""
    sweeps_by_user = {sweep.user_id: sweep for sweep in sweeps}
    ids = [sweep.action_id for sweep in sweeps if sweep.action_id]
    actions = {
        a.id: a for a in await scope.runtime.metadata.get_moderator_actions(scope.guild.id, ids)
    }

    def action_of(message: Message) -> ModeratorAction | None:
        user_id = next(id for id in swept_user_ids(message) if id in sweeps_by_user)
        return actions.get(sweeps_by_user[user_id].action_id or 0)

    periods = [
        MessageSweep(
            channel_id=0,
            author_id=sweep.user_id,
            oldest=sweep.oldest,
            newest=sweep.newest,
            action_id=sweep.action_id or 0,
        )
        for sweep in sweeps
    ]
    authors = AuthorSweeps(periods)
    channel_ids = await channels_active_since(scope, authors.oldest)
    async for channel_id in authors.iter_channels(scope, channel_ids):
        await authors.run(scope, channel_id, action_of)
    await sweep_page_edits(scope, periods, action_of)
    titles = [ThreadSweep(s.user_id, s.oldest, s.newest, s.action_id) for s in sweeps]
    await sweep_threads(scope.runtime, scope.guild.id, titles)
