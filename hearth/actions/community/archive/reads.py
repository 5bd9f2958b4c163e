"""The reads behind the public archive's pages. A cursor of 0 means the first page."""

import time

from hearth.actions.community.archive.scope import ArchiveScope
from hearth.actions.messages.consumers.journal import throttle_since
from hearth.actions.messages.render import decode_messages
from hearth.core.community.archive.rules import own_files, public_channel, redact
from hearth.core.community.archive.views import ArchiveChannel, ArchivePostList, ArchivePostPage
from hearth.core.errors import UNKNOWN_CHANNEL, ApiError
from hearth.core.guilds.channels import FORUM_TYPES, Channel
from hearth.core.guilds.models import Snapshot
from hearth.core.ids import MAX_ID
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.models import USER_MESSAGE_TYPES, Message
from hearth.core.operations import operation
from hearth.runtime.moderation.paused import is_invite_paused
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildLeaderScope, SystemScope

POSTS_PER_PAGE, REPLIES_PER_PAGE, POSTS_PER_SITEMAP = 25, 50, 500

POST_SCAN_SIZE = 100
"""How many posts are examined to fill a page. This bounds the work if most are hidden."""

CURSOR_TTL_S = 86_400
"""How long sitemap cursors are reused. An undo or import can add announcements between them."""


@operation(name="list_archive_guilds", any_leader=True)
async def list_archive_guilds(scope: SystemScope) -> list[int]:
    """Return the guilds that may have public channels."""
    runtime = scope.runtime
    return await runtime.metadata.publishing_guild_ids() if runtime.settings.public_archive else []


@operation(name="list_archive_channels")
async def list_archive_channels(scope: GuildLeaderScope) -> list[ArchiveChannel]:
    """Return a guild's public channels."""
    snapshot = scope.aggregate.snapshot
    if snapshot is None or not scope.runtime.settings.public_archive:
        return []
    channels = sorted(snapshot.channels.values(), key=lambda item: (item.position, item.id))
    return [
        await _render_channel(scope.runtime, snapshot, channel)
        for channel in channels
        if public_channel(snapshot, channel)
    ]


@operation(name="list_archive_posts")
async def list_archive_posts(scope: ArchiveScope, before: int) -> ArchivePostList:
    """Return a page of public posts."""
    firsts, cursor = await _scan_posts(scope, before, POST_SCAN_SIZE)
    if firsts[POSTS_PER_PAGE:]:
        firsts = firsts[:POSTS_PER_PAGE]
        cursor = firsts[-1].id
    ids = [first.id for first in firsts]
    threads = await scope.runtime.metadata.archive_threads(scope.channel.id, ids)
    return ArchivePostList(
        channel=await _render_channel(scope.runtime, scope.snapshot, scope.channel),
        posts=await scope.render_posts(await scope.render_messages(firsts), threads),
        next_before=cursor,
    )


@operation(name="get_archive_post")
async def get_archive_post(scope: ArchiveScope, post_id: int, after: int) -> ArchivePostPage:
    """Return a public post with a page of its public replies."""
    threads = await scope.runtime.metadata.archive_threads(scope.channel.id, [post_id])
    log, start = scope.runtime.log, max(after, post_id)
    records = await log.page(post_id, REPLIES_PER_PAGE + 1, after=start) if threads else []
    found = decode_messages(records[::-1])
    page = found[:REPLIES_PER_PAGE]
    public = await _require_post(scope, post_id, page, has_thread=bool(threads))
    first, *replies = await scope.render_messages(public)
    return ArchivePostPage(
        channel=await _render_channel(scope.runtime, scope.snapshot, scope.channel),
        post=(await scope.render_posts([first], threads))[0],
        replies=replies,
        hidden=sum(message.type in USER_MESSAGE_TYPES for message in page) - len(replies),
        next_after=page[-1].id if len(found) > len(page) else None,
    )


@operation(name="get_archive_file")
async def get_archive_file(
    scope: ArchiveScope, post_id: int, message_id: int, file_id: int
) -> Attachment:
    """Return a file that a public message shows."""
    threads = await scope.runtime.metadata.archive_threads(scope.channel.id, [post_id])
    reply = decode_messages(await scope.runtime.log.fetch([(id, message_id) for id in threads]))
    for message in await _require_post(scope, post_id, reply, has_thread=bool(threads)):
        for file in own_files(message):
            if (message.id, file.id) == (message_id, file_id):
                return file
    raise ApiError(UNKNOWN_CHANNEL)


@operation(name="list_archive_sitemaps")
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


@operation(name="get_archive_sitemap")
async def get_archive_sitemap(scope: ArchiveScope, before: int) -> list[int]:
    """Return the IDs of one sitemap's public posts."""
    firsts, _ = await _scan_posts(scope, before, POSTS_PER_SITEMAP)
    return [first.id for first in firsts]


async def _scan_posts(
    scope: ArchiveScope, before: int, limit: int
) -> tuple[list[Message], int | None]:
    """Return the public first messages among `limit` posts, and the next cursor."""
    runtime, channel_id = scope.runtime, scope.channel.id
    if scope.is_forum:
        ids = await runtime.metadata.post_ids(channel_id, before or MAX_ID, limit + 1)
        firsts = decode_messages(await runtime.log.fetch([(id, id) for id in ids[:limit]]))
    else:
        found = decode_messages(
            await runtime.log.page(channel_id, limit + 1, before=before or None)
        )
        ids, firsts = [message.id for message in found], found[:limit]
    return await scope.filter_public(firsts), ids[limit - 1] if ids[limit:] else None


async def _require_post(
    scope: ArchiveScope, post_id: int, replies: list[Message], *, has_thread: bool
) -> list[Message]:
    """Return a post's first message and its public `replies`, or raise if that one is hidden."""
    # Only the thread proves that `post_id` belongs to this forum.
    key = post_id if scope.is_forum and has_thread else scope.channel.id, post_id
    first = decode_messages(await scope.runtime.log.fetch([key]))
    public = await scope.filter_public([*first, *replies])
    if not public or (public[0].channel_id, public[0].id) != key:
        raise ApiError(UNKNOWN_CHANNEL)
    return public


async def _render_channel(runtime: Runtime, snapshot: Snapshot, channel: Channel) -> ArchiveChannel:
    guild, code = snapshot.required_guild, channel.archive_invite
    invite = await runtime.metadata.invite(code) if code else None
    can_join = invite and not await is_invite_paused(runtime, snapshot, invite)
    return ArchiveChannel(
        id=channel.id,
        name=channel.name,
        topic=redact(channel.topic or ""),
        is_forum=channel.type in FORUM_TYPES,
        guild_id=guild.id,
        guild_name=guild.name,
        locale=guild.preferred_locale,
        invite_code=code if can_join else None,
    )
