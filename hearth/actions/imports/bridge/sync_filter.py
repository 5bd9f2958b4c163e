"""Applies the bridge's rules to what a syncing import brings into unconnected channels."""

from collections.abc import Awaitable, Sequence

from msgspec.structs import replace

from hearth.actions.imports import ledger
from hearth.actions.imports.authors import AuthorImporter
from hearth.actions.imports.bridge.copier import Copier, RefusedError, attempt
from hearth.actions.imports.bridge.link import ChannelDeletedError, ChannelLink
from hearth.actions.imports.bridge.one_way import OneWayLink
from hearth.actions.imports.bridge.service import open_client
from hearth.actions.imports.convert_messages import ConvertedPage, build_rows
from hearth.actions.imports.job import ImportJob
from hearth.core.guilds.channels import Channel
from hearth.core.ids import created_ms, raw_ms
from hearth.core.imports.bridge.models import OFF, BridgedChannel
from hearth.core.imports.bridge.ports import BridgeClient
from hearth.core.imports.foreign import ForeignChannel, ForeignMessage, ForeignUser, ImportLoss
from hearth.core.imports.ports import DiscordRejectedError, ImportSourceError
from hearth.core.imports.sanitize import as_timestamp_ms
from hearth.core.messages.erasure.models import DELETED_NAME
from hearth.core.messages.models import USER_MESSAGE_TYPES


class SyncFilter:
    """Filters one round of an import. It lets everything pass if the import doesn't sync."""

    def __init__(self, job: ImportJob, authors: AuthorImporter, creator_id: int) -> None:
        """`creator_id` is the import that created the guild. No rule is older than that."""
        self._job, self._authors, self._since_ms = job, authors, created_ms(creator_id)
        # A finish turns `follow` off before the last round.
        self._is_active = job.run.follow or job.run.fetched_at_ms is not None
        self._client: BridgeClient | None = None

    async def aclose(self) -> None:
        """End the round."""
        if self._client:
            await self._client.close()

    def _applies(self, message: ForeignMessage) -> bool:
        if not self._is_active:
            return False
        written_ms = as_timestamp_ms(message.edited_timestamp) or raw_ms(message.id)
        return written_ms >= self._since_ms

    def _open(self, channel_id: int) -> tuple[ChannelLink, Copier]:
        job, run = self._job, self._job.run
        self._client = self._client or open_client(job.runtime, run)
        row = BridgedChannel(id=channel_id, guild_id=run.guild_id or 0, import_id=run.id, state=OFF)
        link = OneWayLink(job.runtime, self._client, row)
        return link, Copier(job, link, self._authors)

    async def screen_thread(self, thread: ForeignChannel) -> ForeignChannel:
        """Return a new thread, without its title if that is rejected. Replies can still cross."""
        start = ForeignMessage(id=thread.id, author=ForeignUser(id=thread.owner_id or 0))
        if state := thread.thread_metadata:  # Its ID can be that of an old message.
            start.edited_timestamp = state.create_timestamp
        snapshot = (await self._job.runtime.load_aggregate(self._job.run.guild_id or 0)).snapshot
        if not (self._applies(start) and snapshot and thread.parent_id in snapshot.channels):
            return thread
        link, copier = self._open(thread.parent_id or 0)
        is_accepted = await _passes(link, copier.screen_title(thread, start))
        return thread if is_accepted else replace(thread, name=DELETED_NAME)

    async def screen_page(
        self, channel: Channel, originals: Sequence[ForeignMessage], page: ConvertedPage
    ) -> None:
        """Take the rejected messages out of a page, and keep them out for good."""
        if not (recent := {each.id: each for each in originals if self._applies(each)}):
            return
        link, copier = self._open((channel.is_thread and channel.parent_id) or channel.id)
        for message in [each for each in page.messages if each.id in recent]:
            await link.runtime.load.yield_if_due()
            if await _passes(link, copier.screen(recent[message.id], message)):
                continue
            rows = build_rows(message)
            page.rows = [row for row in page.rows if row not in rows]
            page.messages.remove(message)
            # The count is for a sync without a bridge, whose finish would count the entries.
            counted = [message.id] if message.type in USER_MESSAGE_TYPES else []
            entries = ledger.build_entries(link.guild_id, ledger.REJECTED, counted)
            losses = [ImportLoss(reason="bridge_rejected", subject=channel.name) for _ in counted]
            await self._job.save(
                [ledger.build_page(channel.id, [message.id]), *entries], losses=losses
            )
        marks = [mark for mark in page.marks if mark.id in recent and mark.user_id]
        excluded = await copier.find_excluded([mark.user_id for mark in marks])
        page.marks = [m for m in page.marks if m.id not in recent or m.user_id not in excluded]


async def _passes(link: ChannelLink, check: Awaitable[object]) -> bool:
    """Return False only for a verdict. If a check itself fails, the text is kept."""
    try:
        await attempt(link, check)
    except RefusedError:
        return False
    except (ChannelDeletedError, DiscordRejectedError) as error:
        # Neither decides a message's fate. The next round skips a channel that is gone.
        raise ImportSourceError("source_unreachable") from error
    return True
