"""Moves the deadlines that were set while the clock was ahead, so that they keep their length.

Each one becomes its original value plus `clock_shift_ms`, so a repeated run changes nothing.
Times that people pick from a calendar, such as those of events and reminders, stay as they are.
"""

from collections.abc import Mapping
from typing import Any, TypeVar

from msgspec import json
from msgspec.structs import replace

from hearth.actions.messages.edit import post_change
from hearth.actions.messages.render import (
    get_referenced_message,
    load_message,
    load_message_users,
    require_message,
)
from hearth.actions.moderation.raids import TIMESTAMP_FIELDS
from hearth.core.clock_history import TOLERANCE_MS
from hearth.core.errors import UNAUTHORIZED, ApiError
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.events import GuildMemberUpdate, GuildUpdate
from hearth.core.guilds.invites import Invite
from hearth.core.guilds.members import MAX_TIMEOUT_MS, Departure, Member
from hearth.core.guilds.models import Guild
from hearth.core.ids import CORRECTIONS, clock_shift_ms, created_ms, first_id
from hearth.core.messages.events import MessageUpdate
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.polls.models import OpenPoll
from hearth.core.messages.record import encode_record
from hearth.core.operations import SYSTEM, operation
from hearth.core.serialization import parse_timestamp
from hearth.core.threads.events import ThreadUpdate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope, GuildScope

PAGE_SIZE = 1000

_CURSOR = "clock-deadlines"

_ACTIONS = (
    AuditAction.GUILD_UPDATE,
    AuditAction.MEMBER_UPDATE,
    AuditAction.AUTO_MODERATION_USER_COMMUNICATION_DISABLED,
    AuditAction.INVITE_CREATE,
)
"""The audit log entries that tell when a deadline was set, and to what."""

_TIMEOUT_KEY = "communication_disabled_until"

Changes = dict[tuple[str, Any], tuple[int, Any]]
"""For a key and a target, the ID of the entry that changed it last, and the new value."""

Row = TypeVar("Row", Guild, Member, Departure)


async def move_deadlines(runtime: Runtime) -> None:
    """Apply the stored corrections to the partitions that lack some."""
    metadata, partitions = runtime.metadata, runtime.jobs.partitions
    if not runtime.clock_watch.is_stored:
        return
    version = sum(correction.from_ms for correction in CORRECTIONS)
    names = [f"{_CURSOR}:{id}" for id in (runtime.partitions.epochs if runtime.has_peers else [0])]
    applied = await metadata.cursors(names)
    if all(applied.get(name, 0) == version for name in names):
        return
    for row in await metadata.open_polls(1 << 30, partitions):
        if row.corrected_end_ms != row.ends_at_ms or row.original_ends_at_ms is not None:
            params = {"channel_id": row.channel_id, "message_id": row.message_id}
            await _dispatch_if_present(runtime, move_poll_end, params, row)
    now_ms = runtime.wall_ms()
    after = first_id(now_ms - MAX_TIMEOUT_MS)
    for guild_id in await metadata.guilds_with_deadlines(after, _ACTIONS, now_ms, partitions):
        await _dispatch_if_present(runtime, move_guild_deadlines, {"guild_id": guild_id})
    await metadata.set_cursors(dict.fromkeys(names, version))


# On a crash: a job repeats the step.
async def _dispatch_if_present(
    runtime: Runtime, handler: Any, params: dict[str, Any], body: OpenPoll | None = None
) -> None:
    try:
        await dispatch(runtime, handler, SYSTEM, params, body)
    except ApiError as exc:
        if exc.error.status >= 500:
            raise


@operation(lock="call")
async def move_poll_end(scope: ChannelScope, message_id: int, body: OpenPoll) -> None:
    """Move the end of a poll that is still open."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    runtime, ends_at_ms = scope.runtime, body.corrected_end_ms
    await load_message(scope, message_id)
    message = require_message(scope, message_id)
    if message.poll is None or message.poll.counts is not None:
        return
    original_ms = body.original_ends_at_ms or body.ends_at_ms
    await runtime.write([replace(body, ends_at_ms=ends_at_ms, original_ends_at_ms=original_ms)])
    await load_message_users(runtime, [message, get_referenced_message(scope, message)])
    if message.poll.ends_at_ms == ends_at_ms:
        return
    # Read the message again: a link preview may have come in.
    poll = replace(message.poll, ends_at_ms=ends_at_ms)
    message = replace(require_message(scope, message_id), poll=poll)
    entry = LogEntry(EntryKind.UPDATE, message.channel_id, message_id, encode_record(message))
    await post_change(scope, entry, MessageUpdate(message, get_referenced_message(scope, message)))


@operation(lock="call")
async def move_guild_deadlines(scope: GuildScope) -> None:
    """Move a guild's timeouts, pauses, raid alarm, invites and thread activity."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    changes = await _load_changes(scope)
    members, departures = await _move_timeouts(scope, changes)
    invites = await _move_invites(scope, changes)
    threads = _move_threads(scope)
    guild = _move_pauses(scope, changes)
    guilds = [] if guild == scope.guild else [guild]
    if guilds or members or departures or invites or threads:
        await scope.commit(
            save=[*guilds, *members, *invites, *threads],
            store_only=departures,
            events=[
                *(GuildUpdate() for _ in guilds),
                *(GuildMemberUpdate(member) for member in members),
                *(ThreadUpdate(thread.id) for thread in threads),
            ],
        )


