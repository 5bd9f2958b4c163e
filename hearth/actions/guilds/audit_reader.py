"""Reads the audit log on behalf of a member. Every reply that has entries gets them here."""

from msgspec.structs import asdict, replace

from hearth.core.audit_access import (
    TARGETS_MOVABLE,
    changes_of,
    channel_ids,
    deleted_channel,
    locate,
    may_read_entry,
    subject_id,
)
from hearth.core.models.audit import AuditAction, AuditEntry, AuditLogQuery
from hearth.core.models.channels import Channel
from hearth.core.permissions import P
from hearth.world.scopes import InGuild

SCAN_PAGE = 200
"""Entries per read while a page is refilled after hidden entries."""


async def readable_entries(here: InGuild, query: AuditLogQuery) -> list[AuditEntry]:
    """Return the entries of a query that the caller may read.

    Hidden entries never shorten a page, because libraries take a short page for the last one.
    """
    hidden = [id for id in here.snapshot.channels if not here.sees_place(id)]
    reader, limit = _Reader(here), query.limit
    found: list[AuditEntry] = []
    while True:
        page = await here.world.directory.audit_entries(
            here.guild.id, **asdict(query), hidden_channel_ids=hidden
        )
        found += await reader.readable(page)
        if len(found) >= limit or len(page) < query.limit:
            return found[:limit]
        cursor = "before" if query.after is None else "after"
        query = replace(query, limit=SCAN_PAGE, **{cursor: page[-1].id})


class _Reader:
    """Finds the channels of entries, including deleted ones, and caches them for one request."""

    def __init__(self, here: InGuild) -> None:
        self._here = here
        self._directory = here.world.directory
        self._channels: dict[int, Channel | None] = {**here.snapshot.channels}
        self._restorable: dict[int, Channel] | None = None
        self._visited: dict[int, set[int]] = {}

    async def readable(self, entries: list[AuditEntry]) -> list[AuditEntry]:
        """Return those of `entries` that the caller may read."""
        snapshot, member = self._here.snapshot, self._here.member
        if member is None:
            return entries
        if self._here.may(P.ADMINISTRATOR):
            return [entry for entry in entries if may_read_entry(snapshot, member, entry, ())]
        return [
            entry
            for entry in await self._locate_threads(entries)
            if may_read_entry(snapshot, member, entry, await self._channels_of(entry))
        ]

    async def _locate_threads(self, entries: list[AuditEntry]) -> list[AuditEntry]:
        """Fill in the parent channel of threads, which earlier versions did not store."""
        subjects = {entry.id: subject_id(entry) for entry in entries if entry.channel_id is None}
        unknown = {id for id in subjects.values() if id and id not in self._channels}
        if not unknown:
            return entries
        stored = await self._directory.threads(self._here.guild.id, unknown, deleted=True)
        threads = {thread.channel.id: thread.channel for thread in stored}
        return [
            locate(self._here.snapshot, entry, thread)
            if (thread := threads.get(subjects.get(entry.id) or 0))
            else entry
            for entry in entries
        ]

    async def _channels_of(self, entry: AuditEntry) -> list[Channel | None]:
        ids = channel_ids(entry)
        # Earlier versions did not store the channel of events, webhooks and changed invites.
        if entry.channel_id is None and entry.action_type in TARGETS_MOVABLE:
            ids |= await self._visited_channels(entry.target_id or 0)
        elif entry.channel_id is None and entry.action_type == AuditAction.INVITE_UPDATE:
            invite = await self._directory.invite(changes_of(entry)["code"]["new_value"])
            if invite is None:
                return [None]
            ids.add(invite.channel_id)
        for channel_id in ids - self._channels.keys():
            self._channels[channel_id] = await self._deleted(channel_id)
        return [self._channels[channel_id] for channel_id in ids]

    async def _visited_channels(self, target_id: int) -> set[int]:
        """Return every channel that an event or a webhook is known to have been in."""
        if target_id not in self._visited:
            target = self._here.snapshot.webhooks.get(target_id)
            target = target or await self._directory.scheduled_event(target_id)
            ids = {target.channel_id} if target and target.channel_id else set[int]()
            before = None
            while page := await self._directory.audit_entries(
                self._here.guild.id, SCAN_PAGE, before=before, target_id=target_id
            ):
                ids.update(*map(channel_ids, page))
                before = page[-1].id
            self._visited[target_id] = ids
        return self._visited[target_id]

    async def _deleted(self, channel_id: int) -> Channel | None:
        """Return a deleted channel with its last permissions, or None if they are lost."""
        guild_id = self._here.guild.id
        deletions = await self._directory.audit_entries(
            guild_id, 1, target_id=channel_id, action_type=int(AuditAction.CHANNEL_DELETE)
        )
        if deletions and (channel := deleted_channel(deletions[0])):
            return channel
        if self._restorable is None:
            kept = await self._directory.deleted_channels(guild_id)
            self._restorable = {channel.id: channel for _, channel in kept}
        return self._restorable.get(channel_id)
