"""The reads behind the public archive's pages. A cursor of 0 means the first page."""

import time
from collections.abc import Container, Sequence
from itertools import accumulate

from hearth.actions.community.archive.excerpts import add_excerpts
from hearth.actions.community.archive.render import render_channel, render_messages, render_posts
from hearth.actions.community.archive.scope import ArchiveScope
from hearth.actions.messages.consumers.journal import throttle_since
from hearth.actions.messages.render import decode_messages
from hearth.core.community.archive.parts import own_files
from hearth.core.community.archive.rules import public_channel
from hearth.core.community.archive.views import ArchiveChannel, ArchivePostList, ArchivePostPage
from hearth.core.errors import UNKNOWN_CHANNEL, ApiError
from hearth.core.ids import MAX_ID
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.models import USER_MESSAGE_TYPES, Message
from hearth.core.messages.record import encode_record
from hearth.core.operations import operation
from hearth.runtime.scopes import GuildLeaderScope, SystemScope

POSTS_PER_PAGE, REPLIES_PER_PAGE, POSTS_PER_SITEMAP = 25, 50, 500

READ_BUDGET_BYTES = 256 * 1024
"""A read ends once its messages have this size. The page that shows them may end earlier."""

POST_SCAN_SIZE = 100
"""How many posts are examined to fill a page. This bounds the work if most are hidden."""

CURSOR_TTL_S = 86_400
"""How long sitemap cursors are reused. An undo or import can add announcements between them."""


@operation(runs_on="any_leader")
async def list_archive_guilds(scope: SystemScope) -> list[int]:
    """Return the guilds that may have public channels."""
    runtime = scope.runtime
    return await runtime.metadata.publishing_guild_ids() if runtime.settings.public_archive else []


@operation()
async def list_archive_channels(scope: GuildLeaderScope) -> list[ArchiveChannel]:
    """Return a guild's public channels."""
    snapshot = scope.aggregate.snapshot
    if snapshot is None or not scope.runtime.settings.public_archive:
        return []
    channels = sorted(snapshot.channels.values(), key=lambda item: (item.position, item.id))
    return [
        await render_channel(scope.runtime, snapshot, channel)
        for channel in channels
        if public_channel(snapshot, channel)
    ]


@operation()
async def list_archive_posts(scope: ArchiveScope, before: int) -> ArchivePostList:
    """Return a page of public posts. The optional parameter `tag_id` filters them."""
    tag_id = int(scope.params.get("tag_id", 0))
    if tag_id and all(tag.id != tag_id for tag in scope.channel.available_tags):
        raise ApiError(UNKNOWN_CHANNEL)
    firsts, cursor = await _scan_posts(scope, before, POST_SCAN_SIZE, tag_id=tag_id)
    count = _count_within_budget(firsts[:POSTS_PER_PAGE])
    if firsts[count:]:
        firsts = firsts[:count]
        cursor = firsts[-1].id
    runtime, ids = scope.runtime, [first.id for first in firsts]
    threads = await runtime.metadata.archive_threads(scope.channel.id, ids)
    return ArchivePostList(
        channel=await render_channel(runtime, scope.snapshot, scope.channel, with_topic=True),
        posts=await render_posts(scope, await render_messages(scope, firsts), threads),
        next_before=cursor,
    )


@operation()
async def get_archive_post(scope: ArchiveScope, post_id: int, after: int) -> ArchivePostPage:
    """Return a public post with a page of its public replies."""
    threads = await scope.runtime.metadata.archive_threads(scope.channel.id, [post_id])
    log = scope.runtime.log
    records = await log.page(post_id, REPLIES_PER_PAGE + 2, after=after) if threads else []
    # Replies that were moved here can be older than the first message.
    found = [message for message in decode_messages(records[::-1]) if message.id != post_id]
    page = found[: _count_within_budget(found[:REPLIES_PER_PAGE])]
    answer_id = threads[post_id].answer_id if threads and scope.channel.questions else None
    is_elsewhere = answer_id and all(message.id != answer_id for message in page)
    extra = decode_messages(await log.fetch([(post_id, answer_id or 0)])) if is_elsewhere else []
    first, *others = await render_messages(
        scope, await _require_post(scope, post_id, [*page, *extra], threads)
    )
    written_ids = [message.id for message in page if message.type in USER_MESSAGE_TYPES]
    replies = [reply for reply in others if reply.id in written_ids]
    for index, reply in enumerate(replies):
        reply.hidden_before = written_ids.index(reply.id) - index
    rendered = ArchivePostPage(
        channel=await render_channel(scope.runtime, scope.snapshot, scope.channel),
        post=(await render_posts(scope, [first], threads))[0],
        replies=replies,
        hidden=len(written_ids) - len(replies),
        next_after=page[-1].id if len(found) > len(page) else None,
        previous_after=await _find_previous_cursor(scope, post_id, after) if threads else 0,
        answer=next((reply for reply in others if reply.id == answer_id), None),
    )
    await add_excerpts(scope.runtime, [first, *others])
    return rendered


