"""Posts a feed's entries through its webhook."""

from contextlib import suppress

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.create import compose_message, store_message
from hearth.actions.messages.system_messages import find_by_step_nonce, step_nonce
from hearth.actions.threads.forum_posts import compose_post, publish_post
from hearth.actions.webhooks.avatars import resize_avatar
from hearth.actions.webhooks.scopes import WebhookScope, require_webhook
from hearth.core.errors import UNAUTHORIZED, ApiError
from hearth.core.guilds.channels import FORUM_TYPES
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.files.blobs import BlobNotFoundError, BlobTooLargeError
from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.core.messages.models import WebhookOrigin
from hearth.core.operations import operation
from hearth.core.permissions import P, resolve_permissions
from hearth.core.threads.forum_posts import ThreadOrPostBody
from hearth.core.webhooks.events import WebhooksUpdate
from hearth.core.webhooks.feeds.messages import entry_message, to_name
from hearth.core.webhooks.feeds.models import FeedEntry
from hearth.core.webhooks.models import Webhook
from hearth.core.webhooks.post_titles import MAX_TITLE_LENGTH


class FeedScope(WebhookScope):
    """For the server itself, which then acts as a feed's webhook."""

    def authorize(self) -> None:
        if self.caller.kind not in ("system", "webhook"):
            raise ApiError(UNAUTHORIZED)
        self.act_as(require_webhook(self.aggregate, self.params))
        # The role and the tag depend on the manager's permissions instead.
        self._permissions |= P.MENTION_EVERYONE | P.MANAGE_THREADS


class FeedPost(Struct):
    """An entry to post. Only the first one of a check mentions the role."""

    entry: FeedEntry
    mentions_role: bool


class FeedIcon(Struct):
    """The blob of a site's icon."""

    blob: bytes


def get_mentionable_role_id(snapshot: Snapshot, webhook: Webhook, wall_ms: int) -> int | None:
    """Return a feed's role, if the member who answers for the feed could mention it now."""
    role = snapshot.roles.get(webhook.role_id or 0)
    if role is None or role.mentionable:
        return role and role.id
    member = snapshot.members.get(webhook.user_id or 0)
    if member is None:
        return None
    permissions = resolve_permissions(
        snapshot, member, snapshot.channels[webhook.channel_id], wall_ms
    )
    return role.id if permissions & P.MENTION_EVERYONE else None


@operation(lock="call")
async def post_feed_entry(scope: FeedScope, body: FeedPost) -> None:
    """Post an entry as a message or a forum post, unless an interrupted check did so."""
    runtime, webhook, channel, entry = scope.runtime, scope.webhook, scope.channel, body.entry
    nonce = step_nonce(f"{webhook.id}/{entry.fingerprint.hex()}")
    if await find_by_step_nonce(scope, nonce):
        return
    role_id = None
    if body.mentions_role:
        role_id = get_mentionable_role_id(scope.snapshot, webhook, runtime.wall_ms())
    form = entry_message(entry, role_id, with_image=channel.link_previews)
    via = WebhookOrigin(webhook.id, None, webhook.name, webhook.avatar, webhook.user_id or 0)
    if channel.type in FORUM_TYPES:
        title = to_name(entry.title or entry.summary, MAX_TITLE_LENGTH) or webhook.name
        tags = [tag.id for tag in channel.available_tags if tag.id == webhook.tag_id]
        post = ThreadOrPostBody(name=title, message=form, applied_tags=tags)
        await publish_post(scope, await compose_post(scope, post, via), nonce)
    else:
        message, _ = await compose_message(scope, form, via)
        await store_message(scope, message, nonce_key=nonce)
    runtime.webhooks.record_use(webhook.id, runtime.wall_ms())


@operation(lock="call")
async def set_feed_avatar(scope: FeedScope, body: FeedIcon) -> None:
    """Give a new feed its site's icon, unless a manager has chosen an avatar."""
    if scope.webhook.avatar:
        return
    with suppress(InvalidImageError, BlobNotFoundError, BlobTooLargeError):
        asset = await resize_avatar(scope.runtime, scope.webhook, body.blob)
        await scope.commit(
            save=[replace(scope.webhook, avatar=asset.hash)],
            store_only=[asset],
            events=[WebhooksUpdate(scope.channel.id)],
        )
