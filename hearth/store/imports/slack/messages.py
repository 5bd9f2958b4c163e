"""Turns Slack's messages into Discord's forms."""

import re
from collections.abc import Callable
from typing import cast

import msgspec

from hearth.core.imports.foreign import (
    ForeignAttachment,
    ForeignEmoji,
    ForeignMessage,
    ForeignReaction,
)
from hearth.core.imports.giphy import is_giphy
from hearth.core.imports.slack_ids import micros_of
from hearth.core.text.shortcodes import emoji_named
from hearth.core.webhooks.fitting import address, fitted
from hearth.core.webhooks.slack import SlackAttachment, SlackBlock, embed_of
from hearth.core.wire import timestamp
from hearth.store.imports.archive import Archive
from hearth.store.imports.entries import Entry
from hearth.store.imports.file_source import Tally
from hearth.store.imports.slack.forms import TOKEN, File, Message, listed
from hearth.store.imports.slack.markup import Markup
from hearth.store.imports.slack.workspace import Conversation, Workspace

_SAVED = re.compile(r"(?:^|/)(?:__uploads/(F[A-Z0-9]+)/|attachments/(F[A-Z0-9]+)-)[^/]*$")
"""The two places where other programs add the files to an export."""


class Messages:
    """Converts the messages of one workspace."""

    def __init__(
        self, archive: Archive, workspace: Workspace, can_fetch: Callable[[str], bool]
    ) -> None:
        self._workspace, self._can_fetch = workspace, can_fetch
        self._saved: dict[str, Entry] = {
            found[1] or found[2]: entry
            for entry in archive.entries
            if (found := _SAVED.search(entry.name))
        }
        self._pins = {
            (each.id, pin.id): micros_of(pin.created)
            for each in workspace.conversations
            for pin in each.told.pins or ()
        }

    def convert(
        self, id: int, said: Message, conversation: Conversation, tally: Tally
    ) -> ForeignMessage | None:
        """Return a message, or None if nothing of it can come over."""
        markup = self._workspace.markup()
        message = ForeignMessage(
            id=id,
            author=self._workspace.author(said),
            content=self._text(said, markup),
            pinned=conversation.told.id in (said.pinned_to or ())
            or (conversation.id, said.ts) in self._pins,
        )
        if micros := self._pins.get((conversation.id, str(said.ts))):
            message.pinned_at = timestamp(micros // 1000)
        if not (said.user or said.comment):
            message.webhook_id = message.author.id
        if said.edited and (micros := micros_of(said.edited.ts)):
            message.edited_timestamp = timestamp(micros // 1000)
        for file in said.files or ((said.file,) if said.file and not said.comment else ()):
            self._add_file(message, file, conversation, tally)
        items = listed(said.attachments, SlackAttachment)
        if attachments := [each for each in items if each]:
            pretexts = (markup.markdown(each.pretext) for each in attachments)
            message.content = _lines(message.content, *pretexts)
            # The import cuts embeds to size, and counts what it cuts.
            embeds = (embed_of(markup, each) for each in attachments)
            message.embeds = msgspec.to_builtins([each for each in embeds if fitted([each])])
        self._add_gifs(message, markup.gifs)
        message.parts_left_out = markup.skipped + items.count(None)
        if not (message.content or message.attachments or message.embeds):
            tally.add("slack_messages_empty", conversation.name)
            if said.thread_ts != said.ts:  # A thread keeps its start.
                return None
        message.mentions = [*markup.mentions.values()]
        if said.reactions:
            message.reactions = self._reactions(said, tally)
        return message

    def _text(self, said: Message, markup: Markup) -> str:
        text = (said.comment and said.comment.comment) or said.text or ""
        if said.subtype == "me_message":
            return markup.markdown("\n".join(f"_{line}_" for line in text.splitlines() if line))
        # Slack shows the blocks. The text only stands in for them, with ambiguous marks.
        markup.learn_labels(text)
        blocks = listed(said.blocks, SlackBlock)
        shown = markup.blocks([each for each in blocks if each])
        markup.skipped += blocks.count(None)
        if shown and not markup.skipped:
            return shown
        return max(shown, markup.markdown(text), key=len)

    def _add_gifs(self, message: ForeignMessage, urls: list[str]) -> None:
        """Show the GIFs of blocks as embeds, and offer all GIFs in embeds for download."""
        if gifs := [{"image": {"url": url}} for url in urls if self._can_fetch(url)]:
            message.embeds = [*message.embeds, *gifs]
        for embed in message.embeds:
            image = cast("dict[str, str]", embed.get("image") or {})
            if is_giphy(url := image.get("url") or "") and self._can_fetch(url):
                image["file_url"] = url

    def _add_file(
        self, message: ForeignMessage, file: File, conversation: Conversation, tally: Tally
    ) -> None:
        url, saved = file.url_private_download or file.url_private, self._saved.get(file.id or "")
        if file.mode == "tombstone":
            tally.add("download_gone", conversation.name)
            return
        if file.is_external and not saved:
            link = address(TOKEN.sub(b"", (file.url_private or "").encode()).decode())
            if (
                link
                and link not in message.content
                and (is_giphy(link) or not self._can_fetch(link))
            ):
                message.content = _lines(message.content, link)
            return
        if not (saved or (url and self._can_fetch(url))):
            hidden = file.mode == "hidden_by_limit"
            tally.add("slack_files_hidden" if hidden else "file_not_in_export", conversation.name)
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

    def _reactions(self, said: Message, tally: Tally) -> list[ForeignReaction]:
        """Return the reactions. Two of Slack's names can mean one emoji."""
        made: dict[str, ForeignReaction] = {}
        for each in said.reactions or ():
            users = [self._workspace.person(name) for name in each.users or ()]
            count = max(each.count or 0, len(users))
            if emoji := emoji_named(each.name):
                reaction = made.setdefault(emoji, ForeignReaction(emoji=ForeignEmoji(name=emoji)))
                reaction.count += count
                reaction.users += users
            else:
                tally.add("slack_custom_emojis", count=count)
        return [*made.values()]


def _lines(*texts: str) -> str:
    return "\n".join(filter(None, texts))
