"""Converts Slack messages to the import model."""

import re
from collections.abc import Callable
from typing import cast

import msgspec
from msgspec import Raw

from hearth.core.imports.foreign import (
    ForeignAttachment,
    ForeignEmoji,
    ForeignMessage,
    ForeignReaction,
)
from hearth.core.imports.giphy import is_giphy
from hearth.core.imports.messages import missing_file_line
from hearth.core.imports.slack_ids import parse_slack_ts
from hearth.core.serialization import timestamp
from hearth.core.text.shortcodes import emoji_for_shortcode
from hearth.core.webhooks.slack import SlackAttachment, SlackBlock, attachment_to_embed
from hearth.core.webhooks.truncation import truncate_embeds, valid_url
from hearth.store.imports.archive import ImportArchive
from hearth.store.imports.entries import ArchiveEntry
from hearth.store.imports.file_source import FileLossTracker
from hearth.store.imports.slack.markup import SlackExportMarkup
from hearth.store.imports.slack.schema import (
    EXPORT_TOKEN,
    SlackExportMessage,
    SlackFile,
    SlackMessageBlocks,
    SlackShare,
    decode_items,
)
from hearth.store.imports.slack.workspace import SlackConversation, SlackWorkspace

_SAVED = re.compile(r"(?:^|/)(?:__uploads/(F[A-Z0-9]+)/|attachments/(F[A-Z0-9]+)-)[^/]*$")
"""The two places where other programs add the files to an export."""


