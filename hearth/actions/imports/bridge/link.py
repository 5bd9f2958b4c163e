"""The access checks and the ID mapping that both directions of a bridged channel share."""

import asyncio
import logging
from typing import Any

from msgspec.structs import replace

from hearth.actions.guilds.raid_detection import post_alert
from hearth.actions.imports import ledger
from hearth.actions.imports.bridge.state import update_state
from hearth.actions.messages.copy_sync import replace_message
from hearth.actions.messages.render import try_fetch_message
from hearth.core.commits import Entity
from hearth.core.encryption import unseal
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.models import Snapshot
from hearth.core.i18n.negotiation import get_translations
from hearth.core.ids import MAX_ID
from hearth.core.imports.bridge.audience import bridged_since, remote_audience
from hearth.core.imports.bridge.models import LIVE, PAUSED, BridgedChannel, BridgePair, BridgeStream
from hearth.core.imports.bridge.payloads import mentioned_ids
from hearth.core.imports.bridge.ports import (
    BRIDGE_PERMISSIONS,
    UNKNOWN_CHANNEL,
    BridgeClient,
    RemoteAccess,
    WebhookTarget,
)
from hearth.core.imports.ports import DiscordRejectedError, ImportSourceError
from hearth.core.operations import SYSTEM
from hearth.core.permissions import P
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope

logger = logging.getLogger(__name__)

WEBHOOK_KEY_PURPOSE = "bridge webhook"

MAX_THREAD_LOOKUPS = 20
"""Limits the queries for the mentions in one message."""

CONTENT_ERRORS = ArithmeticError, AttributeError, LookupError, TypeError, ValueError
"""Bugs that one message can trigger. A retry would block its channel forever."""


class BlockedError(Exception):
    """A channel can't continue until its owner fixes something. The argument is the reason."""


