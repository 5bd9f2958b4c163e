"""Previews, adds, lists and changes feeds. Deleting its webhook deletes a feed."""

import asyncio

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.threads.forum_tags import validate_tags
from hearth.actions.webhooks.feeds.downloads import Preview
from hearth.actions.webhooks.feeds.polling import start_check
from hearth.actions.webhooks.feeds.posting import get_mentionable_role_id
from hearth.actions.webhooks.feeds.reader import (
    find_duplicates,
    has_duplicate,
    new_feed,
    read_feed,
    unseal_url,
)
from hearth.actions.webhooks.scopes import WebhookScope
from hearth.actions.webhooks.webhooks import (
    list_managed_webhooks,
    move_webhook,
    require_can_add_webhook,
    webhook_audit,
)
from hearth.core.errors import (
    MAX_FEEDS,
    MAX_GUILD_WEBHOOKS,
    UNKNOWN_ROLE,
    UNKNOWN_WEBHOOK,
    ApiError,
    invalid_form,
    missing_permissions,
)
from hearth.core.guilds.channels import FORUM_TYPES
from hearth.core.idempotency import Creation
from hearth.core.operations import operation
from hearth.core.patch import FieldChange
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.serialization import timestamp
from hearth.core.webhooks.events import WebhooksUpdate
from hearth.core.webhooks.feeds.candidates import is_wider_than_page
from hearth.core.webhooks.feeds.health import find_problem
from hearth.core.webhooks.feeds.messages import to_name
from hearth.core.webhooks.feeds.models import (
    MAX_FEEDS_PER_GUILD,
    Feed,
    FeedAddress,
    FeedCreate,
    FeedEntryObject,
    FeedError,
    FeedObject,
    FeedPatch,
    FeedPreviewObject,
)
from hearth.core.webhooks.feeds.privacy import decide_is_public, has_login, is_public_url
from hearth.core.webhooks.feeds.sites import is_stuck_playlist
from hearth.core.webhooks.feeds.urls import host_of, normalize_url
from hearth.core.webhooks.models import MAX_NAME_LENGTH, MAX_WEBHOOKS_PER_GUILD, Webhook
from hearth.runtime.moderation.paused import is_webhook_paused
from hearth.runtime.scopes import ChannelScope, GuildScope

FETCH_RATE = Rate(20, per=60)
"""Limits the requests to other sites that one member can cause in a guild."""

RESPONSE_TIMEOUT_S = 17.0
"""How long a call waits for a site. The web client gives up after 20 seconds."""


@operation("GET", "/guilds/{guild_id}/feeds", needs=P.MANAGE_WEBHOOKS, extension=True)
async def list_guild_feeds(scope: GuildScope) -> list[FeedObject]:
    """List the feeds in all channels where the caller can manage webhooks."""
    webhooks = [webhook for webhook in list_managed_webhooks(scope) if webhook.is_feed]
    if not webhooks:
        return []
    feeds = {feed.id: feed for feed in await scope.runtime.metadata.list_feeds(scope.guild.id)}
    return [await _serialize(scope, webhook, feeds.get(webhook.id)) for webhook in webhooks]


@operation("POST", "/channels/{channel_id}/feeds/preview", needs=P.MANAGE_WEBHOOKS, extension=True)
async def preview_feed(scope: ChannelScope, body: FeedAddress) -> FeedPreviewObject:
    """Find the feed at a URL, and return its newest entry. This changes nothing."""
    scope.reject_thread()
    runtime = scope.runtime
    url = normalize_url(body.url)
    if url is None:
        return FeedPreviewObject(problem="invalid_url")
    scope.rate_limit("feed requests", FETCH_RATE)
    feed = new_feed(
        runtime, 0, scope.guild.id, url, is_public=decide_is_public(url, body.is_public)
    )
    preview = Preview(user_id=scope.caller.user_id, is_repeated=body.is_public is not None)
    try:
        async with asyncio.timeout(RESPONSE_TIMEOUT_S):
            feed, document = await read_feed(runtime, feed, preview)
    except FeedError as error:
        retry_after = error.retry_after_s if error.problem == "busy" else None
        return FeedPreviewObject(problem=error.problem, retry_after=retry_after)
    except TimeoutError:
        return FeedPreviewObject(problem="too_slow" if preview.is_parsing else "unreachable")
    assert document is not None
    feed_url = unseal_url(runtime, feed) or url
    if is_stuck_playlist(feed_url, document.listed_dates_ms):
        return FeedPreviewObject(problem="playlist_full", suggested_url=document.author_url or None)
    result = FeedPreviewObject(
        name=to_name(document.title, MAX_NAME_LENGTH) or name_after(url),
        may_be_secret=not is_public_url(url) and not has_login(url),
        is_site_feed=is_wider_than_page(url, feed_url),
    )
    same_ids = find_duplicates(runtime, feed, await runtime.metadata.list_feeds(scope.guild.id))
    channel_ids = {each.channel_id for each in list_managed_webhooks(scope) if each.id in same_ids}
    result.channel_ids = [str(id) for id in sorted(channel_ids)]
    if document.entries:
        entry = document.entries[0]
        published_at = timestamp(entry.published_ms) if entry.published_ms else None
        result.entry = FeedEntryObject(
            title=entry.title,
            summary=entry.summary,
            published_at=published_at,
            url=entry.url or None,
        )
    return result


