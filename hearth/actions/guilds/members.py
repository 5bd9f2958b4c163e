"""Members of a guild: read, change and remove (Discord reference, "Guild resource")."""

import asyncio
from bisect import insort
from collections.abc import Sequence
from typing import Any

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.guilds.bot_removal import plan_bot_cleanup
from hearth.actions.guilds.commit_plan import CommitPlan
from hearth.actions.guilds.former_names import former_name_rows
from hearth.actions.guilds.roles import check_role_change, role_audit
from hearth.actions.messages.automod import screen_profile, screen_texts
from hearth.actions.messages.files.assets import (
    IMAGE_BODY_BYTES,
    prepare_image_change,
)
from hearth.actions.voice.states import VoiceModeration
from hearth.core.commits import Entity
from hearth.core.errors import (
    CANNOT_TIME_OUT,
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    UNKNOWN_MEMBER,
    ApiError,
    invalid_form,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.events import GuildMemberRemove, GuildMemberUpdate
from hearth.core.guilds.member_search import NameQuery
from hearth.core.guilds.member_table import page_member_ids, scan_traits
from hearth.core.guilds.members import (
    BYPASSES_VERIFICATION,
    MAX_TIMEOUT_MS,
    TIMEOUT_TOO_LONG,
    Hold,
    Member,
    MemberObject,
    MemberPatch,
    MemberSearchQuery,
    MembersQuery,
    MyMemberPatch,
    MyNick,
    member_object,
)
from hearth.core.messages.search.users import NameRank
from hearth.core.operations import operation
from hearth.core.patch import FieldChange, diff_fields
from hearth.core.permissions import P, outranks, resolve_permissions
from hearth.core.rate_limits import Rate
from hearth.core.serialization import timestamp
from hearth.core.text.words import fold
from hearth.runtime.scopes import AuditDraft, GuildScope

MEMBERS_INTENT_FLAGS = 1 << 14 | 1 << 15
"""Either of these application flags enables the GUILD_MEMBERS intent."""

SEARCH_BATCH_SIZE = 2000
"""Members scanned between yields to the event loop."""


@operation("GET", "/guilds/{guild_id}/members/{user_id}", runs_on="any_worker")
async def get_guild_member(scope: GuildScope, user_id: int) -> MemberObject:
    """Return one member."""
    return member_object(scope.get_member(user_id), scope.aggregate.user(user_id))


@operation("PATCH", "/guilds/{guild_id}/members/{user_id}", lock="call")
async def update_guild_member(scope: GuildScope, user_id: int, body: MemberPatch) -> MemberObject:
    """Update a member of lower rank. Each field needs its own permission."""
    member = scope.get_member(user_id)
    values: dict[str, Any] = {}
    if body.nick is not UNSET:
        is_self = scope.member is not None and scope.member.user_id == user_id
        scope.require(P.CHANGE_NICKNAME if is_self else P.MANAGE_NICKNAMES)
        if not is_self:
            _require_higher_rank(scope, member)
        values["nick"] = body.nick or None
    moderated = VoiceModeration(scope, member, body)
    values.update(moderated.values)
    if body.communication_disabled_until is not UNSET:
        scope.require(P.MODERATE_MEMBERS)
        check_timeout(scope, member, body.until_ms)
        values["communication_disabled_until_ms"] = body.until_ms
    if body.flags is not UNSET:
        require_flag_permission(scope)
        # Clients can set only the BYPASSES_VERIFICATION flag.
        values["flags"] = (member.flags & ~4) | ((body.flags or 0) & 4)
        if values["flags"] & BYPASSES_VERIFICATION:
            values["holds"] = member.holds & ~Hold.RULES
    added, removed = [], []
    if body.roles is not UNSET:
        scope.require(P.MANAGE_ROLES)
        requested = set(body.roles or ()) - {scope.guild.id}
        unknown = [role_id for role_id in requested if role_id not in scope.snapshot.roles]
        if unknown:
            raise invalid_form((("roles",), "ROLE_UNKNOWN", f"Unknown role {unknown[0]}."))
        roles = tuple(sorted(requested))
        added, removed = check_role_change(scope, member.roles, roles)
        values["roles"] = roles
    after, plan = await plan_member_update(scope, member, values)
    if added or removed:
        plan.audit.append(role_audit(member, added, removed))
    plan.events += moderated.events()
    await plan.commit(scope)
    await moderated.move(scope)
    return member_object(after, scope.aggregate.user(user_id))


async def plan_member_update(
    scope: GuildScope, member: Member, values: dict[str, Any]
) -> tuple[Member, CommitPlan]:
    """Return a member with new values, and the commit that stores them. It may be empty."""
    after = replace(member, **values)
    after = await screen_profile(scope, after, renamed=after.nick != member.nick)
    if after == member:
        return after, CommitPlan()
    names, oldest = await former_name_rows(scope, member.user_id, [member.nick], [after.nick])
    plan = CommitPlan(
        save=[after], delete=oldest, events=[GuildMemberUpdate(after)], store_only=names
    )
    if changes := member_audit_changes(member, after):
        plan.audit.append(AuditDraft(AuditAction.MEMBER_UPDATE, member.user_id, changes))
    return after, plan


@operation("DELETE", "/guilds/{guild_id}/members/{user_id}", needs=P.KICK_MEMBERS, lock="call")
async def delete_guild_member(scope: GuildScope, user_id: int) -> None:
    """Remove a member, who can come back with an invite."""
    plan = plan_kick(scope, user_id)
    plan.extend(await plan_bot_cleanup(scope, [user_id]))
    await plan.commit(scope)


def plan_kick(scope: GuildScope, user_id: int) -> CommitPlan:
    """Return the removal of a member of lower rank. Add `plan_bot_cleanup` to it."""
    member = scope.get_member(user_id)
    _require_higher_rank(scope, member)
    return CommitPlan(
        delete=[member],
        audit=[AuditDraft(AuditAction.MEMBER_KICK, user_id)],
        events=[GuildMemberRemove(member, kicked=True)],
    )


def require_flag_permission(scope: GuildScope) -> None:
    """Raise 50013 unless the caller may change the flags of members."""
    if not scope.permissions & (P.MANAGE_GUILD | P.MANAGE_ROLES) and not scope.has_permission(
        P.MODERATE_MEMBERS | P.KICK_MEMBERS | P.BAN_MEMBERS
    ):
        raise ApiError(MISSING_PERMISSIONS)
    scope.require_mfa(P.MANAGE_GUILD)


def check_timeout(scope: GuildScope, member: Member, until_ms: int | None) -> None:
    """Raise unless the caller's rank allows them to set or end a member's timeout."""
    if until_ms is not None and until_ms > scope.runtime.wall_ms() + MAX_TIMEOUT_MS:
        raise invalid_form(TIMEOUT_TOO_LONG)
    permissions = resolve_permissions(scope.snapshot, member, None, scope.runtime.wall_ms())
    if until_ms is not None and permissions & P.ADMINISTRATOR:  # The owner has it too.
        raise ApiError(CANNOT_TIME_OUT)
    _require_higher_rank(scope, member)


def _require_higher_rank(scope: GuildScope, member: Member) -> None:
    if scope.member is not None and not outranks(scope.snapshot, scope.member, member):
        raise ApiError(MISSING_PERMISSIONS)


def member_audit_changes(before: Member, after: Member) -> list[FieldChange]:
    audit_changes = diff_fields(before, after, ("nick", "flags", "mute", "deaf"))
    old, new = before.communication_disabled_until_ms, after.communication_disabled_until_ms
    audit_changes.append(
        FieldChange(
            "communication_disabled_until",
            None if old is None else timestamp(old),
            None if new is None else timestamp(new),
        )
    )
    return [change for change in audit_changes if change.is_changed]


@operation(
    "GET", "/users/@me/guilds/{guild_id}/member", oauth="guilds.members.read", runs_on="any_worker"
)
async def get_my_guild_member(scope: GuildScope) -> MemberObject:
    """Return the caller as a member of a guild."""
    return _render_member(scope, _require_own_member(scope))


@operation(
    "PATCH",
    "/guilds/{guild_id}/members/@me",
    lock="call",
    body_bytes=IMAGE_BODY_BYTES,
)
async def update_my_guild_member(scope: GuildScope, body: MyMemberPatch) -> MemberObject:
    """Update the caller's profile in a guild. A new nickname needs CHANGE_NICKNAME."""
    values: dict[str, Any] = {}
    if body.nick is not UNSET:
        values["nick"] = body.nick or None
    if body.bio is not UNSET:
        await screen_texts(scope, None, body.bio, old=[_require_own_member(scope).bio])
        values["bio"] = body.bio or None
    store_only: list[Entity] = []
    delete: list[Entity] = []
    for name, data_uri in (("avatar", body.avatar), ("banner", body.banner)):
        if data_uri is not UNSET:
            owners = {"guild_id": scope.guild.id, "user_id": _require_own_member(scope).user_id}
            path = f"guilds/{owners['guild_id']}/users/{owners['user_id']}/{name}s"
            change = await prepare_image_change(scope, name, data_uri, path, **owners)
            values[name] = change.hash
            store_only += change.save
            delete += change.delete
    return _render_member(scope, await _update_own_member(scope, values, store_only, delete))


@operation("PATCH", "/guilds/{guild_id}/members/@me/nick", lock="call", extension=True)
async def update_my_nick(scope: GuildScope, body: MyNick) -> MyNick:
    """Update the caller's nickname. Deprecated by update_my_guild_member."""
    values = {} if body.nick is UNSET else {"nick": body.nick or None}
    return MyNick(nick=(await _update_own_member(scope, values)).nick)


async def _update_own_member(
    scope: GuildScope,
    values: dict[str, Any],
    store_only: Sequence[Entity] = (),
    delete: Sequence[Entity] = (),
) -> Member:
    member = _require_own_member(scope)
    if "nick" in values:
        scope.require(P.CHANGE_NICKNAME)
    after, plan = await plan_member_update(scope, member, values)
    if after != member:
        plan.extend(CommitPlan(delete=[*delete], store_only=[*store_only]))
        await plan.commit(scope)
    return after


def _require_own_member(scope: GuildScope) -> Member:
    if scope.member is None:
        raise ApiError(UNKNOWN_MEMBER)
    return scope.member


def _render_member(scope: GuildScope, member: Member) -> MemberObject:
    return member_object(member, scope.aggregate.user(member.user_id))


@operation("GET", "/guilds/{guild_id}/members", rate=Rate(10, per=10), runs_on="any_worker")
async def list_guild_members(scope: GuildScope, query: MembersQuery) -> list[MemberObject]:
    """Return members by ID. Bots need the GUILD_MEMBERS intent."""
    await require_members_intent(scope)
    members, guests = scope.snapshot.members, scope.snapshot.guests
    user_ids = page_member_ids(members, query.after, query.limit + len(guests))
    listed = [user_id for user_id in user_ids if user_id not in guests]
    return [_render_member(scope, members[user_id]) for user_id in listed[: query.limit]]


async def require_members_intent(scope: GuildScope) -> None:
    """Raise 50001 for a bot that may not read lists of members."""
    if scope.caller.kind == "bot":
        application = await scope.runtime.metadata.bot_application(scope.caller.user_id)
        if application is None or not application.flags & MEMBERS_INTENT_FLAGS:
            raise ApiError(MISSING_ACCESS)


@operation("GET", "/guilds/{guild_id}/members/search", rate=Rate(10, per=10), runs_on="any_worker")
async def search_guild_members(scope: GuildScope, query: MemberSearchQuery) -> list[MemberObject]:
    """Search members by a prefix of their username, display name or nickname."""
    members = await find_members(scope, query.query, query.limit, match_part=query.match_part)
    return [_render_member(scope, member) for member in members]


async def find_members(
    scope: GuildScope, text: str, limit: int, *, match_part: bool
) -> list[Member]:
    """Return up to `limit` members by any part of a name, or as on Discord, by its start."""
    if match_part:
        return [member for _, member in await rank_members(scope, text, limit)]
    return await find_members_by_prefix(scope, text, limit)


async def rank_members(scope: GuildScope, text: str, limit: int) -> list[tuple[NameRank, Member]]:
    """Return the members whose names contain each word of `text`, best match first."""
    query = NameQuery(text)
    members = scope.snapshot.members
    best: list[tuple[NameRank, int]] = []
    for chunk in scope.aggregate.member_cache.folded_names(scope.snapshot):
        # A short text matches most members, and ranking takes far longer than this test.
        required = query.required_text(best[-1][0] if len(best) == limit else None)
        for user_id, names in chunk:
            if required not in names or user_id in scope.snapshot.guests:
                continue
            if rank := query.rank(scope.aggregate.user(user_id).username, names):
                insort(best, (rank, user_id))
                del best[limit:]
        await asyncio.sleep(0)
    scope.authorize()  # The caller can leave during the scan, and so can the others.
    return [(rank, members[user_id]) for rank, user_id in best if user_id in members]


async def find_members_by_prefix(scope: GuildScope, prefix: str, limit: int) -> list[Member]:
    """Return up to `limit` members whose username, display name or nickname starts with `prefix`.

    This yields to the event loop, because a large guild takes tens of milliseconds.
    """
    prefix = fold(prefix) or prefix  # An invisible query must not list everyone.
    matches: list[Member] = []
    members = scope.snapshot.members
    for number, (user_id, traits) in enumerate(scan_traits(members), 1):
        user = scope.aggregate.user(user_id)
        # A generator over the names would take twice as long.
        is_match = (
            fold(user.username).startswith(prefix)
            or (user.global_name and fold(user.global_name).startswith(prefix))
            or (traits.nick and fold(traits.nick).startswith(prefix))
        )
        # Members can leave during the scan.
        if is_match and user_id in members and not traits.guest_channel_id:
            matches.append(members[user_id])
            if len(matches) == limit:
                break
        if number % SEARCH_BATCH_SIZE == 0:
            await asyncio.sleep(0)
    return matches
