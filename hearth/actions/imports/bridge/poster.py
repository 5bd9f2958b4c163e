"""Posts through a webhook exactly once, and overwrites no edit that this data doesn't know.

Webhooks have no nonce. So pairs are stored before each post, and a channel has one post in flight.
If the response is lost, the webhook's only message without a pair must be that post.
"""

import asyncio
import logging
from collections.abc import AsyncIterator, Sequence
from contextlib import suppress
from functools import partial
from typing import Any

from msgspec.structs import replace

from hearth.actions.imports import ledger
from hearth.actions.imports.bridge.link import CLOCK_MARGIN_MS, BlockedError, ChannelLink
from hearth.core.commits import Entity
from hearth.core.guilds.channels import FORUM_TYPES
from hearth.core.imports.bridge.models import OMITTED, BridgePair, BridgeStream, digest_title
from hearth.core.imports.bridge.payloads import BRIDGE_NAME
from hearth.core.imports.bridge.ports import UNKNOWN_CHANNEL, Files, RemotePost, WebhookTarget
from hearth.core.imports.foreign import ForeignChannel, ForeignMessage
from hearth.core.imports.ports import DiscordRejectedError, ImportSourceError, RateLimitedError
from hearth.core.permissions import P

logger = logging.getLogger(__name__)

SETTLE_S, MAX_LATENESS_MS = 1.0, 300_000
"""How long an interrupted request usually needs to take effect, and how long it may need."""

MAX_NOTICE_WAIT_S = 60.0

_REQUIRE_TAG = 1 << 4


async def post_once(
    link: ChannelLink,
    pairs: Sequence[BridgePair],
    stream: BridgeStream | None,
    body: dict[str, Any],
    files: Files = (),
) -> None:
    """Post into a stream, or start a forum post. Call `recover_post` before the next attempt."""
    target = link.webhook(stream.remote_id if stream else 0)
    await link.require_webhook()
    after_id = link.client.current_id(-CLOCK_MARGIN_MS)
    pairs = [replace(pair, outbound=True, after_id=after_id) for pair in pairs]
    await link.runtime.write([*pairs, stream] if stream else pairs)
    try:
        remote_id, stream_id = await link.client.post(target, body, files)
    except (DiscordRejectedError, RateLimitedError):
        await link.runtime.write([], pairs)
        raise
    link.budget.record(link.runtime.clock.now())
    title = body.get("thread_name")
    if title is None:
        is_misplaced = stream_id != (target.thread_id or link.id)
    else:
        is_misplaced = await _locate_forum(link, stream_id) != link.id
    if is_misplaced:  # Somebody has moved the webhook since the check.
        # After an outage, the stored pairs make `recover_post` look for it.
        await _take_back(link, stream_id, remote_id, has_thread=title is not None)
        await link.runtime.write([], pairs)
        raise DiscordRejectedError(404, 10015)
    await _confirm(link, pairs, remote_id, title)


async def _locate_forum(link: ChannelLink, thread_id: int) -> int | None:
    try:
        return (await link.client.get_thread(thread_id)).parent_id
    except DiscordRejectedError:  # The bot can't see that forum, or the post is gone.
        return await link.client.locate_webhook(link.webhook())


async def _take_back(link: ChannelLink, stream_id: int, id: int, *, has_thread: bool) -> None:
    """Delete a post from the wrong channel. Only an outage may delay the pause."""
    target = link.webhook(stream_id if has_thread else 0)
    requests = [partial(link.client.rename_thread, stream_id, None)] if has_thread else []
    for request in (*requests, partial(link.client.delete_post, target, id)):
        try:
            return await request()
        except (DiscordRejectedError, ImportSourceError):
            await link.require_discord()
            logger.warning("bridge failed to delete a misplaced post id=%d", id)


async def read_own_post(
    link: ChannelLink, target: WebhookTarget, pairs: Sequence[BridgePair]
) -> RemotePost:
    """Fetch a post before an edit. Pause the bridge if other data has edited it."""
    remote_id = pairs[0].remote_id
    post = await link.client.read_post(target, remote_id)
    known_id = max(pair.after_id for pair in pairs)
    if known_id >= remote_id and post.edited_id > max(known_id, link.row.resumed_id):
        await link.pause_as_outdated()
        raise BlockedError("unknown_posts")
    return post


async def edit_post(
    link: ChannelLink,
    target: WebhookTarget,
    before: Sequence[BridgePair],
    after: Sequence[BridgePair],
    body: dict[str, Any],
    files: Files = (),
) -> None:
    """Edit a post, and store its new pairs. Without a response, the edit's time stays unknown."""
    marks = {pair.id: OMITTED for pair in after if pair.removed}
    await link.runtime.write([replace(pair, after_id=marks.get(pair.id, 0)) for pair in before])
    post = await link.client.edit_post(target, before[0].remote_id, body, files)
    await link.runtime.write([replace(pair, after_id=post.edited_id) for pair in after])


