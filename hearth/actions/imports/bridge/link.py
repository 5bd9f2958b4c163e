"""The access checks and the ID mapping that both directions of a bridged channel share."""

import asyncio
import logging
from collections.abc import AsyncIterator, Awaitable
from contextlib import suppress
from typing import Any, Literal

from msgspec.structs import replace

from hearth.actions.guilds.raid_detection import post_alert
from hearth.actions.imports import ledger
from hearth.actions.imports.bridge.state import update_state
from hearth.actions.imports.job import ImportJob
from hearth.actions.messages.bridge import expire_consents
from hearth.actions.messages.copy_sync import replace_message
from hearth.actions.messages.render import try_fetch_message
from hearth.core.commits import Entity
from hearth.core.encryption import unseal
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.models import Snapshot
from hearth.core.i18n.negotiation import get_translations
from hearth.core.ids import created_ms, raw_id, raw_ms
from hearth.core.imports.bridge import audience
from hearth.core.imports.bridge.budget import PostBudget
from hearth.core.imports.bridge.models import (
    FINISHED,
    LIVE,
    MOVED,
    NO_THREAD,
    OFF,
    PAUSED,
    STARTING,
    Agreement,
    BridgedChannel,
    BridgePair,
    BridgeStream,
    BridgeTitle,
)
from hearth.core.imports.bridge.payloads import mentioned_ids
from hearth.core.imports.bridge.ports import (
    BRIDGE_PERMISSIONS,
    MIN_FULL_PAGE,
    UNKNOWN_CHANNEL,
    BridgeClient,
    RemoteAccess,
    WebhookTarget,
)
from hearth.core.imports.foreign import ForeignMessage
from hearth.core.imports.ports import DiscordRejectedError, ImportSourceError
from hearth.core.imports.sanitize import as_timestamp_ms
from hearth.core.messages.log import PURGE_MARKER
from hearth.core.operations import SYSTEM
from hearth.core.permissions import P
from hearth.runtime.maintenance import unknown_channels
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope

logger = logging.getLogger(__name__)

WEBHOOK_KEY_PURPOSE = "bridge webhook"

MAX_THREAD_LOOKUPS = 20
"""Limits the queries for the mentions in one message."""

CLOCK_MARGIN_MS = 10_000

CONTENT_ERRORS = ArithmeticError, AttributeError, LookupError, TypeError, ValueError
"""Bugs that one message can trigger. A retry would block its channel forever."""

AlertText = Literal["bridge_paused", "bridge_attention", "sync_held"]


class BlockedError(Exception):
    """A channel can't continue until its owner fixes something. The argument is the reason."""


class ChannelDeletedError(BlockedError):
    """The channel was deleted in Hearth. That can be undone, so it decides no message's fate."""

    def __init__(self) -> None:
        super().__init__("channel_deleted")


