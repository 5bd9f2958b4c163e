"""Runs a message through the import's converter, with the IDs and links that a copy needs."""

import re
from itertools import islice
from typing import NamedTuple

from msgspec.structs import replace

from hearth.actions.imports.authors import AuthorImporter
from hearth.actions.imports.bridge.link import MAX_THREAD_LOOKUPS, ChannelLink
from hearth.actions.imports.convert_messages import convert_page
from hearth.actions.imports.converter import ImportConverter
from hearth.actions.messages.render import (
    fetch_referenced,
)
from hearth.core.errors import MISSING_PERMISSIONS, ApiError
from hearth.core.guilds.channels import Channel
from hearth.core.ids import raw_ms
from hearth.core.imports.bridge.models import (
    INBOUND,
    OUTBOUND,
    BridgeStream,
)
from hearth.core.imports.bridge.payloads import add_poll, replace_mentions
from hearth.core.imports.foreign import (
    ForeignMessage,
    ForeignReference,
    ImportLoss,
)
from hearth.core.imports.messages import missing_file_line
from hearth.core.imports.sanitize import as_dict, valid_id
from hearth.core.messages.files.assets import Asset
from hearth.core.messages.models import (
    USER_MESSAGE_TYPES,
    Message,
    MessageFlag,
    MessageType,
)
from hearth.core.messages.previews.embeds import uploaded_files

DATED_DELAY_MS = 3_600_000
"""A copy that arrives later than this says when it was written."""

INCOMPLETE = "/incomplete"
"""Ends the version of a copy whose download has failed, so that it is converted again."""

COPY_FLAGS = MessageFlag.HAS_SNAPSHOT | MessageFlag.SOURCE_MESSAGE_DELETED

_VERSION_FLAGS = COPY_FLAGS | MessageFlag.IS_CROSSPOST | MessageFlag.SUPPRESS_EMBEDS


class Converted(NamedTuple):
    """A copy that isn't stored yet, and the parts that it lacks."""

    message: Message
    version: str
    losses: list[ImportLoss]


