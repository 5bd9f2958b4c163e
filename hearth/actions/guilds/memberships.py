"""The start of a membership, which applies the user's sanctions and privacy choices.

Every commit that adds a member runs in `begin_memberships`. `tests/lint/test_memberships.py` checks
that.
"""

from collections.abc import AsyncGenerator, Sequence
from contextlib import asynccontextmanager
from typing import NamedTuple

from msgspec import json
from msgspec.structs import replace

from hearth.core.errors import BANNED, ApiError
from hearth.core.guilds.members import MAX_TIMEOUT_MS, Member
from hearth.core.ids import created_ms
from hearth.core.outbox import OutboxEntry
from hearth.core.serialization import parse_timestamp
from hearth.runtime.follow_ups import follow_up
from hearth.runtime.outbox import Step
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import Scope
from hearth.runtime.user_settings import load_settings_of_users


class Admission(NamedTuple):
    """The members to save, and the entries to store in the same transaction."""

    members: Sequence[Member]
    entries: list[OutboxEntry]


@asynccontextmanager
async def begin_memberships(
    scope: Scope, members: Sequence[Member], *, is_undo: bool = False
) -> AsyncGenerator[Admission]:
    """Yield what the block must commit to add these members. Raise 40007 if one is banned.

    An undo brings its own bans and sanctions, because it may be reverting those too.
    """
    runtime = scope.runtime
    if not is_undo:
        members = [await _with_sanctions(runtime, member) for member in members]
    settings = await load_settings_of_users(runtime, [member.user_id for member in members])
    steps = [
        Step("restrict_guild", {"user_id": member.user_id, "guild_id": member.guild_id})
        for member in members
        if member.user_id in settings and settings[member.user_id].default_guilds_restricted
    ]
    # Waiting could deadlock: other calls take the user lock before the guild lock.
    async with follow_up(scope, *steps, background=True) as entries:
        yield Admission(members, entries)


async def require_not_banned(runtime: Runtime, guild_id: int, user_id: int) -> None:
    """Raise 40007 if a guild has banned a user."""
    if await runtime.metadata.bans_for_users(guild_id, [user_id]):
        raise ApiError(BANNED)


async def _with_sanctions(runtime: Runtime, member: Member) -> Member:
    """Return a member with the sanctions that outlast their previous membership."""
    await require_not_banned(runtime, member.guild_id, member.user_id)
    timeout_ms = await _active_timeout_ms(runtime, member)
    member = replace(member, communication_disabled_until_ms=timeout_ms)
    departure = await runtime.sanctions.departure(member.guild_id, member.user_id)
    if departure is None:
        return member
    return replace(member, mute=member.mute or departure.mute, deaf=member.deaf or departure.deaf)


async def _active_timeout_ms(runtime: Runtime, member: Member) -> int | None:
    """Return the end of a timeout from a previous membership, according to the audit log."""
    now, before = runtime.wall_ms(), None
    while page := await runtime.metadata.audit_entries(
        member.guild_id, 200, before=before, target_id=member.user_id
    ):
        for entry in page:
            if created_ms(entry.id) < now - MAX_TIMEOUT_MS:
                return None
            for change in json.decode(entry.changes or b"[]"):
                if change["key"] == "communication_disabled_until":
                    until_ms = parse_timestamp(change.get("new_value") or "") or 0
                    return until_ms if until_ms > now else None
        before = page[-1].id
    return None
