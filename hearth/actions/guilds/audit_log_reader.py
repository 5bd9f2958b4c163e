"""Filters the audit log by a member's permissions. All responses with entries go through here."""

from msgspec.structs import asdict, replace

from hearth.core.guilds.audit_log import AuditAction, AuditEntry, AuditLogQuery
from hearth.core.guilds.audit_log_access import (
    MOVABLE_TARGET_ACTIONS,
    affected_channel_ids,
    can_read_entry,
    decode_changes,
    deleted_channel,
    subject_channel_id,
    with_entry_channel,
)
from hearth.core.guilds.channels import Channel
from hearth.core.permissions import P
from hearth.runtime.scopes import GuildScope

SCAN_PAGE_SIZE = 200
"""Batch size for refilling a page after hidden entries were dropped."""


async def readable_entries(scope: GuildScope, query: AuditLogQuery) -> list[AuditEntry]:
    """Return the entries of a query that the caller may read.

    Hidden entries never shorten a page, because libraries take a short page for the last one.
    """
    hidden = [id for id in scope.snapshot.channels if not scope.can_view(id)]
    reader, limit = _EntryFilter(scope), query.limit
    readable: list[AuditEntry] = []
    while True:
        page = await scope.runtime.metadata.audit_entries(
            scope.guild.id, **asdict(query), hidden_channel_ids=hidden
        )
        readable += await reader.filter_readable(page)
        if len(readable) >= limit or len(page) < query.limit:
            return readable[:limit]
        cursor = "before" if query.after is None else "after"
        query = replace(query, limit=SCAN_PAGE_SIZE, **{cursor: page[-1].id})


class _EntryFilter:
    """Finds the channels of entries, including deleted ones, and caches them for one request."""

    def __init__(self, scope: GuildScope) -> None:
        self._scope = scope
        self._metadata = scope.runtime.metadata
        self._channels: dict[int, Channel | None] = {**scope.snapshot.channels}
        self._restorable: dict[int, Channel] | None = None
        self._visited: dict[int, set[int]] = {}

    async def filter_readable(self, entries: list[AuditEntry]) -> list[AuditEntry]:
        """Return those of `entries` that the caller may read."""
        snapshot, member = self._scope.snapshot, self._scope.member
        if member is None:
            return entries
        if self._scope.has_permission(P.ADMINISTRATOR):
            return [entry for entry in entries if can_read_entry(snapshot, member, entry, ())]
        return [
            entry
            for entry in await self._locate_threads(entries)
            if can_read_entry(snapshot, member, entry, await self._entry_channels(entry))
        ]

    async def _locate_threads(self, entries: list[AuditEntry]) -> list[AuditEntry]:
        """Fill in the parent channel of threads, which earlier versions did not store."""
        subjects = {
            entry.id: subject_channel_id(entry) for entry in entries if entry.channel_id is None
        }
        unknown = {id for id in subjects.values() if id and id not in self._channels}
        if not unknown:
            return entries
        stored = await self._metadata.threads(self._scope.guild.id, unknown, deleted=True)
        threads = {thread.channel.id: thread.channel for thread in stored}
        return [
            with_entry_channel(self._scope.snapshot, entry, thread)
            if (thread := threads.get(subjects.get(entry.id) or 0))
            else entry
            for entry in entries
        ]

    async def _entry_channels(self, entry: AuditEntry) -> list[Channel | None]:
        ids = affected_channel_ids(entry)
        # Earlier versions did not store the channel of events, webhooks and changed invites.
        if entry.channel_id is None and entry.action_type in MOVABLE_TARGET_ACTIONS:
            ids |= await self._visited_channels(entry.target_id or 0)
        elif entry.channel_id is None and entry.action_type == AuditAction.INVITE_UPDATE:
            invite = await self._metadata.invite(decode_changes(entry)["code"]["new_value"])
            if invite is None:
                return [None]
            ids.add(invite.channel_id)
        for channel_id in ids - self._channels.keys():
            self._channels[channel_id] = await self._load_deleted_channel(channel_id)
        return [self._channels[channel_id] for channel_id in ids]

    async def _visited_channels(self, target_id: int) -> set[int]:
        """Return every channel that an event or a webhook is known to have been in."""
        if target_id not in self._visited:
            target = self._scope.snapshot.webhooks.get(target_id)
            target = target or await self._metadata.scheduled_event(target_id)
            ids = {target.channel_id} if target and target.channel_id else set[int]()
            before = None
            while page := await self._metadata.audit_entries(
                self._scope.guild.id, SCAN_PAGE_SIZE, before=before, target_id=target_id
            ):
                ids.update(*map(affected_channel_ids, page))
                before = page[-1].id
            self._visited[target_id] = ids
        return self._visited[target_id]

    async def _load_deleted_channel(self, channel_id: int) -> Channel | None:
        """Return a deleted channel with its last permissions, or None if they are lost."""
        guild_id = self._scope.guild.id
        deletions = await self._metadata.audit_entries(
            guild_id, 1, target_id=channel_id, action_type=int(AuditAction.CHANNEL_DELETE)
        )
        if deletions and (channel := deleted_channel(deletions[0])):
            return channel
        if self._restorable is None:
            restorable = await self._metadata.list_deleted_channels(guild_id)
            self._restorable = {channel.id: channel for _, channel in restorable}
        return self._restorable.get(channel_id)