class ChannelLink:
    """One bridged channel with its threads."""

    is_one_way = False
    """Whether the import, and not the bridge, brings new messages."""

    def __init__(self, runtime: Runtime, client: BridgeClient, row: BridgedChannel) -> None:
        self.runtime, self.client, self.row = runtime, client, row
        self.id, self.guild_id = row.id, row.guild_id
        self.status = runtime.imports.bridges[row.guild_id]
        self._pause_lock = asyncio.Lock()
        self._is_locked_out = False
        self.is_finishing = False
        self.budget = PostBudget()
        self.cleanup_at = 0.0
        """When to look for deleted or renamed threads, and to repeat failed removals."""
        self.retried: tuple[int, int, int] = 0, 0, 0
        """The stream of the last repeated post, and the IDs between which its double may appear."""
        self.imported_parts: set[int] = set()
        self.imported_cursors: dict[int, int] = {}
        """How far the import has read the channel and each imported thread."""

    @property
    def takeover_id(self) -> int:
        """A remote ID from just before the bridge took the channel over from the import."""
        return raw_id(created_ms(self.row.first_id) - CLOCK_MARGIN_MS)

    @property
    def is_waiting(self) -> bool:
        """Whether messages wait for the channel to go live."""
        return self.row.state in (PAUSED, STARTING)

    @property
    def has_moved(self) -> bool:
        """Whether the data was moved or copied since the channel went live.

        Even a clean move counts, because Discord doesn't show that an idle original is running.
        """
        location = self.runtime.stamps.location
        if location is None or not location.moved_at:
            return False
        offset_ms = int(location.moved_at * 1000) - self.runtime.wall_ms()
        return 0 < self.row.resumed_id < self.client.current_id(offset_ms)

    async def load_imported(self, job: ImportJob) -> None:
        """Read where the import left off."""
        cursors = await job.load_cursors()
        imported = await ledger.load_imported_ids(self.runtime, self.guild_id)
        self.imported_parts = imported[ledger.PART]
        self.imported_cursors = {i: cursors.get(i, 0) for i in (self.id, *imported[ledger.THREAD])}

    async def reload(self) -> None:
        """Read the state, which the owner can change at any time."""
        self.row = await self.runtime.metadata.get_bridged_channel(self.id) or self.row

    async def update(self, **fields: Any) -> None:
        """Change the stored state."""
        self.row = await update_state(self.runtime, self.row, **fields)

    async def pause(self, reason: str) -> None:
        """Make messages wait until the owner resumes."""
        async with self._pause_lock:  # Both directions can notice the same change.
            states = (LIVE, STARTING) if reason == "channel_deleted" else (LIVE,)
            if self.row.state not in states:
                return
            logger.warning("bridge paused channel=%d reason=%s", self.id, reason)
            await self.update(state=PAUSED, reason=reason)
            if self.row.reason == reason and reason != "channel_deleted":
                await self.alert("bridge_paused")

    async def pause_as_outdated(self, reason: str = "unknown_posts") -> None:
        """Stop all channels of the bridge, because this data is old or has a twin."""
        runtime = self.runtime
        async with self._pause_lock:
            await self.reload()
            if self.row.has_stale_queue or self.row.reason == reason:
                return
            logger.warning("bridge paused channel=%d reason=%s", self.id, reason)
            if reason != MOVED:
                await expire_consents(runtime, self.guild_id)
            rows = await runtime.metadata.list_bridged_channels(self.guild_id, self.row.import_id)
            for row in rows:
                if row.first_id and row.state != FINISHED and not row.has_stale_queue:
                    state = OFF if row.state == OFF else PAUSED
                    await update_state(runtime, row, state=state, reason=reason)
            await self.reload()
            await self.alert("bridge_paused")

    async def alert(self, text: AlertText) -> None:
        """Alert the owner about this channel."""
        await alert_owner(self.runtime, self.guild_id, self.id, text)

    async def system_scope(self) -> GuildScope:
        """Return the scope in which the server itself acts in the guild."""
        return await _open_system_scope(self.runtime, self.guild_id)

    async def load_snapshot(self) -> Snapshot:
        """Return the guild's snapshot, which has the channel. Raises `ChannelDeletedError`."""
        snapshot = (await self.runtime.load_aggregate(self.guild_id)).snapshot
        if snapshot is None:
            raise ImportSourceError("community_deleted")
        if self.id not in snapshot.channels:
            raise ChannelDeletedError
        return snapshot

    async def load_channel(self, id: int) -> Channel | None:
        """Return the local channel or one of its threads, or None for a deleted thread."""
        aggregate = await self.runtime.load_aggregate(self.guild_id)
        await self.runtime.archived_threads.load(aggregate, id)
        channel = (await self.load_snapshot()).channel(id)
        return channel if channel and self.id in (channel.id, channel.parent_id) else None

    async def fetch_access(self, *, fresh: bool = False) -> RemoteAccess:
        """Fetch the remote channel, and note what the bot lacks there."""
        try:
            access = await self.client.get_access(self.id, fresh=fresh)
        except DiscordRejectedError:
            self.status.missing[self.id] = P.VIEW_CHANNEL
            raise
        self.status.access[self.id] = access
        self.status.missing[self.id] = BRIDGE_PERMISSIONS & ~access.permissions
        return access

    async def verify(self, known: RemoteAccess | None = None) -> RemoteAccess | None:
        """Return the remote channel if the bridge is live. Pause it if the sides have diverged.

        Call this after reading the text that is to cross. `known` must be newer than that text.
        """
        await self.reload()
        if self.row.state != LIVE:
            return None
        access = known or await self._fetch_readable()
        if access and await self._find_divergence(access):
            # The import may have copied a new role before the bridge has heard of it.
            access = await self._fetch_readable(fresh=True)
            if access and (reason := await self._find_divergence(access)):
                await self.pause(reason)
        return access if self.row.state == LIVE else None

    async def watch_pause(self) -> None:
        """Note what differs for the owner's page. Once the sides match, new text may wait too."""
        access = await self.fetch_access()
        if self.row.state == PAUSED and self.row.reason.startswith("visibility"):
            await self._find_divergence(access)

    async def _fetch_readable(self, *, fresh: bool = False) -> RemoteAccess | None:
        """Return the remote channel unless it is gone. Wait while the bot can't read it."""
        try:
            access = await self.fetch_access(fresh=fresh)
        except DiscordRejectedError as denied:
            if denied.code == UNKNOWN_CHANNEL:
                await self.pause("channel_deleted")
                return None
            access = None
        # Without the history, Discord would return empty pages.
        is_locked_out = access is None or not access.permissions & P.READ_MESSAGE_HISTORY
        was_locked_out, self._is_locked_out = self._is_locked_out, is_locked_out
        if is_locked_out and not was_locked_out and not self.is_finishing:
            await self.alert("bridge_attention")
        if is_locked_out:
            raise BlockedError("missing_permissions")
        return access

    async def _find_divergence(self, access: RemoteAccess) -> str | None:
        """Return a reason to pause, or else store how the sides match now."""
        snapshot, before = await self.load_snapshot(), self.row.agreement
        channel = snapshot.channels[self.id]
        here = audience.local_audience(snapshot, channel)
        agreement = self._follow(snapshot, channel, access)
        if not audience.holds(agreement, here):
            is_local = before is not None and not audience.holds(before, here)
            return "visibility_here" if is_local else "visibility_there"
        if channel.bridge is None:  # The channel was deleted, and has come back.
            return "visibility_here"
        if before and audience.is_wider(agreement.remote, before.remote, agreement.accepted):
            # Both sides have opened up, but the waiting messages were written for fewer people.
            await self.update(withheld_id=self.runtime.make_id())
        if agreement != before:
            await self.update(agreement=agreement)
        return None

    def _follow(self, snapshot: Snapshot, channel: Channel, access: RemoteAccess) -> Agreement:
        here, (guild, remote, _) = audience.local_audience(snapshot, channel), access
        agreement = self.row.agreement
        if agreement is None:
            agreement = audience.adopt(audience.propose(snapshot, channel, guild, remote), here)
        imported = self.imported_parts.union(snapshot.roles)
        return audience.follow(agreement, here, guild, remote, imported)

    def webhook(self, remote_stream_id: int = 0) -> WebhookTarget:
        """Return the webhook, aimed at the channel or a thread."""
        sealed = self.row.webhook_token
        token = sealed and unseal(self.runtime.settings.key, WEBHOOK_KEY_PURPOSE, sealed)
        if not token:
            raise DiscordRejectedError(404, 10015)
        thread_id = 0 if remote_stream_id == self.id else remote_stream_id
        return WebhookTarget(self.row.webhook_id, token.decode(), thread_id)

    async def require_webhook(self) -> None:
        """Treat the webhook as deleted if somebody has moved it to another channel."""
        if await self.client.locate_webhook(self.webhook()) != self.id:
            raise DiscordRejectedError(404, 10015)

    async def iter_history(self, remote_id: int, after: int) -> AsyncIterator[ForeignMessage]:
        """Yield a remote stream's messages above an ID."""
        while True:
            page = await self.client.read_page(remote_id, after=after)
            for message in page:
                yield message
            if len(page) < MIN_FULL_PAGE:
                return
            after = page[-1].id

    async def find_pair(self, id: int, *, remote: bool = False) -> BridgePair | None:
        """Return a message's pair. A combined post stands for its newest message."""
        if not remote:
            return await self.runtime.metadata.get_bridge_pair(self.id, id)
        return max(
            await self.list_pairs(id), key=lambda pair: (not pair.removed, pair.id), default=None
        )

    async def list_pairs(self, remote_id: int) -> list[BridgePair]:
        """Return a remote message's pairs. The ID 0 finds the post that has no response yet."""
        return await self.runtime.metadata.list_bridge_pairs(self.id, remote_id)

    async def has_unknown_edit(self, post: ForeignMessage, after_id: int = 0) -> bool:
        """Return whether other data has edited one of the bridge's posts since a remote ID."""
        known_id = max(pair.after_id for pair in await self.list_pairs(post.id))
        edited_ms = as_timestamp_ms(post.edited_timestamp) or 0
        return known_id >= post.id and edited_ms > raw_ms(max(known_id, after_id))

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

    async def locate_copy(self, stream_id: int, message_id: int) -> tuple[int, int] | None:
        """Return the local IDs of a remote message that has crossed in any bridged channel."""
        metadata = self.runtime.metadata
        for row in await metadata.list_bridged_channels(self.guild_id, self.row.import_id):
            if await metadata.get_bridge_stream(row.id, stream_id, remote=True):
                pairs = await metadata.list_bridge_pairs(row.id, message_id)
                return (pairs[0].stream_id, pairs[0].id) if pairs else None
        return None

    def thread_rows(
        self, id: int, remote_id: int, digest: str = NO_THREAD, *, outbound: bool = False
    ) -> list[Entity]:
        """Return the rows that join two threads, and keep later imports from copying them."""
        stream = BridgeStream(id=id, channel_id=self.id, remote_id=remote_id)
        title = BridgeTitle(id=id, channel_id=self.id, outbound=outbound, digest=digest)
        return [stream, title, *ledger.build_entries(self.guild_id, ledger.THREAD, [remote_id])]

    async def is_lost_thread(self, id: int) -> bool:
        """Return whether damage took a thread's row. A deletion would purge its messages too."""
        metadata, log = self.runtime.metadata, self.runtime.log
        if not await unknown_channels(self.runtime, [id]):
            return False
        if id in await metadata.markers(PURGE_MARKER):  # It stays until the messages are gone.
            return False
        await log.load_heads([id])
        return log.last_id(id) is not None

    async def was_deleted_here(self, stream: BridgeStream) -> bool:
        """Return whether somebody has deleted a thread in Hearth. A refused one never existed."""
        if await self.load_channel(stream.id):
            return False
        title = await self.runtime.metadata.get_bridge_title(stream.id)
        return title is None or title.digest != NO_THREAD

    async def require_current(self) -> None:
        """Raise if this data may be outdated. Any channel can find that out during a step."""
        await self.reload()
        if self.row.is_outdated:
            raise BlockedError(self.row.reason)

    async def require_discord(self) -> None:
        """Raise if Discord is down, so that a failure isn't blamed on one message."""
        with suppress(DiscordRejectedError):
            await self.fetch_access()

    async def report_failure(self, stream_id: int, message_id: int, reason: str) -> None:
        """Tell an author that their message isn't on Discord."""
        runtime = self.runtime
        while message := await try_fetch_message(runtime, stream_id, message_id):
            aggregate = await runtime.load_aggregate(self.guild_id)
            if await replace_message(runtime, aggregate, message, replace(message, bridge=reason)):
                return


async def _open_system_scope(runtime: Runtime, guild_id: int) -> GuildScope:
    scope = GuildScope(runtime, await runtime.load_aggregate(guild_id), SYSTEM, {})
    scope.authorize()
    return scope


async def alert_owner(runtime: Runtime, guild_id: int, channel_id: int, text: AlertText) -> None:
    """Send the owner to the bridge's page. Other members can read this, so it names nobody."""
    scope = await _open_system_scope(runtime, guild_id)
    template: str = getattr(get_translations(scope.guild.preferred_locale), text)
    await post_alert(scope, template.format(channel=f"<#{channel_id}>"), channel_id=channel_id)


async def ignoring_deleted(read: Awaitable[None]) -> None:
    """Await a read of a thread that may have been deleted meanwhile."""
    try:
        await read
    except DiscordRejectedError as denied:
        if denied.code != UNKNOWN_CHANNEL:
            raise