@operation()
async def get_archive_preview(scope: ArchiveScope, post_id: int) -> ArchivePostPage:
    """Return a public post without its replies."""
    threads = await scope.runtime.metadata.archive_threads(scope.channel.id, [post_id])
    firsts = await render_messages(scope, await _require_post(scope, post_id, [], threads))
    return ArchivePostPage(
        channel=await render_channel(scope.runtime, scope.snapshot, scope.channel),
        post=(await render_posts(scope, firsts, threads))[0],
        replies=[],
        hidden=0,
        next_after=None,
    )


@operation()
async def get_archive_file(
    scope: ArchiveScope, post_id: int, message_id: int, file_id: int
) -> Attachment:
    """Return a file that a public message shows."""
    threads = await scope.runtime.metadata.archive_threads(scope.channel.id, [post_id])
    reply = decode_messages(await scope.runtime.log.fetch([(id, message_id) for id in threads]))
    for message in await _require_post(scope, post_id, reply, threads):
        for file in own_files(message):
            if (message.id, file.id) == (message_id, file_id):
                return file
    raise ApiError(UNKNOWN_CHANNEL)


@operation()
async def list_archive_sitemaps(scope: ArchiveScope) -> list[int]:
    """Return the cursors of a channel's sitemaps. The first two can overlap."""
    runtime, channel_id, limit = scope.runtime, scope.channel.id, POSTS_PER_SITEMAP
    if scope.is_forum:
        return [0, *await runtime.metadata.post_cursors(channel_id, limit)]
    # The log can't skip ahead, so all requests continue one scan from the oldest announcement.
    cache, now = runtime.messages.sitemap_cursors, runtime.clock.now()
    if channel_id not in cache or cache[channel_id][0] < now:
        cache[channel_id] = now + CURSOR_TTL_S, [1]
    cursors = cache[channel_id][1]
    while True:
        start, started_at = cursors[-1], time.monotonic()
        page = await runtime.log.page(channel_id, limit + 1, after=start - 1)
        if len(page) <= limit or not (newest := decode_messages(page[:1])):
            return [0, *reversed(cursors[1:])]
        if start == cursors[-1]:
            cursors.append(newest[0].id)
        await throttle_since(started_at)


@operation()
async def get_archive_sitemap(scope: ArchiveScope, before: int) -> list[int]:
    """Return the IDs of one sitemap's public posts."""
    firsts, _ = await _scan_posts(scope, before, POSTS_PER_SITEMAP)
    return [first.id for first in firsts]


async def _scan_posts(
    scope: ArchiveScope, before: int, limit: int, *, tag_id: int = 0
) -> tuple[list[Message], int | None]:
    """Return the public first messages among `limit` posts, and the next cursor."""
    runtime, channel_id = scope.runtime, scope.channel.id
    if scope.is_forum:
        ids = await runtime.metadata.post_ids(channel_id, before or MAX_ID, limit + 1, tag_id)
        firsts = decode_messages(await runtime.log.fetch([(id, id) for id in ids[:limit]]))
    else:
        found = decode_messages(
            await runtime.log.page(channel_id, limit + 1, before=before or None)
        )
        ids, firsts = [message.id for message in found], found[:limit]
    return await scope.filter_public(firsts), ids[limit - 1] if ids[limit:] else None


async def _find_previous_cursor(scope: ArchiveScope, post_id: int, after: int) -> int:
    """Return the cursor of the page that ends at `after`, or 0 if that is the first page."""
    if not after:
        return 0
    before = min(after + 1, MAX_ID)
    records = await scope.runtime.log.page(post_id, REPLIES_PER_PAGE + 2, before=before)
    found = [message for message in decode_messages(records) if message.id != post_id]
    older = found[_count_within_budget(found[:REPLIES_PER_PAGE]) :]
    return older[0].id if older else 0


async def _require_post(
    scope: ArchiveScope, post_id: int, replies: list[Message], threads: Container[int]
) -> list[Message]:
    """Return a post's first message and its public `replies`, or raise if that one is hidden."""
    key = scope.first_message_key(post_id, threads)
    first = decode_messages(await scope.runtime.log.fetch([key]))
    public = await scope.filter_public([*first, *replies], with_forwards=True)
    if not public or (public[0].channel_id, public[0].id) != key or public[0].forward:
        raise ApiError(UNKNOWN_CHANNEL)
    return public


def _count_within_budget(messages: Sequence[Message]) -> int:
    """Return how many messages fill `READ_BUDGET_BYTES`. The last one may exceed it."""
    sizes = accumulate(len(encode_record(message)) for message in messages)
    return next((n for n, size in enumerate(sizes, 1) if size >= READ_BUDGET_BYTES), len(messages))
