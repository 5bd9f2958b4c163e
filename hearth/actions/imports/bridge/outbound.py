"""Makes Discord's copies match the local messages in a channel's queue."""

import logging
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial
from typing import Any

from msgspec.structs import replace

from hearth.actions.imports.bridge.link import CONTENT_ERRORS, ChannelLink
from hearth.actions.imports.bridge.poster import forum_fields, post_once, recover_post
from hearth.actions.imports.bridge.rules import remote_permissions
from hearth.actions.messages.bridge import has_consent
from hearth.actions.messages.render import try_fetch_message
from hearth.core.community.archive.rules import contributor_ids
from hearth.core.guilds.channels import FORUM_TYPES, Channel
from hearth.core.ids import created_ms
from hearth.core.imports.bridge import payloads
from hearth.core.imports.bridge.models import (
    OUTBOUND,
    UNDELETED,
    BridgeChange,
    BridgePair,
    BridgeStream,
)
from hearth.core.imports.bridge.ports import (
    UNKNOWN_CHANNEL,
    UNKNOWN_MESSAGE,
    WEBHOOK_GONE,
    Files,
    RemoteAccess,
)
from hearth.core.imports.ports import DiscordRejectedError, ImportSourceError
from hearth.core.messages.files.blobs import BlobNotFoundError
from hearth.core.messages.models import Message, MessageFlag, MessageType, display_author
from hearth.core.permissions import P
from hearth.core.text.markdown_writer import escape

logger = logging.getLogger(__name__)

UPLOAD_RETRY_S, MESSAGE_RETRY_S = 120.0, 300.0
"""How long one message may block its channel while Discord responds: with files, and at all."""

_INVALID_FORM = 50035
_KEPT_FLAGS = MessageFlag.SUPPRESS_EMBEDS | MessageFlag.SUPPRESS_NOTIFICATIONS


class _WithheldError(Exception):
    """A message or edit doesn't cross. The argument, if any, is the reason for its author."""


async def send_queued(link: ChannelLink) -> bool:
    """Work through the changes that are queued now. Return whether more have arrived."""
    runtime, end_id = link.runtime, link.runtime.make_id()

    async def send(change: BridgeChange) -> None:
        await runtime.load.yield_if_due()
        await sync_message(link, change.stream_id, change.message_id)
        await runtime.write([], [change])
        link.failing_since.pop(change.message_id, None)

    while oldest := await runtime.metadata.next_bridge_change(link.id):
        await send(oldest)
        if oldest.message_id > end_id:
            return True
        if post := await runtime.metadata.next_bridge_post(link.id):  # A purge mustn't starve it.
            await send(post)
    return False


async def queue_orphans(link: ChannelLink) -> bool:
    """Queue the copies that should be gone, and return whether there are any."""
    runtime, metadata = link.runtime, link.runtime.metadata
    pairs = await metadata.list_orphaned_pairs(link.id)
    pairs += await metadata.list_undeleted_pairs(link.id)
    changes = [
        BridgeChange(
            id=runtime.make_id(), channel_id=link.id, stream_id=pair.stream_id, message_id=pair.id
        )
        for pair in set(pairs)
    ]
    if changes:
        await runtime.write(changes)
    return bool(changes)


async def sync_message(link: ChannelLink, stream_id: int, message_id: int) -> None:
    """Post, edit or delete a message's copy. Safe to repeat."""
    pair = await link.find_pair(message_id)
    if pair and not pair.outbound:
        return
    channel = await link.load_channel(stream_id)
    message = channel and await try_fetch_message(link.runtime, stream_id, message_id)
    reason = "removed" if pair and message and message.bridge in (OUTBOUND, None) else None
    if channel and message and message.bridge == OUTBOUND and not (pair and pair.removed):
        try:
            await _deliver(link, channel, message, pair)
            return
        except _WithheldError as withheld:
            reason = next(iter(withheld.args), reason)
        except DiscordRejectedError as denied:
            reason = "paused" if await _handle_lost_webhook(link, denied) else "rejected"
        except (ImportSourceError, *CONTENT_ERRORS) as error:
            if not isinstance(error, ImportSourceError):
                logger.exception("bridge failed to send a message id=%d", message_id)
            elif await _should_retry(link, message_id, error):
                raise
            await recover_post(link)
            if pair is None and await link.find_pair(message_id):
                return
            reason = "rejected"
    if reason:
        await link.report_failure(stream_id, message_id, reason)
    # An edit may retract something, so a copy that can't follow it is removed.
    if pair and not pair.removed and (stream := await link.find_stream(stream_id)):
        is_gone = await _delete_copy(link, stream, pair)
        version = "" if is_gone else UNDELETED
        await link.runtime.write([replace(pair, removed=is_gone, version=version)])


