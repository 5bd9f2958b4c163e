"""Posts through a webhook exactly once.

Webhooks have no nonce. So a pair is stored before each post, and a channel has one post in flight.
If the response is lost, the webhook's only message without a pair must be that post.
"""

import asyncio
from contextlib import suppress
from typing import Any

from msgspec.structs import replace

from hearth.actions.imports import ledger
from hearth.actions.imports.bridge.link import BlockedError, ChannelLink
from hearth.core.commits import Entity
from hearth.core.guilds.channels import FORUM_TYPES
from hearth.core.imports.bridge.models import BridgePair, BridgeStream
from hearth.core.imports.bridge.payloads import BRIDGE_NAME
from hearth.core.imports.bridge.ports import UNKNOWN_CHANNEL, Files
from hearth.core.imports.foreign import ForeignChannel
from hearth.core.imports.ports import DiscordRejectedError
from hearth.core.permissions import P

SETTLE_S = 1.0
"""Time for an interrupted request to take effect. `inbound.py` deletes an even later duplicate."""

CLOCK_MARGIN_MS = 10_000

_REQUIRE_TAG = 1 << 4


async def post_once(
    link: ChannelLink,
    pair: BridgePair,
    stream: BridgeStream | None,
    body: dict[str, Any],
    files: Files = (),
) -> None:
    """Post into a stream, or start a forum post. Call `recover_post` before the next attempt."""
    target = link.webhook(stream.remote_id if stream else 0)
    pair = replace(pair, outbound=True, after_id=link.client.current_id(-CLOCK_MARGIN_MS))
    await link.runtime.write([pair, stream] if stream else [pair])
    try:
        remote_id = await link.client.post(target, body, files)
    except DiscordRejectedError:
        await link.runtime.write([], [pair])
        raise
    await _confirm(link, pair, remote_id, is_post=stream is None)


async def post_notice(link: ChannelLink, channel: ForeignChannel, id: int, text: str) -> None:
    """Post one of the bridge's own messages, unless it was posted before."""
    if await link.find_pair(id) is None:
        body: dict[str, Any] = {"content": text, "allowed_mentions": {"parse": []}}
        pair, stream = BridgePair(channel_id=link.id, id=id, stream_id=link.id), None
        if channel.type in FORUM_TYPES:
            body |= forum_fields(channel, BRIDGE_NAME, ())
        else:
            stream = await link.find_stream(link.id)
        await post_once(link, pair, stream, body)


def forum_fields(forum: ForeignChannel, title: str, tag_ids: tuple[int, ...]) -> dict[str, Any]:
    """Return the fields that start a post, with any tag if the forum requires one."""
    tags = [tag for tag in forum.available_tags if tag.id in tag_ids]
    if not tags and forum.flags & _REQUIRE_TAG:
        tags = sorted(forum.available_tags, key=lambda tag: tag.moderated)[:1]
    return {"thread_name": title, "applied_tags": [str(tag.id) for tag in tags]}


async def recover_post(link: ChannelLink) -> None:
    """Find out whether a post without a response has arrived."""
    if (pair := await link.find_pair(0, remote=True)) is None:
        return
    await asyncio.sleep(SETTLE_S)
    try:
        access = await link.fetch_access()
        if not access.permissions & P.READ_MESSAGE_HISTORY:
            raise BlockedError("missing_permissions")
        is_post = access.channel.type in FORUM_TYPES and pair.stream_id in (pair.id, link.id)
        if remote_id := await (_find_post if is_post else _find_message)(link, pair):
            await _confirm(link, pair, remote_id, is_post=is_post)
            return
    except DiscordRejectedError as denied:
        if denied.code != UNKNOWN_CHANNEL:
            raise
    await link.runtime.write([], [pair])


async def _find_message(link: ChannelLink, pair: BridgePair) -> int | None:
    stream, after = await link.find_stream(pair.stream_id), pair.after_id
    while stream and (page := await link.client.read_page(stream.remote_id, after=after)):
        for message in page:
            is_ours = message.webhook_id == link.row.webhook_id
            if is_ours and not await link.find_pair(message.id, remote=True):
                return message.id
        after = page[-1].id
    return None


async def _find_post(link: ChannelLink, pair: BridgePair) -> int | None:
    for id in await link.client.list_threads(link.id, pair.after_id):
        if id > pair.after_id and not await link.find_pair(id, remote=True):
            with suppress(DiscordRejectedError):
                first = await link.client.read_message(id, id)
                if first and first.webhook_id == link.row.webhook_id:
                    return id
    return None


async def _confirm(link: ChannelLink, pair: BridgePair, remote_id: int, *, is_post: bool) -> None:
    rows: list[Entity] = [
        replace(pair, remote_id=remote_id),
        ledger.build_page(pair.stream_id, [remote_id]),
    ]
    if is_post:  # A notice has no local thread.
        rows += link.thread_rows(pair.id if pair.stream_id == pair.id else remote_id, remote_id)
    await link.runtime.write(rows)
