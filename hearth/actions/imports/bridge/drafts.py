"""Decides whether a local message may go to Discord, and turns it into a webhook's request."""

from collections.abc import Awaitable, Callable, Sequence
from typing import Any, NamedTuple

from hearth.actions.imports.bridge.link import ChannelLink
from hearth.actions.imports.bridge.rules import remote_permissions
from hearth.actions.messages.bridge import has_consent
from hearth.core.community.archive.rules import contributor_ids
from hearth.core.guilds.channels import Channel
from hearth.core.ids import created_ms
from hearth.core.imports.bridge import payloads
from hearth.core.imports.bridge.models import BridgeStream
from hearth.core.imports.bridge.ports import Files, RemoteAccess
from hearth.core.imports.foreign import ForeignGuild
from hearth.core.imports.ports import DiscordRejectedError
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.files.blobs import BlobNotFoundError
from hearth.core.messages.models import (
    Message,
    MessageFlag,
    MessageType,
    display_author,
    shown_character,
)
from hearth.core.permissions import P
from hearth.core.text.markdown_writer import escape

MAX_PINGS = 100

_INVALID_FORM = 50035
_KEPT_FLAGS = MessageFlag.SUPPRESS_EMBEDS | MessageFlag.SUPPRESS_NOTIFICATIONS

Request = Callable[[dict[str, Any], Files], Awaitable[None]]


class WithheldError(Exception):
    """A message or edit doesn't cross. `reason` is for its author, who may need none."""

    def __init__(self, reason: str | None = None) -> None:
        super().__init__(reason)
        self.reason = reason


class Draft(NamedTuple):
    """A message as Discord is to show it."""

    message: Message
    name: str
    avatar_url: str | None
    text: str
    url: str
    pinged: list[int]
    flags: int
    files: list[Attachment]
    embeds: list[dict[str, Any]]

    @property
    def part(self) -> payloads.CombinedPart:
        """Its form in a combined post, which has only text."""
        content = payloads.format_content(self.message, self.text, (), (), self.url)
        return payloads.CombinedPart(self.name, content, self.url)

    @property
    def is_plain(self) -> bool:
        """Whether a combined post would lose nothing of it."""
        return not (self.files or self.embeds)


def local_version(message: Message) -> str:
    """Identify an edit. Removing a file or hiding the embeds sets no timestamp."""
    file_ids = ",".join(str(file.id) for file in payloads.select_files(message))
    hidden = "/hidden" if message.flags & MessageFlag.SUPPRESS_EMBEDS else ""
    return f"{message.edited_at_ms or 0}/{file_ids}{hidden}"


async def admit(
    link: ChannelLink, access: RemoteAccess, channel: Channel, message: Message, *, is_edit: bool
) -> int:
    """Return the permissions with which a message crosses, or raise `WithheldError`."""
    written_ms = (is_edit and message.edited_at_ms) or message.sent_at_ms
    if written_ms < created_ms(link.row.withheld_id):
        raise WithheldError("paused")
    if not await has_consent(link.runtime, link.guild_id, contributor_ids(message), written_ms):
        raise WithheldError
    bits = await remote_permissions(link, access, message.author_id, is_webhook=message.by_webhook)
    if message.interaction:  # A command can repeat its user's words.
        bits &= await remote_permissions(link, access, message.interaction.user_id)
    for editor_id in message.editor_ids:
        bits &= await remote_permissions(link, access, editor_id)
    is_reply = channel.is_thread and message.id != channel.id
    if not bits & (P.SEND_MESSAGES_IN_THREADS if is_reply else P.SEND_MESSAGES):
        # Any reader can fetch the reason, so it names no sanction.
        raise WithheldError("rejected")
    return bits


async def build_draft(
    link: ChannelLink, stream: BridgeStream | None, message: Message, bits: int
) -> Draft:
    """Translate a message for an author with these permissions."""
    runtime, member = link.runtime, (await link.load_snapshot()).members.get(message.author_id)
    await runtime.load_users([message.author_id])
    user, origin = display_author(message, runtime.user(message.author_id)), runtime.settings.origin
    name = (member and member.nick) or user.global_name or user.username
    avatar = user.avatar and f"avatars/{user.id}/{user.avatar}"
    if character := shown_character(message, user):  # `format_name` adds the real username.
        name, avatar = character.name, character.avatar and character.avatar_path
    has_avatar = avatar and origin.startswith("https://")
    text, pinged = await _translate(link, stream, message)
    flags = message.flags & _KEPT_FLAGS
    if not bits & P.EMBED_LINKS:
        flags |= MessageFlag.SUPPRESS_EMBEDS
    return Draft(
        message=message,
        name=payloads.format_name(name, None if message.by_webhook else user.username),
        avatar_url=f"{origin}/cdn/{avatar}.png" if has_avatar else None,
        text=text,
        url=f"{origin}/channels/{link.guild_id}/{message.channel_id}/{message.id}",
        pinged=pinged,
        flags=flags,
        files=payloads.select_files(message) if bits & P.ATTACH_FILES else [],
        embeds=payloads.select_embeds(message) if bits & P.EMBED_LINKS else [],
    )