async def _delete_copy(link: ChannelLink, stream: BridgeStream, pair: BridgePair) -> bool:
    """Return whether a copy is gone now, or forever out of reach."""
    try:
        await link.client.change(link.webhook(stream.remote_id), pair.remote_id, None)
    except DiscordRejectedError as denied:
        is_lost = await _handle_lost_webhook(link, denied)
        return is_lost or denied.code in (UNKNOWN_MESSAGE, UNKNOWN_CHANNEL)
    except ImportSourceError as failure:
        if pair.version != UNDELETED and await _should_retry(link, pair.id, failure):
            raise
        return False
    return True


async def _should_retry(link: ChannelLink, message_id: int, failure: ImportSourceError) -> bool:
    """Return whether to keep a channel waiting for a message. An outage raises, however long."""
    now = link.runtime.clock.now()
    since = link.failing_since.pop(message_id, now)
    if failure.reason == "rate_limited":
        return True
    with suppress(DiscordRejectedError):
        await link.fetch_access()
    link.failing_since[message_id] = since
    return failure.reason != "two_factor_required" and now - since < MESSAGE_RETRY_S


async def _handle_lost_webhook(link: ChannelLink, denied: DiscordRejectedError) -> bool:
    if is_lost := denied.code in WEBHOOK_GONE:
        await link.pause("webhook_deleted")
        await link.update(webhook_token=None)
    return is_lost


async def _deliver(
    link: ChannelLink, channel: Channel, message: Message, pair: BridgePair | None
) -> None:
    file_ids = ",".join(str(file.id) for file in payloads.select_files(message))
    version = f"{message.edited_at_ms or 0}/{file_ids}"
    if message.flags & MessageFlag.LOADING or (pair and pair.version == version):
        return
    written_ms = (pair and message.edited_at_ms) or created_ms(message.id)
    if not await has_consent(link.runtime, link.guild_id, contributor_ids(message), written_ms):
        raise _WithheldError
    access, since_id = await link.verify(), await link.verify_local()
    if not (access and since_id) or (pair is None and message.id < since_id):
        raise _WithheldError("paused")
    bits = await remote_permissions(link, access, message.author_id, is_webhook=message.by_webhook)
    if message.interaction:  # A command can repeat its user's words.
        bits &= await remote_permissions(link, access, message.interaction.user_id)
    now = link.runtime.clock.now()
    if now - link.failing_since.get(message.id, now) > UPLOAD_RETRY_S:
        bits &= ~P.ATTACH_FILES
    is_post = message.id == channel.id
    needs = P.SEND_MESSAGES_IN_THREADS if channel.is_thread and not is_post else P.SEND_MESSAGES
    if not bits & needs:
        # Any reader can fetch the reason, so it names no sanction.
        raise _WithheldError("rejected")
    stream = await link.find_stream(channel.id)
    if stream is None:
        stream = await _open_thread(link, access, channel, since_id, is_post=is_post)
    elif channel.is_thread:
        state = (await link.client.get_thread(stream.remote_id)).thread_metadata
        if state and state.locked:
            raise _WithheldError("rejected")
    body = await _build_body(link, access, stream, message, bits)
    if pair and stream:
        body["allowed_mentions"] = {"parse": []}
        edit = partial(link.client.change, link.webhook(stream.remote_id), pair.remote_id)
        await _send(link, message, body, bits, edit)
        await link.runtime.write([replace(pair, version=version)])
        return
    body |= await _build_author(link, message)
    body["flags"] = message.flags & _KEPT_FLAGS
    if not bits & P.EMBED_LINKS:
        body["flags"] |= MessageFlag.SUPPRESS_EMBEDS
    if stream is None:
        body |= forum_fields(access.channel, channel.name, channel.applied_tags)
    pair = BridgePair(channel_id=link.id, id=message.id, stream_id=channel.id, version=version)
    await _send(link, message, body, bits, partial(post_once, link, pair, stream))
    link.status.lag_ms[link.id] = max(link.runtime.wall_ms() - created_ms(message.id), 0)


async def _open_thread(
    link: ChannelLink, access: RemoteAccess, thread: Channel, since_id: int, *, is_post: bool
) -> BridgeStream | None:
    """Start a remote thread, unless the message does so. Its title is text that needs consent."""
    started_ms, owner_id = thread.created_at_ms or 0, thread.owner_id or 0
    if started_ms < created_ms(since_id) or not await has_consent(
        link.runtime, link.guild_id, (owner_id, thread.renamed_by or owner_id), started_ms
    ):
        raise _WithheldError("no_thread")
    if is_post:
        return None
    bits = await remote_permissions(link, access, owner_id) & access.permissions
    if access.channel.type in FORUM_TYPES or not bits & P.CREATE_PUBLIC_THREADS:
        raise _WithheldError("no_thread")
    source_id = await link.find_counterpart(link.id, thread.id)
    counts = await link.runtime.metadata.thread_counts([thread.id])
    # A title often quotes the message that the thread starts from.
    is_withheld = not source_id and any(count.starter_id for count in counts)
    name = "Thread from Hearth" if is_withheld else thread.name
    remote_id = await link.client.start_thread(access.channel, name, source_id)
    if (taken := await link.find_stream(remote_id, remote=True)) and taken.id != thread.id:
        raise _WithheldError("no_thread")
    await link.runtime.write(link.thread_rows(thread.id, remote_id))
    return await link.find_stream(thread.id)