async def _load_changes(scope: GuildScope) -> Changes:
    runtime = scope.runtime
    changes: Changes = {}
    for action in _ACTIONS:
        after = first_id(runtime.wall_ms() - MAX_TIMEOUT_MS)
        while page := await runtime.metadata.audit_entries(
            scope.guild.id, PAGE_SIZE, after=after, action_type=action
        ):
            for entry in page:
                for change in json.decode(entry.changes or b"[]"):
                    value = change.get("new_value")
                    key = (change["key"], value if change["key"] == "code" else entry.target_id)
                    if key not in changes or changes[key][0] < entry.id:
                        changes[key] = (entry.id, value)
            after = page[-1].id
    return changes


def _move(row: Row, field: str, change: tuple[int, Any] | None) -> Row:
    """Return a row with the deadline of its last change. A lifted one stays lifted."""
    if change is None or getattr(row, field) is None:
        return row
    entry_id, text = change
    original_ms = parse_timestamp(text or "")
    if original_ms is None:
        return row
    return replace(row, **{field: original_ms + clock_shift_ms(entry_id)})


async def _move_timeouts(
    scope: GuildScope, changes: Changes
) -> tuple[list[Member], list[Departure]]:
    by_user = {id: change for (key, id), change in changes.items() if key == _TIMEOUT_KEY}
    present: Mapping[int, Member] = scope.snapshot.members
    members: list[Member] = []
    for before in (present[id] for id in by_user if id in present):
        after = _move(before, "communication_disabled_until_ms", by_user[before.user_id])
        if after != before:
            members.append(after)
    departures: list[Departure] = []
    for before in await scope.runtime.metadata.list_departures(scope.guild.id, by_user):
        after = _move(before, "timeout_until_ms", by_user[before.user_id])
        if after != before:
            departures.append(after)
    return members, departures


async def _move_invites(scope: GuildScope, changes: Changes) -> list[Invite]:
    moved: list[Invite] = []
    for invite in await scope.runtime.metadata.guild_invites(scope.guild.id):
        if (change := changes.get(("code", invite.code))) is not None:
            created_at_ms = created_ms(change[0])
            if abs(created_at_ms - invite.created_at_ms) > TOLERANCE_MS:
                moved.append(replace(invite, created_at_ms=created_at_ms))
    return moved


def _move_pauses(scope: GuildScope, changes: Changes) -> Guild:
    guild = scope.guild
    detected_ms, until_ms = guild.raid_detected_at_ms, guild.raid_until_ms
    # An automatic alarm has no audit log entry.
    if detected_ms and until_ms and (step_ms := detected_ms - _past_ms(scope, detected_ms)):
        guild = replace(
            guild, raid_detected_at_ms=detected_ms - step_ms, raid_until_ms=until_ms - step_ms
        )
    for key, field in TIMESTAMP_FIELDS.items():
        if field != "raid_until_ms":
            guild = _move(guild, field, changes.get((key, guild.id)))
    return guild


def _move_threads(scope: GuildScope) -> list[Channel]:
    moved: list[Channel] = []
    for thread in scope.snapshot.threads.values():
        before = thread.channel
        changed_ms, created_at_ms = before.archive_changed_ms, before.created_at_ms
        after = replace(
            before,
            archive_changed_ms=changed_ms and _past_ms(scope, changed_ms),
            created_at_ms=created_at_ms and _past_ms(scope, created_at_ms),
        )
        if after != before:
            moved.append(after)
    return moved


def _past_ms(scope: GuildScope, at_ms: int) -> int:
    """Correct the time of something that has happened, if it lies in the future."""
    for correction in CORRECTIONS:
        if at_ms > scope.runtime.wall_ms() and correction.covers(at_ms):
            at_ms -= correction.step_ms
    return at_ms
