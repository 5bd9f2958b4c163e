"""The last check of a channel: it brings what a fresh import would, and counts what is missing."""

from collections import Counter
from collections.abc import Awaitable, Callable

from hearth.actions.imports import ledger
from hearth.actions.imports.bridge.conversion import INCOMPLETE
from hearth.actions.imports.bridge.copier import REFUSED_EMOJI, Copier
from hearth.actions.imports.bridge.follower import DROPPED, REFUSED
from hearth.actions.imports.bridge.inbound import COMPARED_HISTORY_MS, InboundReader
from hearth.actions.imports.bridge.link import ChannelLink, ignoring_deleted
from hearth.core.commits import Entity
from hearth.core.guilds.channels import Channel
from hearth.core.ids import created_ms, raw_ms
from hearth.core.imports.bridge.models import OFF, BridgeStream
from hearth.core.imports.bridge.ports import RemoteAccess
from hearth.core.imports.foreign import ForeignMessage
from hearth.core.imports.models import UNMARKED, ImportCursor
from hearth.core.imports.ports import DiscordRejectedError
from hearth.core.imports.sanitize import as_timestamp_ms
from hearth.core.messages.events import MessagesRestore
from hearth.core.messages.log import MessageMarks
from hearth.core.messages.models import USER_MESSAGE_TYPES