async def _translate(
    link: ChannelLink, stream: BridgeStream | None, message: Message
) -> tuple[str, list[int]]:
    """Return the text, and the unclaimed authors to ping. Hearth has notified everybody else."""
    runtime, guild = link.runtime, await link.client.get_cached_guild()
    named = set(payloads.mentioned_ids(message.text, "@"))
    user_ids = {*named, *message.mentions}
    await runtime.load_users(user_ids)
    authors = await runtime.metadata.get_authors(link.guild_id, user_ids) if user_ids else []
    remote_ids = {author.id: author.foreign_id for author in authors if author.foreign_id}
    mentions = {
        f"<@{user.id}>": "@" + escape(user.global_name or user.imported_name or user.username)
        for user in map(runtime.user, user_ids)
    } | {f"<@{id}>": f"<@{remote_id}>" for id, remote_id in remote_ids.items()}
    mentions |= await _map_roles_and_channels(link, guild, message.text)
    text = payloads.translate_text(message, mentions, {each.id for each in guild.emojis})
    if stream and message.reference and message.type == MessageType.REPLY:
        # A quote would reveal text that didn't cross, and keep text that is deleted later.
        target = "a message on Hearth"
        if id := await link.find_counterpart(stream.id, message.reference.message_id):
            target = f"{link.client.url}/channels/{link.guild_id}/{stream.remote_id}/{id}"
        pings = "".join(f"<@{remote_ids[id]}> " for id in remote_ids.keys() - named)
        text = f"-# Reply to {pings}{target}\n{text}"
    return text, [remote_ids[id] for id in message.mentions if id in remote_ids]


async def _map_roles_and_channels(
    link: ChannelLink, guild: ForeignGuild, text: str
) -> dict[str, str]:
    """Replace those that Discord lacks. A channel becomes a link, as its name may be private."""
    snapshot, mentions = await link.load_snapshot(), dict[str, str]()
    for id in payloads.mentioned_ids(text, "@&"):
        if id in snapshot.roles and all(role.id != id for role in guild.roles):
            mentions[f"<@&{id}>"] = "@" + escape(snapshot.roles[id].name)
    for id in payloads.mentioned_ids(text, "#"):
        if id in snapshot.channels and id not in link.imported_parts:
            mentions[f"<#{id}>"] = f"<{link.runtime.settings.origin}/channels/{link.guild_id}/{id}>"
    return mentions | await link.map_thread_mentions(text)


def post_fields(drafts: Sequence[Draft]) -> dict[str, Any]:
    """Return the fields that only a new post has."""
    first, pinged = drafts[0], dict.fromkeys(str(id) for draft in drafts for id in draft.pinged)
    fields: dict[str, Any] = {
        "username": first.name if len(drafts) == 1 else payloads.COMBINED_NAME,
        "flags": first.flags,
        "allowed_mentions": {"parse": [], "users": [*pinged][:MAX_PINGS]},
    }
    if len(drafts) == 1 and first.avatar_url:
        fields["avatar_url"] = first.avatar_url
    return fields


def edit_fields(drafts: Sequence[Draft]) -> dict[str, Any]:
    """Return the fields that only an edit has. Embeds that were hidden stay hidden."""
    fields: dict[str, Any] = {"allowed_mentions": {"parse": []}}
    if any(draft.flags & MessageFlag.SUPPRESS_EMBEDS for draft in drafts):
        fields["flags"] = int(MessageFlag.SUPPRESS_EMBEDS)
    return fields


async def send_alone(
    link: ChannelLink, draft: Draft, fields: dict[str, Any], request: Request
) -> None:
    """Send a message with its files. If Discord rejects those, embeds or the name, do without."""
    blobs, files, body = link.runtime.blobs, draft.files, fields | {"embeds": draft.embeds}
    plain: dict[str, Any] = {"embeds": []}
    if "username" in body:  # Discord doesn't publish its list of forbidden names.
        plain["username"] = payloads.format_name("Member", f"ID {draft.message.author_id}")
    while True:
        content = payloads.format_content(
            draft.message, draft.text, files, body["embeds"], draft.url
        )
        attachments = [
            {
                "id": str(index),
                "filename": file.filename,
                "title": file.title,
                "description": file.description,
            }
            for index, file in enumerate(files)
        ]
        try:
            uploads = [
                (file.filename, b"".join([chunk async for chunk in blobs.read(file.blob)]))
                for file in files
            ]
            return await request(body | {"content": content, "attachments": attachments}, uploads)
        except BlobNotFoundError:
            files = []
        except DiscordRejectedError as denied:
            is_invalid = denied.status == 400 and denied.code in (0, _INVALID_FORM)
            if is_invalid and body | plain != body:
                body = body | plain
            elif files and (denied.status == 413 or is_invalid):
                files = []
            else:
                raise
