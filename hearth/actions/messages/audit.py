"""Audits changes to the message log, which shares no transaction with the audit log."""

from collections.abc import AsyncGenerator, Sequence
from contextlib import asynccontextmanager, suppress

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.notices import AuthorTally, build_notices, sum_tallies, tally_messages
from hearth.actions.messages.render import decode_messages
from hearth.core.guilds.audit_log import AuditAction, AuditEntry
from hearth.core.guilds.events import AuditLogEntryCreate
from hearth.core.messages.models import Message
from hearth.core.moderation.events import CasesUpdate
from hearth.core.moderation.notices import ModerationNotice, actor_of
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
    authors: list[AuthorTally] = []
    """Whose messages are deleted."""
    pending_authors: dict[int, AuthorTally] = {}
    """Whose messages are `pending`, by message ID."""
    actor: str = ""
    shown_reason: str | None = None


class DeletionAudit:
    """Keeps a deletion's progress in its outbox entry."""

    def __init__(
        self, scope: GuildScope, progress: DeletionProgress, entries: list[OutboxEntry]
    ) -> None:
        self._scope, self._progress, self._entries = scope, progress, entries

    async def begin(self, messages: Sequence[Message]) -> None:
        """Store the IDs and authors of existing messages that are about to be deleted."""
        if messages:
            self._update(messages)
            await store_if_possible(self._scope, self._entries)

    def add(self, deleted_ids: Sequence[int]) -> None:
        """Count those of them that were deleted."""
        progress = self._progress
        tallies = filter(None, map(progress.pending_authors.get, deleted_ids))
        progress.authors = sum_tallies([*progress.authors, *tallies])
        progress.count += len(deleted_ids)
        self._update(())

    def _update(self, pending: Sequence[Message]) -> None:
        progress = self._progress
        progress.pending = [message.id for message in pending]
        by_others = (each for each in pending if each.author_id != progress.entry.user_id)
        progress.pending_authors = tally_messages(by_others)
        self._entries[0] = replace(self._entries[0], body=msgspec.msgpack.encode(progress))


@asynccontextmanager
async def audit_deletion(
    scope: GuildScope, channel_id: int, draft: AuditDraft
) -> AsyncGenerator[DeletionAudit]:
    """Write an audit entry with the `count` of messages that the block deletes, if any.

    The same transaction stores a notice for each of their authors.
    """
    progress = DeletionProgress(
        scope.audit_entry(draft),
        channel_id,
        actor=actor_of(scope.caller),
        shown_reason=scope.shown_reason,
    )
    step = Step("record_deletion", {"guild_id": scope.guild.id}, progress)
    async with follow_up(scope, step) as entries:
        yield DeletionAudit(scope, progress, entries)


@operation()
async def record_deletion(scope: GuildScope, body: DeletionProgress) -> None:
    """Write the audit entry and notices of a finished or interrupted deletion."""
    places = [(body.channel_id, message_id) for message_id in body.pending]
    remaining = await scope.runtime.log.fetch(places) if places else []
    if count := body.count + len(places) - len(remaining):
        options = msgspec.json.decode(body.entry.options or b"{}") | {"count": str(count)}
        entry = replace(body.entry, options=msgspec.json.encode(options))
        remaining_ids = {message.id for message in decode_messages(remaining)}
        gone = [tally for id, tally in body.pending_authors.items() if id not in remaining_ids]
        notices, events = await build_notices(
            scope,
            "messages_deleted",
            [*body.authors, *gone],
            actor=body.actor,
            reason=body.shown_reason,
        )
        await write_audit_once(scope, entry, notices, events)


async def write_audit_once(
    scope: GuildScope,
    entry: AuditEntry,
    notices: Sequence[ModerationNotice] = (),
    events: Sequence[CasesUpdate] = (),
) -> None:
    """Store and publish an audit entry with its notices, unless it exists."""
    with suppress(ConflictError):
        await scope.runtime.write([Insert(entry), *notices], events=events)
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