class ChannelLink:
    """One bridged channel with its threads."""

    def __init__(self, runtime: Runtime, client: BridgeClient, row: BridgedChannel) -> None:
        self.runtime, self.client, self.row = runtime, client, row
        self.id, self.guild_id = row.id, row.guild_id
        self.status = runtime.imports.bridges[row.guild_id]
        self._pause_lock = asyncio.Lock()
        self.failing_since: dict[int, float] = {}
        """When each message began to fail although Discord responds."""
        self.imported_parts: set[int] = set()
        self.imported_cursors: dict[int, int] = {}
        """How far the import has read the channel and each imported thread."""

    async def reload(self) -> None:
        """Read the state, which the owner can change at any time."""
        self.row = await self.runtime.metadata.get_bridged_channel(self.id) or self.row

    async def update(self, **fields: Any) -> None:
        """Change the stored state."""
        self.row = await update_state(self.runtime, self.row, **fields)

    async def pause(self, reason: str) -> None:
        """Stop until the owner resumes. Text for a changed audience never crosses."""
        async with self._pause_lock:  # Both directions can notice the same change.
            if self.row.state != LIVE:
                return
            logger.warning("bridge paused channel=%d reason=%s", self.id, reason)
            skipped_id = MAX_ID if reason.startswith("visibility") else self.row.skipped_id
            await self.update(state=PAUSED, reason=reason, skipped_id=skipped_id)
            if self.row.reason == reason and reason != "channel_deleted":
                await self._announce_pause()

    async def _announce_pause(self) -> None:
        aggregate = await self.runtime.load_aggregate(self.guild_id)
        scope = GuildScope(self.runtime, aggregate, SYSTEM, {})
        scope.authorize()
        text = get_translations(scope.guild.preferred_locale).bridge_paused
        await post_alert(scope, text.format(channel=f"<#{self.id}>"), channel_id=self.id)

    async def load_snapshot(self) -> Snapshot:
        """Return the guild's current snapshot."""
        snapshot = (await self.runtime.load_aggregate(self.guild_id)).snapshot
        if snapshot is None:
            raise ImportSourceError("community_deleted")
        return snapshot

    async def load_channel(self, id: int) -> Channel | None:
        """Return the local channel or one of its threads, unless it was deleted."""
        aggregate = await self.runtime.load_aggregate(self.guild_id)
        await self.runtime.archived_threads.load(aggregate, id)
        channel = aggregate.snapshot and aggregate.snapshot.channel(id)
        return channel if channel and self.id in (channel.id, channel.parent_id) else None

    async def fetch_access(self) -> RemoteAccess:
        """Fetch the remote channel, and note what the bot lacks there."""
        try:
            access = await self.client.get_access(self.id)
        except DiscordRejectedError:
            self.status.missing[self.id] = P.VIEW_CHANNEL
            raise
        self.status.missing[self.id] = BRIDGE_PERMISSIONS & ~access.permissions
        return access

    async def verify_local(self) -> int | None:
        """Return the ID since which the channel is live. Pause it if its audience has changed."""
        await self.reload()
        if self.row.state != LIVE:
            return None
        snapshot = await self.load_snapshot()
        channel = snapshot.channels.get(self.id)
        if (since_id := bridged_since(snapshot, channel)) is None:
            await self.pause("visibility_here" if channel else "channel_deleted")
        return since_id

    async def verify(self) -> RemoteAccess | None:
        """Return the remote channel if text may cross now. Call it after reading that text."""
        if not await self.verify_local():
            return None
        try:
            access = await self.fetch_access()
        except DiscordRejectedError as denied:
            is_gone = denied.code == UNKNOWN_CHANNEL
            await self.pause("channel_deleted" if is_gone else "visibility_there")
            return None
        if remote_audience(access.guild, access.channel).digest != self.row.remote_audience:
            await self.pause("visibility_there")
        elif not access.permissions & P.READ_MESSAGE_HISTORY:
            raise BlockedError("missing_permissions")  # Discord would return empty pages.
        return access if await self.verify_local() else None

    def webhook(self, remote_stream_id: int = 0) -> WebhookTarget:
        """Return the webhook, aimed at the channel or a thread."""
        sealed = self.row.webhook_token
        token = sealed and unseal(self.runtime.settings.key, WEBHOOK_KEY_PURPOSE, sealed)
        if not token:
            raise DiscordRejectedError(404, 10015)
        thread_id = 0 if remote_stream_id == self.id else remote_stream_id
        return WebhookTarget(self.row.webhook_id, token.decode(), thread_id)

    async def find_pair(self, id: int, *, remote: bool = False) -> BridgePair | None:
        """Return a message's pair. The remote ID 0 finds the post that has no response yet."""
        return await self.runtime.metadata.get_bridge_pair(self.id, id, remote=remote)

    async def find_counterpart(self, stream_id: int, id: int, *, remote: bool = False) -> int:
        """Return a message's ID on the other side, or 0. Imported messages have the same one."""
        if pair := await self.find_pair(id, remote=remote):
            return pair.id if remote else 0 if pair.removed else pair.remote_id
        imported = await ledger.load_imported_message_ids(self.runtime, stream_id, id, id)
        return id if id in imported else 0

    async def find_stream(self, id: int, *, remote: bool = False) -> BridgeStream | None:
        """Return the channel, or a thread that both sides have."""
        stream = await self.runtime.metadata.get_bridge_stream(self.id, id, remote=remote)
        if stream is None and id in self.imported_cursors:
            stream = BridgeStream(id=id, channel_id=self.id, remote_id=id)
        return stream and replace(
            stream, last_id=max(stream.last_id, self.imported_cursors.get(stream.id, 0))
        )

    async def map_thread_mentions(self, text: str, *, remote: bool = False) -> dict[str, str]:
        """Return the other side's mention for each mentioned thread of any bridged channel."""
        metadata, mentions = self.runtime.metadata, dict[str, str]()
        if ids := [id for id in mentioned_ids(text, "#") if id not in self.imported_parts]:
            for row in await metadata.list_bridged_channels(self.guild_id, self.row.import_id):
                for id in ids[:MAX_THREAD_LOOKUPS]:
                    if stream := await metadata.get_bridge_stream(row.id, id, remote=remote):
                        mentions[f"<#{id}>"] = f"<#{stream.id if remote else stream.remote_id}>"
        return mentions

    def thread_rows(self, id: int, remote_id: int) -> list[Entity]:
        """Return the rows that join two threads, and keep later imports from copying them."""
        stream = BridgeStream(id=id, channel_id=self.id, remote_id=remote_id)
        return [stream, *ledger.build_entries(self.guild_id, ledger.THREAD, [remote_id])]

    async def report_failure(self, stream_id: int, message_id: int, reason: str) -> None:
        """Tell an author that their message isn't on Discord."""
        runtime = self.runtime
        while message := await try_fetch_message(runtime, stream_id, message_id):
            aggregate = await runtime.load_aggregate(self.guild_id)
            if await replace_message(runtime, aggregate, message, replace(message, bridge=reason)):
                return