class Reconciler:
    """Reads a channel's whole history once more. The reader must have caught up before."""

    def __init__(
        self,
        link: ChannelLink,
        reader: InboundReader,
        copier: Copier,
        write: Callable[[], Awaitable[object]],
    ) -> None:
        """`write` takes an outbound step, so that deletions needn't wait for a long history."""
        self._link, self._reader, self._copier, self._write = link, reader, copier, write
        self._gaps = Counter[str]()
        self._unmarked: set[int] = set()
        self._rejected: set[int] = set()
        self.seals: list[Entity] = []
        """Rows to store once the finish is certain. Another attempt would misread them."""

    async def run(self, access: RemoteAccess) -> Counter[str]:
        """Return the number of missing messages for each reason in the import's report."""
        link = self._link
        imported = await ledger.load_imported_ids(link.runtime, link.guild_id)
        self._unmarked = imported.get(UNMARKED, set())
        self._rejected = imported.get(ledger.REJECTED, set())
        for remote_id in await self._reader.list_streams(access, 0):
            try:
                await ignoring_deleted(self._check_stream(remote_id))
            except DiscordRejectedError:
                if not link.is_one_way:
                    raise
                self._gaps["bridge_incomplete"] += 1
        return self._gaps

    async def _check_stream(self, remote_id: int) -> None:
        link = self._link
        stream = await link.find_stream(remote_id, remote=True)
        if stream is None and link.is_one_way:
            return
        if stream and await link.was_deleted_here(stream):
            self._gaps["bridge_incomplete"] += await link.is_lost_thread(stream.id)
            return
        if stream:
            await self._reader.follower.compare_thread(stream)
        after = 0
        while page := await link.client.read_on(remote_id, after):
            await self._write()
            access = await link.verify()
            known = await self._load_known(stream, page)
            for message in page:
                if message.id not in known:
                    await self._check_missing(access, stream, message)
                elif access and stream and _may_have_changed(message):
                    await self._reader.follower.compare(stream, message.id, message)
                if message.id in self._rejected:
                    self._gaps["bridge_rejected"] += 1
                elif access and stream:
                    await self._count_flaws(stream, message)
            if access and stream and (channel := await link.load_channel(stream.id)):
                await self._add_marks(channel, stream, page, after)
            after = page[-1].id
        self._seal_drop(remote_id, stream, after)

    async def _count_flaws(self, stream: BridgeStream, message: ForeignMessage) -> None:
        """Count a message that was rejected, lacks a file, or was lost to disk damage."""
        link, pair = self._link, None
        if message.id > link.takeover_id or message.edited_timestamp:
            pair = await link.find_pair(message.id, remote=True)
        if pair and pair.removed:
            is_refused = not pair.outbound and message.webhook_id != link.row.webhook_id
            self._gaps["bridge_rejected"] += is_refused and _is_written(message)
            return
        if pair and REFUSED in pair.version:
            self._gaps["bridge_dropped" if DROPPED in pair.version else "bridge_rejected"] += 1
        if pair and pair.outbound and await link.has_unknown_edit(message):
            self._gaps["bridge_incomplete"] += 1
        is_lost = link.runtime.log.is_lost(stream.id, pair.id if pair else message.id)
        self._gaps["bridge_incomplete"] += is_lost or bool(pair and INCOMPLETE in pair.version)

    def _seal_drop(self, remote_id: int, stream: BridgeStream | None, last_id: int) -> None:
        """Keep a later import from bringing the messages that the owner has dropped."""
        row = self._link.row
        if stream is None and 0 < last_id <= row.skipped_id:
            self.seals += ledger.build_entries(row.guild_id, ledger.THREAD, [remote_id])
        elif stream and stream.last_id < (dropped_id := min(row.skipped_id, last_id)):
            cursor = ImportCursor(import_id=row.import_id, channel_id=stream.id, last_id=dropped_id)
            self.seals.append(cursor)

    async def _load_known(
        self, stream: BridgeStream | None, page: list[ForeignMessage]
    ) -> set[int]:
        if stream is None:
            return set()
        runtime = self._link.runtime
        return await ledger.load_imported_message_ids(runtime, stream.id, page[0].id, page[-1].id)

    async def _check_missing(
        self, access: RemoteAccess | None, stream: BridgeStream | None, message: ForeignMessage
    ) -> None:
        link = self._link
        is_passed = stream is not None and message.id <= stream.last_id
        if link.is_one_way or (is_passed and message.id < link.takeover_id):
            return  # The import brings it, or its report says why not.
        if await link.find_pair(message.id, remote=True):
            return
        if not await self._reader.is_original(stream, message):
            return
        if message.id <= link.row.skipped_id or link.row.state == OFF:
            self._gaps["bridge_dropped"] += _is_written(message)
        elif access is None:
            self._gaps["bridge_waiting"] += _is_written(message)
        elif stream is None or not is_passed:  # The reader's last steps take the newest.
            self._gaps["bridge_incomplete"] += message.id < self._reader.listed_id
        # Earlier versions recorded a refusal only with this reaction.
        elif all(reaction.emoji.name != REFUSED_EMOJI for reaction in message.reactions):
            await self._reader.copy(access, stream, message)
            self._gaps["bridge_incomplete"] += not await link.find_pair(message.id, remote=True)

    async def _add_marks(
        self, channel: Channel, stream: BridgeStream, page: list[ForeignMessage], after: int
    ) -> None:
        """Copy reactions, votes and pins. Their users cost requests, so only if some are new."""
        link, runtime, wanted = self._link, self._link.runtime, dict[int, int]()
        for message in page:
            if message.reactions or message.poll or message.pinned:
                id = await link.find_counterpart(stream.id, message.id, remote=True)
                if id and await self._lacks_marks(stream, id, message):
                    wanted[message.id] = id
        if not wanted:
            return
        for message in await link.client.read_page(stream.remote_id, after=after, with_marks=True):
            if id := wanted.get(message.id):
                # An older pin that Hearth lacks was removed there after the import.
                pinned_ms = as_timestamp_ms(message.pinned_at) or 0
                message.pinned &= id != message.id or pinned_ms > created_ms(link.row.import_id)
                await self._copier.add_marks(channel, id, message)
        aggregate = await runtime.load_aggregate(link.guild_id)
        runtime.publish(aggregate, events=[MessagesRestore(channel.id, ())])

    async def _lacks_marks(self, stream: BridgeStream, id: int, message: ForeignMessage) -> bool:
        if id != message.id:  # The bridge copies none before the finish.
            return True
        if id in self._unmarked:  # It can't tell a new reaction from one that was removed.
            return False
        log = self._link.runtime.log
        marks = (await log.load_marks(stream.id, [id], 0, cold=True)).get(id, MessageMarks())
        if message.poll or (message.pinned and marks.pinned_at_ms is None):
            return True
        # Reactions from Hearth can hide new ones in the sum, but mostly on recent messages.
        is_recent = raw_ms(id) > created_ms(self._link.row.import_id) - COMPARED_HISTORY_MS
        count = sum(tally.count for tally in marks.tallies)
        return is_recent or sum(reaction.count for reaction in message.reactions) > count


def _is_written(message: ForeignMessage) -> bool:
    return message.type in USER_MESSAGE_TYPES


def _may_have_changed(message: ForeignMessage) -> bool:
    parts = message.attachments, message.embeds, message.poll, message.flags
    return bool(message.edited_timestamp) or any(parts)