async def _replay_creation(scope: ChannelScope, id: str, body: FeedCreate) -> FeedObject | None:
    webhook = scope.snapshot.webhooks.get(int(id))
    if webhook is None or webhook.channel_id != scope.channel.id:
        return None
    return await _serialize(scope, webhook, await scope.runtime.metadata.get_feed(webhook.id))


@operation(
    "POST",
    "/channels/{channel_id}/feeds",
    needs=P.MANAGE_WEBHOOKS,
    lock="call",
    extension=True,
    retry=Creation(Webhook, _replay_creation),
)
async def create_feed(scope: ChannelScope, body: FeedCreate) -> FeedObject:
    """Add a feed. Its first check starts from a recent preview, and posts nothing."""
    runtime, webhooks = scope.runtime, scope.snapshot.webhooks
    require_can_add_webhook(scope, scope.channel)
    if len(webhooks) >= MAX_WEBHOOKS_PER_GUILD:
        raise ApiError(MAX_GUILD_WEBHOOKS)
    if sum(webhook.is_feed for webhook in webhooks.values()) >= MAX_FEEDS_PER_GUILD:
        raise ApiError(MAX_FEEDS)
    url = _require_url(body.url)
    webhook = Webhook(
        id=runtime.make_id(),
        guild_id=scope.guild.id,
        channel_id=scope.channel.id,
        name=body.name or name_after(url),
        token_hash=b"",
        sealed_token=b"",
        role_id=body.role_id,
        tag_id=body.tag_id,
    ).taken_over_by(scope.caller.user_id)
    _validate_role(scope, webhook)
    _validate_tag(scope, webhook)
    scope.rate_limit("feed requests", FETCH_RATE)
    is_public = decide_is_public(url, body.is_public)
    feed = new_feed(runtime, webhook.id, webhook.guild_id, url, is_public=is_public)
    await _reject_duplicate(scope, feed, webhook.channel_id)
    await scope.commit(
        save=[webhook],
        store_only=[feed],
        audit=[webhook_audit(None, webhook)],
        events=[WebhooksUpdate(webhook.channel_id)],
    )
    runtime.feeds.wakeup.set()
    return await _serialize(scope, webhook, feed)


@operation(
    "PATCH", "/webhooks/{webhook_id}/feed", needs=P.MANAGE_WEBHOOKS, lock="call", extension=True
)
async def update_feed(scope: WebhookScope, body: FeedPatch) -> FeedObject:
    """Change a feed. The caller takes it over by setting its role or URL, or if it is paused."""
    async with scope.runtime.feeds.row_lock(scope.webhook.id):
        return await _update_feed(scope, body)


async def _update_feed(scope: WebhookScope, body: FeedPatch) -> FeedObject:
    before = after = scope.webhook
    old_feed = await _require_feed(scope)
    feed = _change_address(scope, old_feed, body)
    has_new_url = feed.sealed_url != old_feed.sealed_url
    if body.name is not UNSET:
        after = replace(after, name=body.name)
    if body.channel_id is not UNSET and body.channel_id != before.channel_id:
        after = move_webhook(scope, after, body.channel_id)
    if has_new_url or after.channel_id != before.channel_id:
        await _reject_duplicate(scope, feed, after.channel_id)
    if body.tag_id is not UNSET:
        after = replace(after, tag_id=body.tag_id)
    if (after.channel_id, after.tag_id) != (before.channel_id, before.tag_id):
        _validate_tag(scope, after)
    if body.role_id is not UNSET:
        after = replace(after, role_id=body.role_id)
        _validate_role(scope, after)
    is_paused = await is_webhook_paused(scope.runtime, scope.snapshot, before)
    # The member who chooses the URL answers for its posts, and for their mentions.
    if body.role_id or has_new_url or is_paused:
        after = replace(after.taken_over_by(scope.caller.user_id), former_user_id=None)
    if after != before or feed != old_feed:
        audit = webhook_audit(before, after)
        changes = [
            *audit.changes,
            FieldChange("feed_url_changed", None, has_new_url or None),
            FieldChange("feed_is_public", old_feed.is_public, feed.is_public),
        ]
        channel_ids = dict.fromkeys((before.channel_id, after.channel_id))
        await scope.commit(
            save=[after],
            store_only=[feed] if feed != old_feed else [],
            audit=[replace(audit, changes=changes)],
            events=[WebhooksUpdate(id) for id in channel_ids],
        )
        scope.runtime.feeds.wakeup.set()
    return await _serialize(scope, after, feed)