async def _build_body(
    link: ChannelLink,
    access: RemoteAccess,
    stream: BridgeStream | None,
    message: Message,
    bits: int,
) -> dict[str, Any]:
    """Ping only unclaimed authors. Hearth has already notified everybody else."""
    runtime = link.runtime
    named = set(payloads.mentioned_ids(message.text, "@"))
    user_ids = {*named, *message.mentions}
    await runtime.load_users(user_ids)
    authors = await runtime.metadata.get_authors(link.guild_id, user_ids) if user_ids else []
    remote_ids = {author.id: author.foreign_id for author in authors if author.foreign_id}
    mentions = {
        f"<@{user.id}>": "@" + escape(user.global_name or user.imported_name or user.username)
        for user in map(runtime.user, user_ids)
    } | {f"<@{id}>": f"<@{remote_id}>" for id, remote_id in remote_ids.items()}
    mentions |= await _map_roles_and_channels(link, access, message.text)
    text = payloads.translate_text(message, mentions, {each.id for each in access.guild.emojis})
    if stream and message.reference and message.type == MessageType.REPLY:
        # A quote would reveal text that didn't cross, and keep text that is deleted later.
        target = "a message on Hearth"
        if id := await link.find_counterpart(stream.id, message.reference.message_id):
            target = f"{link.client.url}/channels/{link.guild_id}/{stream.remote_id}/{id}"
        pings = "".join(f"<@{remote_ids[id]}> " for id in remote_ids.keys() - named)
        text = f"-# Reply to {pings}{target}\n{text}"
    pinged = [str(remote_ids[id]) for id in message.mentions if id in remote_ids]
    return {
        "content": text,
        "embeds": payloads.select_embeds(message) if bits & P.EMBED_LINKS else [],
        "allowed_mentions": {"parse": [], "users": pinged[:100]},
    }


async def _map_roles_and_channels(
    link: ChannelLink, access: RemoteAccess, text: str
) -> dict[str, str]:
    """Replace those that Discord lacks. A channel becomes a link, as its name may be private."""
    snapshot, mentions = await link.load_snapshot(), dict[str, str]()
    for id in payloads.mentioned_ids(text, "@&"):
        if id in snapshot.roles and all(role.id != id for role in access.guild.roles):
            mentions[f"<@&{id}>"] = "@" + escape(snapshot.roles[id].name)
    for id in payloads.mentioned_ids(text, "#"):
        if id in snapshot.channels and id not in link.imported_parts:
            mentions[f"<#{id}>"] = f"<{link.runtime.settings.origin}/channels/{link.guild_id}/{id}>"
    return mentions | await link.map_thread_mentions(text)


async def _build_author(link: ChannelLink, message: Message) -> dict[str, Any]:
    runtime, member = link.runtime, (await link.load_snapshot()).members.get(message.author_id)
    await runtime.load_users([message.author_id])
    user, origin = display_author(message, runtime.user(message.author_id)), runtime.settings.origin
    name = (member and member.nick) or user.global_name or user.username
    fields = {"username": payloads.format_name(name, None if message.by_webhook else user.username)}
    if user.avatar and origin.startswith("https://"):
        fields["avatar_url"] = f"{origin}/cdn/avatars/{user.id}/{user.avatar}.png"
    return fields


async def _send(
    link: ChannelLink,
    message: Message,
    body: dict[str, Any],
    bits: int,
    request: Callable[[dict[str, Any], Files], Awaitable[None]],
) -> None:
    """Send a message with its files. If Discord rejects those or the name, do without them."""
    runtime, files = link.runtime, payloads.select_files(message) if bits & P.ATTACH_FILES else []
    url = f"{runtime.settings.origin}/channels/{link.guild_id}/{message.channel_id}/{message.id}"
    plain: dict[str, Any] = {"embeds": []}
    if "username" in body:  # Discord doesn't publish its list of forbidden names.
        plain["username"] = payloads.format_name("Member", f"ID {message.author_id}")
    while True:
        content = payloads.format_content(message, body["content"], files, url)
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
                (file.filename, b"".join([chunk async for chunk in runtime.blobs.read(file.blob)]))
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