class MessageConverter:
    """Converts the messages of one channel, and downloads their files."""

    def __init__(self, link: ChannelLink, authors: AuthorImporter) -> None:
        self._link, self._runtime, self._authors = link, link.runtime, authors

    def version(self, foreign: ForeignMessage) -> str:
        """Identify an edit. Removed files, link previews and a poll's end set no timestamp."""
        is_loading = foreign.flags & MessageFlag.LOADING
        version = f"{foreign.edited_timestamp}/{len(foreign.attachments)}/{is_loading}"
        details = len(foreign.embeds), foreign.flags & _VERSION_FLAGS, self._has_result(foreign)
        return f"{version}/{details}" if any(details) else version

    def _has_result(self, foreign: ForeignMessage) -> bool:
        """Return whether a poll can be copied. While it takes votes on Discord, it is a link."""
        is_final = as_dict(as_dict(foreign.poll).get("results")).get("is_finalized") is True
        return foreign.poll is not None and (is_final or self._link.is_finishing)

    def open_import(self) -> ImportConverter:
        """Return the import's converter. A kept one's caches and quota would go stale."""
        converter = ImportConverter(self._runtime, self._link.client, self._link.guild_id)
        converter.own_emoji_ids = {*self._link.imported_parts}
        return converter

    async def convert(
        self,
        channel: Channel,
        stream: BridgeStream,
        foreign: ForeignMessage,
        before: Message,
    ) -> Converted:
        """Return a message's copy. `before` is the stored one, or has the ID 0."""
        link, runtime, converter = self._link, self._runtime, self.open_import()
        portable = await self._localize(stream, foreign, before.id or runtime.make_id())
        page = await convert_page(converter, channel, [portable], self._authors.resolve)
        if is_empty := not page.messages:
            portable = replace(portable, content="…", message_snapshots=())
            page = await convert_page(converter, channel, [portable], self._authors.resolve)
        if not page.messages:
            raise ApiError(MISSING_PERMISSIONS)
        await runtime.write([row for row in page.rows if isinstance(row, Asset)])
        message = runtime.link_signer().strip_expired(page.messages[0])
        message = _keep_files(before, message, foreign)
        losses, version = converter.take_losses(), self.version(foreign)
        if any(loss.reason in ("download_failed", "download_gone") for loss in losses):
            losses, version = [], version + INCOMPLETE
        is_poll_link = bool(message.poll) and not (self._has_result(foreign) or before.poll)
        omitted = {
            "Poll": is_poll_link,
            "File": len(uploaded_files(message)) < len(foreign.attachments),
            "Full message": is_empty or foreign.parts_left_out,
        }
        if is_poll_link:
            message = replace(message, content=add_poll(message.content, message.poll), poll=None)
        lines = [] if is_empty else [message.content]
        if label := next((label for label, applies in omitted.items() if applies), None):
            url = f"{link.client.url}/channels/{link.guild_id}/{stream.remote_id}/{foreign.id}"
            lines.append(f"-# {label} on Discord: <{url}>")
        written_ms = raw_ms(foreign.id)
        has_own_text = message.type in USER_MESSAGE_TYPES and not (
            message.forward or message.flags & MessageFlag.IS_COMPONENTS_V2
        )
        if has_own_text and message.sent_at_ms - written_ms > DATED_DELAY_MS:
            lines.append(f"-# Sent <t:{written_ms // 1000}:f>")
        message = replace(message, content="\n".join(filter(None, lines)), bridge=INBOUND)
        return Converted(await self._ping_replied(message), version, losses)

    async def _localize(
        self, stream: BridgeStream, foreign: ForeignMessage, id: int
    ) -> ForeignMessage:
        """Give a message its local IDs. It may ping people, but no groups."""
        link = self._link
        threads = await link.map_thread_mentions(foreign.content, remote=True)
        return replace(
            foreign,
            id=id,
            content=replace_mentions(foreign.content, threads),
            permalinks=await self._find_permalinks(foreign.content),
            flags=foreign.flags & ~MessageFlag.CROSSPOSTED,
            message_reference=await self._localize_reference(stream, foreign.message_reference),
            mention_everyone=False,
            mention_roles=(),
            mentions=[user for user in foreign.mentions if user.id != link.row.webhook_id],
            reactions=(),
            pinned=False,
            tts=False,
        )

    async def _find_permalinks(self, text: str) -> list[tuple[str, int, int]]:
        """Return the links to messages whose copies have other IDs, with those IDs."""
        pattern = rf"https?://[^\s/]+/channels/{self._link.guild_id}/(\d{{1,19}})/(\d{{1,19}})"
        copies = {
            link[0]: await self._locate(int(link[1]), int(link[2]))
            for link in islice(re.finditer(pattern, text, re.ASCII), MAX_THREAD_LOOKUPS)
        }
        return [(url, *copy) for url, copy in copies.items() if copy]

    async def _localize_reference(
        self, stream: BridgeStream, reference: ForeignReference | None
    ) -> ForeignReference | None:
        if reference is None or not reference.message_id:
            return reference
        if reference.channel_id in (None, stream.remote_id):
            id = await self._link.find_counterpart(stream.id, reference.message_id, remote=True)
            return replace(reference, channel_id=stream.id, message_id=id or reference.message_id)
        if copy := await self._locate(reference.channel_id or 0, reference.message_id):
            return replace(reference, channel_id=copy[0], message_id=copy[1])
        return reference

    async def _locate(self, stream_id: int, message_id: int) -> tuple[int, int] | None:
        is_valid = valid_id(stream_id) and valid_id(message_id)
        return await self._link.locate_copy(stream_id, message_id) if is_valid else None

    async def _ping_replied(self, message: Message) -> Message:
        """Mention the author of an outbound message. On Discord, its reply went to a webhook."""
        if message.type != MessageType.REPLY:
            return message
        (replied,) = await fetch_referenced(self._runtime, [message])
        if replied is None or replied.bridge != OUTBOUND or replied.by_webhook:
            return message
        return replace(
            message, mentions=tuple(dict.fromkeys((*message.mentions, replied.author_id)))
        )


def _keep_files(before: Message, after: Message, foreign: ForeignMessage) -> Message:
    """Keep the files that an earlier version has, because a second download can fail."""
    if len(uploaded_files(after)) >= len(foreign.attachments):
        return after
    listed = {key for file in foreign.attachments for key in (file.id, (file.filename, file.size))}
    kept = [
        file
        for file in before.attachments
        if listed & {file.id, (file.filename, file.size)}
        and all(file.blob != other.blob for other in after.attachments)
    ]
    kept_keys = {key for file in kept for key in (file.id, (file.filename, file.size))}
    not_missing = {
        missing_file_line(file)
        for file in foreign.attachments
        if kept_keys & {file.id, (file.filename, file.size)}
    }
    content = "\n".join(line for line in after.content.split("\n") if line not in not_missing)
    return replace(after, content=content, attachments=(*after.attachments, *kept))
