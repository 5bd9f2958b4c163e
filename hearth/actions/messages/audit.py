"""Audits changes to the message log, which shares no transaction with the audit log."""

from collections.abc import AsyncGenerator, Sequence
from contextlib import asynccontextmanager, suppress

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.core.guilds.audit_log import AuditAction, AuditEntry
from hearth.core.guilds.events import AuditLogEntryCreate
from hearth.core.operations import operation
from hearth.core.outbox import OutboxEntry
from hearth.core.ports.errors import ConflictError
from hearth.core.ports.preconditions import Insert
from hearth.runtime.follow_ups import follow_up, retry_earlier
from hearth.runtime.outbox import Step
from hearth.runtime.rollback import best_effort
from hearth.runtime.scopes import AuditDraft, GuildScope

LATER_UPDATES_LIMIT = 10_000


class DeletionProgress(Struct):
    """How many of a channel's messages are deleted, and which others may be."""

    entry: AuditEntry
    channel_id: int
    count: int = 0
    pending: list[int] = []


class DeletionAudit:
    """Keeps a deletion's progress in its outbox entry."""

    def __init__(
        self, scope: GuildScope, progress: DeletionProgress, entries: list[OutboxEntry]
    ) -> None:
        self._scope, self._progress, self._entries = scope, progress, entries

    async def begin(self, message_ids: Sequence[int]) -> None:
        """Store the IDs of existing messages that are about to be deleted."""
        if message_ids:
            self._update(message_ids)
            await store_if_possible(self._scope, self._entries)

    def add(self, count: int) -> None:
        """Count those of them that were deleted."""
        self._progress.count += count
        self._update(())

    def _update(self, pending: Sequence[int]) -> None:
        body = msgspec.msgpack.encode(replace(self._progress, pending=[*pending]))
        self._entries[0] = replace(self._entries[0], body=body)


@asynccontextmanager
async def audit_deletion(
    scope: GuildScope, channel_id: int, draft: AuditDraft
) -> AsyncGenerator[DeletionAudit]:
    """Write an audit entry with the `count` of messages that the block deletes, if any."""
    progress = DeletionProgress(scope.audit_entry(draft), channel_id)
    step = Step("record_deletion", {"guild_id": scope.guild.id}, progress)
    async with follow_up(scope, step) as entries:
        yield DeletionAudit(scope, progress, entries)


@operation()
async def record_deletion(scope: GuildScope, body: DeletionProgress) -> None:
    """Write the audit entry of a finished or interrupted deletion."""
    places = [(body.channel_id, message_id) for message_id in body.pending]
    remaining = await scope.runtime.log.fetch(places) if places else []
    if count := body.count + len(places) - len(remaining):
        options = msgspec.json.decode(body.entry.options or b"{}") | {"count": str(count)}
        await write_audit_once(scope, replace(body.entry, options=msgspec.json.encode(options)))


async def write_audit_once(scope: GuildScope, entry: AuditEntry) -> None:
    """Store and publish an audit entry, unless it exists."""
    with suppress(ConflictError):
        await scope.runtime.write([Insert(entry)])
        scope.publish([AuditLogEntryCreate(entry)])


async def has_member_update(
    scope: GuildScope, key: str, *, after: int, user_id: int | None = None
) -> bool:
    """Return whether a later audit entry may have changed `key`, which a retry must respect."""
    entries = await scope.runtime.metadata.audit_entries(
        scope.guild.id,
        LATER_UPDATES_LIMIT,
        after=after,
        action_type=AuditAction.MEMBER_UPDATE,
        target_id=user_id,
    )
    changes = (each for entry in entries for each in msgspec.json.decode(entry.changes or b"[]"))
    return len(entries) == LATER_UPDATES_LIMIT or any(each["key"] == key for each in changes)


# On a crash: docs/develop/side-effects.md lists the exception.
async def store_if_possible(scope: GuildScope, entries: Sequence[OutboxEntry]) -> None:
    """Store entries before a change to the log, which must also work while SQL is unavailable."""
    with best_effort("outbox entry"):
        for entry in entries:  # A failed call's entry would mistake this change for its own.
            await retry_earlier(scope.runtime, entry)
        await scope.runtime.write(entries)