def _change_address(scope: WebhookScope, feed: Feed, body: FeedPatch) -> Feed:
    """Return a feed with the URL and the privacy that a manager asks for."""
    runtime = scope.runtime
    if body.url is UNSET:
        if body.is_public and not feed.is_public:
            raise invalid_form((("url",), "BASE_TYPE_REQUIRED", "This field is required"))
        return replace(feed, is_public=False) if body.is_public is False else feed
    url, old_url = _require_url(body.url), unseal_url(runtime, feed)
    # This comes first, or the limit itself would tell a right guess from a wrong one.
    scope.rate_limit("feed requests", FETCH_RATE)
    if old_url and url == old_url:
        if body.is_public is None:
            return feed
        return replace(feed, is_public=decide_is_public(url, body.is_public))
    is_public = decide_is_public(url, body.is_public)
    # Like a new feed, it takes what is there for old. The delay of its check counts from now.
    changed = new_feed(runtime, feed.id, feed.guild_id, url, is_public=is_public)
    return replace(changed, checked_at_ms=runtime.wall_ms())


@operation("POST", "/webhooks/{webhook_id}/feed/check", needs=P.MANAGE_WEBHOOKS, extension=True)
async def check_feed(scope: WebhookScope) -> FeedObject:
    """Check a feed now, unless its site has asked for a pause. Return the feed afterward."""
    runtime = scope.runtime
    feed = await _require_feed(scope)
    scope.rate_limit("feed requests", FETCH_RATE)
    if feed.problem != "busy" or (feed.due_at_ms or 0) <= runtime.wall_ms():
        await asyncio.wait([start_check(runtime, feed)], timeout=RESPONSE_TIMEOUT_S)
    feed = await _require_feed(scope)
    scope.authorize()  # The caller or the webhook may have changed during the wait.
    scope.require(P.MANAGE_WEBHOOKS)
    return await _serialize(scope, scope.webhook, feed)


def name_after(url: str) -> str:
    """Return the name for a feed that has none."""
    return to_name(host_of(url).removeprefix("www."), MAX_NAME_LENGTH) or "Feed"


def _require_url(text: str) -> str:
    url = normalize_url(text)
    if url is None:
        raise invalid_form((("url",), "URL_TYPE_INVALID_URL", "Not a well formed URL."))
    return url


async def _require_feed(scope: WebhookScope) -> Feed:
    feed = await scope.runtime.metadata.get_feed(scope.webhook.id)
    if feed is None:
        raise ApiError(UNKNOWN_WEBHOOK)
    return feed


async def _reject_duplicate(scope: GuildScope, feed: Feed, channel_id: int) -> None:
    if await has_duplicate(scope.runtime, feed, channel_id):
        text = "This channel already has that feed."
        raise invalid_form((("channel_id",), "FEED_DUPLICATE", text))


def _validate_role(scope: GuildScope, webhook: Webhook) -> None:
    """Raise unless the caller could mention a feed's role in its channel."""
    if webhook.role_id is None:
        return
    if webhook.role_id == scope.guild.id:
        raise ApiError(UNKNOWN_ROLE)
    role = scope.get_role(webhook.role_id, UNKNOWN_ROLE)
    permissions = scope.permissions_in(scope.snapshot.channels[webhook.channel_id])
    if not role.mentionable and not permissions & P.MENTION_EVERYONE:
        raise missing_permissions(P.MENTION_EVERYONE)


def _validate_tag(scope: ChannelScope, webhook: Webhook) -> None:
    """Raise unless the caller could give a post in the feed's channel its tag, or none."""
    channel = scope.snapshot.channels[webhook.channel_id]
    if channel.type not in FORUM_TYPES and webhook.tag_id is None:
        return
    there = ChannelScope(scope.runtime, scope.aggregate, scope.caller, {"channel_id": channel.id})
    there.authorize()
    validate_tags(there, channel, [] if webhook.tag_id is None else [webhook.tag_id])


async def _serialize(scope: GuildScope, webhook: Webhook, feed: Feed | None) -> FeedObject:
    """Serialize a feed. A repair can leave its webhook without the row."""
    runtime, snapshot = scope.runtime, scope.snapshot
    url = feed and unseal_url(runtime, feed)
    problem, waiting_until = "url_lost", None
    if feed and url:
        channel = snapshot.channels[webhook.channel_id]
        problem = find_problem(feed, channel, webhook.tag_id, runtime.wall_ms())
        if feed.problem == "busy" and feed.due_at_ms:
            waiting_until = timestamp(feed.due_at_ms)
    has_role = webhook.role_id in snapshot.roles
    can_mention = get_mentionable_role_id(snapshot, webhook, runtime.wall_ms()) is not None
    return FeedObject(
        id=str(webhook.id),
        channel_id=str(webhook.channel_id),
        name=webhook.name,
        avatar=webhook.avatar,
        role_id=str(webhook.role_id) if has_role else None,
        tag_id=str(webhook.tag_id) if webhook.tag_id else None,
        host=host_of(url or ""),
        url=url if feed and feed.is_public else None,
        checked_at=timestamp(feed.checked_at_ms) if feed and feed.checked_at_ms else None,
        problem="disabled" if runtime.feeds.web is None else problem,
        paused=await is_webhook_paused(runtime, snapshot, webhook),
        mention_denied=has_role and not can_mention,
        waiting_until=waiting_until,
    )
