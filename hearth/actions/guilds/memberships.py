"""The start of a membership, which applies the user's sanctions, privacy choices and first role.

Every commit that adds a member runs in `begin_memberships`. `tests/lint/test_memberships.py` checks
that.
"""

from collections.abc import AsyncGenerator, Sequence
from contextlib import asynccontextmanager
from typing import NamedTuple

from msgspec import json
from msgspec.structs import replace

from hearth.core.errors import BANNED, ApiError
from hearth.core.guilds.audit_log import AuditEntry
from hearth.core.guilds.join_facts import JoinFacts
from hearth.core.guilds.members import MAX_TIMEOUT_MS, Member
from hearth.core.ids import clock_shift_ms, created_ms
from hearth.core.outbox import OutboxEntry
from hearth.core.serialization import parse_timestamp
from hearth.runtime.follow_ups import follow_up
from hearth.runtime.moderation.role_menus import with_auto_role
from hearth.runtime.outbox import Step
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope, Scope
from hearth.runtime.user_settings import decode_user_settings, load_settings_of_users

AUDIT_PAGE_SIZE = 200


class Admission(NamedTuple):
    """The members to save, and the entries to store in the same transaction."""

    members: Sequence[Member]
    entries: list[OutboxEntry]


async def load_join_facts(runtime: Runtime, guild_id: int, user_id: int) -> JoinFacts:
    """Read all that a join checks at once, and cache the user."""
    facts = await runtime.metadata.load_join_facts(guild_id, user_id, AUDIT_PAGE_SIZE)
    if facts.user is not None:
        runtime.users.add([facts.user])
    return facts


@asynccontextmanager
async def begin_memberships(
    scope: Scope,
    members: Sequence[Member],
    *,
    is_undo: bool = False,
    facts: Sequence[JoinFacts] = (),
) -> AsyncGenerator[Admission]:
    """Yield what the block must commit to add these members. Raise 40007 if one is banned.

    An undo brings its own bans and sanctions, because it may be reverting those too. A caller that
    has loaded the members' `facts` under the guild's lock passes them.
    """
    runtime = scope.runtime
    if is_undo:
        settings = await load_settings_of_users(runtime, [member.user_id for member in members])
    else:
        facts = facts or [await load_join_facts(runtime, m.guild_id, m.user_id) for m in members]
        pairs = [*zip(members, facts, strict=True)]
        settings = {member.user_id: decode_user_settings(own.settings) for member, own in pairs}
        members = [await _with_sanctions(runtime, member, own) for member, own in pairs]
        if isinstance(scope, GuildScope):
            members = await with_auto_role(runtime, scope.snapshot, members)
    steps = [
        Step("restrict_guild", {"user_id": member.user_id, "guild_id": member.guild_id})
        for member in members
        if member.user_id in settings and settings[member.user_id].default_guilds_restricted
    ]
    # Waiting could deadlock: other calls take the user lock before the guild lock.
    async with follow_up(scope, *steps, background=True) as entries:
        yield Admission(members, entries)


def require_not_banned(facts: JoinFacts) -> None:
    """Raise 40007 if the guild has banned the user."""
    if facts.is_banned:
        raise ApiError(BANNED)


async def _with_sanctions(runtime: Runtime, member: Member, facts: JoinFacts) -> Member:
    """Return a member with the sanctions that outlast their previous membership."""
    require_not_banned(facts)
    timeout_ms = await _active_timeout_ms(runtime, member, facts.audit_entries)
    member = replace(member, communication_disabled_until_ms=timeout_ms)
    departure = facts.departure
    if departure is None:
        return member
    return replace(member, mute=member.mute or departure.mute, deaf=member.deaf or departure.deaf)


async def _active_timeout_ms(
    runtime: Runtime, member: Member, page: Sequence[AuditEntry]
) -> int | None:
    """Return the end of a timeout from a previous membership. `page` begins its audit entries."""
    now = runtime.wall_ms()
    while True:
        for entry in page:
            if created_ms(entry.id) < now - MAX_TIMEOUT_MS:
                return None
            for change in json.decode(entry.changes or b"[]"):
                if change["key"] == "communication_disabled_until":
                    until_ms = parse_timestamp(change.get("new_value") or "") or 0
                    until_ms += clock_shift_ms(entry.id)
                    return until_ms if until_ms > now else None
        if len(page) < AUDIT_PAGE_SIZE:
            return None
        page = await runtime.metadata.audit_entries(
            member.guild_id, AUDIT_PAGE_SIZE, before=page[-1].id, target_id=member.user_id
        )
