"""Members of a guild: read, change and remove (Discord reference, "Guild resource")."""

import asyncio
from collections.abc import Sequence
from heapq import nsmallest
from typing import Any

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.guilds.departing_bots import belongings
from hearth.actions.guilds.former_names import former_names
from hearth.actions.guilds.roles import check_role_change, role_audit
from hearth.actions.messages.assets import PICTURE_BODY_BYTES, set_picture
from hearth.actions.messages.automod import screen_profile, screen_texts
from hearth.actions.voice.voice import Moderated
from hearth.core.commits import Noun
from hearth.core.errors import (
    CANNOT_TIME_OUT,
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    UNKNOWN_MEMBER,
    Refused,
    invalid_form,
)
from hearth.core.events.guilds import GuildMemberRemove, GuildMemberUpdate
from hearth.core.limits import Rate
from hearth.core.models.audit import AuditAction
from hearth.core.models.members import (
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
from hearth.core.operations import operation
from hearth.core.patch import Change, changes
from hearth.core.permissions import P, outranks, resolve
from hearth.core.text.words import fold
from hearth.core.wire import timestamp
from hearth.world.scopes import Audit, InGuild

MEMBERS_INTENT_FLAGS = 1 << 14 | 1 << 15
"""Application flags. Each of them allows the intent GUILD_MEMBERS."""

SLICE = 2000
"""Number of members that a search reads in one step of the event loop."""


@operation("GET", "/guilds/{guild_id}/members/{user_id}", anywhere=True)
async def get_guild_member(here: InGuild, user_id: int) -> MemberObject:
    """Return one member."""
    return member_object(here.member_of(user_id), here.home.user(user_id))


@operation("PATCH", "/guilds/{guild_id}/members/{user_id}", commits=True)
async def update_guild_member(here: InGuild, user_id: int, body: MemberPatch) -> MemberObject:
    """Change a member of lower rank. Each field needs its own permission."""
    member = here.member_of(user_id)
    values: dict[str, Any] = {}
    if body.nick is not UNSET:
        itself = here.member is not None and here.member.user_id == user_id
        here.require(P.CHANGE_NICKNAME if itself else P.MANAGE_NICKNAMES)
        if not itself:
            _must_outrank(here, member)
        values["nick"] = body.nick or None
    moderated = Moderated(here, member, body)
    values.update(moderated.values)
    if body.communication_disabled_until is not UNSET:
        here.require(P.MODERATE_MEMBERS)
        values["communication_disabled_until_ms"] = _timeout(here, member, body)
    if body.flags is not UNSET:
        may_set_flags(here)
        # Clients can set only the flag BYPASSES_VERIFICATION.
        values["flags"] = (member.flags & ~4) | ((body.flags or 0) & 4)
        if values["flags"] & BYPASSES_VERIFICATION:
            values["holds"] = member.holds & ~Hold.RULES
    given, taken = [], []
    if body.roles is not UNSET:
        here.require(P.MANAGE_ROLES)
        wanted = set(body.roles or ()) - {here.guild.id}
        unknown = [role_id for role_id in wanted if role_id not in here.snapshot.roles]
        if unknown:
            raise invalid_form((("roles",), "ROLE_UNKNOWN", f"Unknown role {unknown[0]}."))
        roles = tuple(sorted(wanted))
        given, taken = check_role_change(here, member.roles, roles)
        values["roles"] = roles
    after = replace(member, **values)
    after = await screen_profile(here, after, renamed=after.nick != member.nick)
    if after != member:
        audit: list[Audit] = []
        shown = shown_changes(member, after)
        if shown:
            audit.append(Audit(AuditAction.MEMBER_UPDATE, user_id, shown))
        if given or taken:
            audit.append(role_audit(member, given, taken))
        tell = [GuildMemberUpdate(after), *moderated.told()]
        names, oldest = await former_names(here, user_id, [member.nick], [after.nick])
        await here.commit(save=[after], delete=oldest, audit=audit, tell=tell, beside=names)
    await moderated.move(here)
    return member_object(after, here.home.user(user_id))


@operation("DELETE", "/guilds/{guild_id}/members/{user_id}", needs=P.KICK_MEMBERS, commits=True)
async def delete_guild_member(here: InGuild, user_id: int) -> None:
    """Remove a member, who can come back with an invite."""
    member = here.member_of(user_id)
    _must_outrank(here, member)
    more = await belongings(here, [user_id])
    await here.commit(
        save=more.save,
        delete=[member, *more.delete],
        audit=[Audit(AuditAction.MEMBER_KICK, user_id), *more.audit],
        tell=[GuildMemberRemove(member, kicked=True), *more.tell],
    )


def may_set_flags(here: InGuild) -> None:
    """Raise 50013 unless the caller may change the flags of members."""
    if not here.permissions & (P.MANAGE_GUILD | P.MANAGE_ROLES) and not here.may(
        P.MODERATE_MEMBERS | P.KICK_MEMBERS | P.BAN_MEMBERS
    ):
        raise Refused(MISSING_PERMISSIONS)
    here.require_factor(P.MANAGE_GUILD)


def _timeout(here: InGuild, member: Member, body: MemberPatch) -> int | None:
    until_ms = body.until_ms
    if until_ms is not None and until_ms > here.world.wall_ms() + MAX_TIMEOUT_MS:
        raise invalid_form(TIMEOUT_TOO_LONG)
    permissions = resolve(here.snapshot, member, None, here.world.wall_ms())
    if until_ms is not None and (
        permissions & P.ADMINISTRATOR or member.user_id == here.guild.owner_id
    ):
        raise Refused(CANNOT_TIME_OUT)
    _must_outrank(here, member)
    return until_ms


def _must_outrank(here: InGuild, member: Member) -> None:
    if here.member is not None and not outranks(here.snapshot, here.member, member):
        raise Refused(MISSING_PERMISSIONS)


def shown_changes(before: Member, after: Member) -> list[Change]:
    """Return the differences between two states of a member for the audit log."""
    shown = changes(before, after, ("nick", "flags", "mute", "deaf"))
    old, new = before.communication_disabled_until_ms, after.communication_disabled_until_ms
    shown.append(
        Change(
            "communication_disabled_until",
            None if old is None else timestamp(old),
            None if new is None else timestamp(new),
        )
    )
    return [change for change in shown if change.moved]


@operation("GET", "/users/@me/guilds/{guild_id}/member", oauth="guilds.members.read", anywhere=True)
async def get_my_guild_member(here: InGuild) -> MemberObject:
    """Return the caller as a member of a guild."""
    return _myself(here, _me(here))


@operation("PATCH", "/guilds/{guild_id}/members/@me", commits=True, body_bytes=PICTURE_BODY_BYTES)
async def update_my_guild_member(here: InGuild, body: MyMemberPatch) -> MemberObject:
    """Change the caller's profile in a guild. A new nickname needs CHANGE_NICKNAME."""
    values: dict[str, Any] = {}
    if body.nick is not UNSET:
        values["nick"] = body.nick or None
    if body.bio is not UNSET:
        await screen_texts(here, None, body.bio, old=[_me(here).bio])
        values["bio"] = body.bio or None
    beside: list[Noun] = []
    delete: list[Noun] = []
    for name, wish in (("avatar", body.avatar), ("banner", body.banner)):
        if wish is not UNSET:
            who = {"guild_id": here.guild.id, "user_id": _me(here).user_id}
            path = f"guilds/{who['guild_id']}/users/{who['user_id']}/{name}s"
            made = await set_picture(here.world, name, wish, path, **who)
            values[name] = made.hash
            beside += made.save
            delete += made.delete
    return _myself(here, await _change_myself(here, values, beside, delete))


@operation("PATCH", "/guilds/{guild_id}/members/@me/nick", commits=True)
async def update_my_nick(here: InGuild, body: MyNick) -> MyNick:
    """Change the caller's nickname. Deprecated by update_my_guild_member."""
    values = {} if body.nick is UNSET else {"nick": body.nick or None}
    return MyNick(nick=(await _change_myself(here, values)).nick)


async def _change_myself(
    here: InGuild,
    values: dict[str, Any],
    beside: Sequence[Noun] = (),
    delete: Sequence[Noun] = (),
) -> Member:
    member = _me(here)
    if "nick" in values:
        here.require(P.CHANGE_NICKNAME)
    after = replace(member, **values)
    after = await screen_profile(here, after, renamed=after.nick != member.nick)
    if after != member:
        shown = shown_changes(member, after)
        audit = [Audit(AuditAction.MEMBER_UPDATE, member.user_id, shown)] if shown else []
        tell = [GuildMemberUpdate(after)]
        names, oldest = await former_names(here, member.user_id, [member.nick], [after.nick])
        await here.commit(
            save=[after],
            delete=[*delete, *oldest],
            audit=audit,
            tell=tell,
            beside=[*beside, *names],
        )
    return after


def _me(here: InGuild) -> Member:
    if here.member is None:
        raise Refused(UNKNOWN_MEMBER)
    return here.member


def _myself(here: InGuild, member: Member) -> MemberObject:
    return member_object(member, here.home.user(member.user_id))


@operation("GET", "/guilds/{guild_id}/members", rate=Rate(10, per=10), anywhere=True)
async def list_guild_members(here: InGuild, query: MembersQuery) -> list[MemberObject]:
    """Return members by ID. Bots need the intent GUILD_MEMBERS."""
    await require_members_intent(here)
    after = query.after
    found = nsmallest(query.limit, (i for i in here.snapshot.members if i > after))
    return [_myself(here, here.snapshot.members[user_id]) for user_id in found]


async def require_members_intent(here: InGuild) -> None:
    """Raise 50001 for a bot that may not read lists of members."""
    if here.who.kind == "bot":
        application = await here.world.directory.application_of(here.who.user_id)
        if application is None or not application.flags & MEMBERS_INTENT_FLAGS:
            raise Refused(MISSING_ACCESS)


@operation("GET", "/guilds/{guild_id}/members/search", rate=Rate(10, per=10), anywhere=True)
async def search_guild_members(here: InGuild, query: MemberSearchQuery) -> list[MemberObject]:
    """Return members whose username, display name or nickname starts with a text."""
    return [_myself(here, each) for each in await members_named(here, query.query, query.limit)]


async def members_named(here: InGuild, start: str, most: int) -> list[Member]:
    """Return up to `most` members whose username, display name or nickname starts with `start`.

    Other work runs in between, because a large guild takes tens of milliseconds.
    """
    start = fold(start) or start  # An invisible query must not list everybody.
    found: list[Member] = []
    # A copy, because members can join and leave meanwhile.
    for number, member in enumerate(list(here.snapshot.members.values()), 1):
        user = here.home.user(member.user_id)
        names = (user.username, user.global_name or "", member.nick or "")
        if any(fold(name).startswith(start) for name in names):
            found.append(member)
            if len(found) == most:
                break
        if number % SLICE == 0:
            await asyncio.sleep(0)
    return found