class SlackMessageConverter:
    """Converts the messages of one workspace."""

    def __init__(
        self, archive: ImportArchive, workspace: SlackWorkspace, can_fetch: Callable[[str], bool]
    ) -> None:
        self._workspace, self._can_fetch = workspace, can_fetch
        self._saved: dict[str, ArchiveEntry] = {
            match[1] or match[2]: entry
            for entry in archive.entries
            if (match := _SAVED.search(entry.name))
        }
        self._pins = {
            (conversation.id, pin.id): parse_slack_ts(pin.created)
            for conversation in workspace.conversations
            for pin in conversation.raw.pins or ()
        }

    def convert(
        self,
        id: int,
        raw: SlackExportMessage,
        conversation: SlackConversation,
        losses: FileLossTracker,
    ) -> ForeignMessage | None:
        """Convert a message, or return None if it has nothing to import."""
        markup = self._workspace.create_markup()
        message = ForeignMessage(
            id=id,
            author=self._workspace.get_author(raw),
            content=self._convert_text(raw, markup),
            pinned=conversation.raw.id in (raw.pinned_to or ())
            or (conversation.id, raw.ts) in self._pins,
        )
        if micros := self._pins.get((conversation.id, str(raw.ts))):
            message.pinned_at = timestamp(micros // 1000)
        if not (raw.user or raw.comment):
            message.webhook_id = message.author.id
        if raw.edited and (micros := parse_slack_ts(raw.edited.ts)):
            message.edited_timestamp = timestamp(micros // 1000)
        for file in raw.files or ((raw.file,) if raw.file and not raw.comment else ()):
            self._add_file(message, file, conversation, losses)
        items = decode_items(raw.attachments, SlackAttachment)
        shares = decode_items(raw.attachments, SlackShare, keep_token=True)
        for attachment, share in zip(items, shares, strict=True):
            if share:
                self._add_share(message, attachment, share, conversation, losses)
        if attachments := [item for item in items if item]:
            pretexts = (markup.convert_mrkdwn(attachment.pretext) for attachment in attachments)
            message.content = _join_lines(message.content, *pretexts)
            # The importer truncates embeds later, and records the losses.
            embeds = (attachment_to_embed(markup, attachment) for attachment in attachments)
            message.embeds = msgspec.to_builtins(
                [embed for embed in embeds if truncate_embeds([embed])]
            )
        self._add_gifs(message, markup.gifs)
        message.parts_left_out += markup.count_losses(attachments) + items.count(None)
        if not (message.content or message.attachments or message.embeds):
            losses.add("slack_messages_empty", conversation.name)
            if raw.thread_ts != raw.ts:  # Keep thread starters.
                return None
        message.mentions = [*markup.mentions.values()]
        if raw.reactions:
            message.reactions = self._convert_reactions(raw, losses)
        return message

    def _convert_text(self, raw: SlackExportMessage, markup: SlackExportMarkup) -> str:
        text = (raw.comment and raw.comment.comment) or raw.text or ""
        if raw.subtype == "me_message":
            return markup.convert_mrkdwn(
                "\n".join(f"_{line}_" for line in text.splitlines() if line)
            )
        # Slack displays the blocks. The text is only a fallback, with ambiguous markup.
        markup.collect_labels(text)
        blocks = decode_items(raw.blocks, SlackBlock)
        rendered = markup.convert_blocks([block for block in blocks if block])
        markup.skipped += blocks.count(None)
        if rendered and not markup.skipped:
            return rendered
        return max(rendered, markup.convert_mrkdwn(text), key=len)

    def _add_share(
        self,
        message: ForeignMessage,
        attachment: SlackAttachment | None,
        share: SlackShare,
        conversation: SlackConversation,
        losses: FileLossTracker,
    ) -> None:
        """Add the files of a forwarded message, and its rich text if it has no other."""
        files = decode_items(share.files, SlackFile, keep_token=True)
        for file in filter(None, files):
            self._add_file(message, file, conversation, losses)
        message.parts_left_out += files.count(None) + len(decode_items(share.attachments, Raw))
        if attachment and not (attachment.text or attachment.blocks):
            parts = decode_items(share.message_blocks, SlackMessageBlocks)
            blocks = [
                block
                for part in filter(None, parts)
                for block in decode_items(part.message.blocks, SlackBlock)
            ]
            attachment.blocks = [block for block in blocks if block]
            message.parts_left_out += parts.count(None) + blocks.count(None)

    def _add_gifs(self, message: ForeignMessage, urls: list[str]) -> None:
        """Show the GIFs of blocks as embeds, and offer all GIFs in embeds for download."""
        if gifs := [{"image": {"url": url}} for url in urls if self._can_fetch(url)]:
            message.embeds = [*message.embeds, *gifs]
        for embed in message.embeds:
            image = cast("dict[str, str]", embed.get("image") or {})
            if is_giphy(url := image.get("url") or "") and self._can_fetch(url):
                image["file_url"] = url

    def _add_file(
        self,
        message: ForeignMessage,
        file: SlackFile,
        conversation: SlackConversation,
        losses: FileLossTracker,
    ) -> None:
        url, saved = file.url_private_download or file.url_private, self._saved.get(file.id or "")
        if file.mode == "tombstone":
            losses.add("download_gone", conversation.name)
            _add_name(message, file)
            return
        if file.is_external and not saved:
            link = valid_url(EXPORT_TOKEN.sub(b"", (file.url_private or "").encode()).decode())
            if not link or (self._can_fetch(link) and not is_giphy(link)):
                losses.add("file_not_in_export", conversation.name)
                _add_name(message, file)
            elif link not in message.content:
                message.content = _join_lines(message.content, link)
            return
        message.parts_left_out += len(decode_items(file.attachments, Raw))
        if not (saved or (url and self._can_fetch(url))):
            hidden = file.mode == "hidden_by_limit"
            losses.add("slack_files_hidden" if hidden else "file_not_in_export", conversation.name)
            url = None
        attachment = ForeignAttachment(
            id=0,
            filename=file.name or file.title or "file",
            size=saved.size if saved else max(file.size or 0, 0),
            url=saved.name if saved else url,
            description=file.alt_txt,
            content_type=file.mimetype,
        )
        message.attachments = [*message.attachments, attachment]

    def _convert_reactions(
        self, raw: SlackExportMessage, losses: FileLossTracker
    ) -> list[ForeignReaction]:
        """Return the reactions. Two of Slack's names can mean one emoji."""
        result: dict[str, ForeignReaction] = {}
        for item in raw.reactions or ():
            users = [self._workspace.get_user(name) for name in item.users or ()]
            count = max(item.count or 0, len(users))
            if emoji := emoji_for_shortcode(item.name):
                reaction = result.setdefault(emoji, ForeignReaction(emoji=ForeignEmoji(name=emoji)))
                reaction.count += count
                reaction.users += users
            else:
                losses.add("slack_custom_emojis", count=count)
        return [*result.values()]


def _add_name(message: ForeignMessage, file: SlackFile) -> None:
    """Name a file that no run can fetch. Slack often removes the name of a deleted file."""
    if name := file.name or file.title:
        line = missing_file_line(ForeignAttachment(id=0, filename=name))
        message.content = _join_lines(message.content, line)


def _join_lines(*texts: str) -> str:
    return "\n".join(filter(None, texts))