async def post_notice(link: ChannelLink, channel: ForeignChannel, id: int, text: str) -> None:
    """Post one of the bridge's own messages, unless it was posted before."""
    if await link.find_pair(id) is None:
        body: dict[str, Any] = {"content": text, "allowed_mentions": {"parse": []}}
        pair, stream = BridgePair(channel_id=link.id, id=id, stream_id=link.id), None
        if channel.type in FORUM_TYPES:
            body |= forum_fields(channel, BRIDGE_NAME, ())
        else:
            stream = await link.find_stream(link.id)
        while True:
            try:
                return await post_once(link, [pair], stream, body)
            except RateLimitedError as limit:
                if limit.wait_s > MAX_NOTICE_WAIT_S:
                    raise
                await asyncio.sleep(limit.wait_s)


def forum_fields(forum: ForeignChannel, title: str, tag_ids: tuple[int, ...]) -> dict[str, Any]:
    """Return the fields that start a post, with any tag if the forum requires one."""
    tags = [tag for tag in forum.available_tags if tag.id in tag_ids]
    if not tags and forum.flags & _REQUIRE_TAG:
        tags = sorted(forum.available_tags, key=lambda tag: tag.moderated)[:1]
    return {"thread_name": title, "applied_tags": [str(tag.id) for tag in tags]}


async def recover_post(link: ChannelLink) -> None:
    """Find out whether a post without a response has arrived."""
    if not (pairs := await link.list_pairs(0)):
        return
    pair = pairs[0]
    await asyncio.sleep(SETTLE_S)
    try:
        access = await link.fetch_access()
        if not access.permissions & P.READ_MESSAGE_HISTORY:
            raise BlockedError("missing_permissions")
        is_post = access.channel.type in FORUM_TYPES and pair.stream_id in (pair.id, link.id)
        stream = await link.find_stream(pair.stream_id)
        place_id = stream.remote_id if stream and not is_post else link.id
        if remote_id := await _find_unpaired(link, place_id, pair.after_id, is_post=is_post):
            title = (await link.client.get_thread(remote_id)).name if is_post else None
            await _confirm(link, pairs, remote_id, title)
            return
        if place_id == link.id:  # A moved webhook can't post in the threads that it has left.
            await _recover_misplaced(link, pair.after_id, is_post=is_post)
    except DiscordRejectedError as denied:
        if denied.code != UNKNOWN_CHANNEL:
            raise
    link.retried = pair.stream_id, pair.after_id, link.client.current_id(MAX_LATENESS_MS)
    await link.runtime.write([], pairs)


async def _recover_misplaced(link: ChannelLink, after_id: int, *, is_post: bool) -> None:
    """Take a post back if its webhook was moved just before it, and the bot can see it there."""
    with suppress(DiscordRejectedError):
        place_id = await link.client.locate_webhook(link.webhook())
        if place_id == link.id:
            return
        if id := await _find_unpaired(link, place_id, after_id, is_post=is_post):
            await _take_back(link, id if is_post else place_id, id, has_thread=is_post)


async def _find_unpaired(
    link: ChannelLink, place_id: int, after_id: int, *, is_post: bool
) -> int | None:
    """Return the webhook's message without a pair in a remote channel, thread or forum."""
    messages = _iter_forum if is_post else ChannelLink.iter_history
    async for message in messages(link, place_id, after_id):
        is_ours = message.webhook_id == link.row.webhook_id
        if is_ours and not await link.find_pair(message.id, remote=True):
            return message.id
    return None


async def _iter_forum(
    link: ChannelLink, forum_id: int, after_id: int
) -> AsyncIterator[ForeignMessage]:
    """Yield the first message of each post above an ID."""
    for id in await link.client.list_threads(forum_id, after_id):
        first = None
        if id > after_id:
            with suppress(DiscordRejectedError):
                first = await link.client.read_message(id, id)
        if first:
            yield first


async def _confirm(
    link: ChannelLink, pairs: Sequence[BridgePair], remote_id: int, title: str | None
) -> None:
    """Store a post's ID. If it has a title, it has started a thread."""
    first = pairs[0]
    rows: list[Entity] = [replace(pair, remote_id=remote_id, after_id=remote_id) for pair in pairs]
    rows.append(ledger.build_page(first.stream_id, [remote_id]))
    if title is not None and first.stream_id == first.id:
        rows += link.thread_rows(first.id, remote_id, digest_title(title), outbound=True)
    elif title is not None:  # A notice gets a local thread only if somebody replies.
        rows += link.thread_rows(link.runtime.make_id(), remote_id)
    await link.runtime.write(rows)
