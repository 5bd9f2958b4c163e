"""Exports and imports a guild's feeds. An export is not encrypted, so secret URLs stay out."""

from collections import Counter
from collections.abc import Sequence

from hearth.actions.imports.convert_structure import ChangeBuilder, ImportChange
from hearth.actions.imports.converter import ImportConverter
from hearth.actions.webhooks.feeds.manage import name_after
from hearth.actions.webhooks.feeds.reader import new_feed, unseal_url
from hearth.core.guilds.channels import FORUM_TYPES, TEXT_CHANNELS
from hearth.core.guilds.models import Snapshot
from hearth.core.imports.foreign import ForeignFeed
from hearth.core.imports.sanitize import valid_id
from hearth.core.webhooks.events import WebhooksUpdate
from hearth.core.webhooks.feeds.models import MAX_FEEDS_PER_GUILD
from hearth.core.webhooks.feeds.urls import normalize_url
from hearth.core.webhooks.models import MAX_NAME_LENGTH, MAX_WEBHOOKS_PER_CHANNEL, Webhook
from hearth.runtime.runtime import Runtime


async def export_feeds(runtime: Runtime, snapshot: Snapshot) -> list[ForeignFeed]:
    """Return a guild's feeds."""
    results: list[ForeignFeed] = []
    for feed in await runtime.metadata.list_feeds(snapshot.required_guild.id):
        webhook = snapshot.webhooks.get(feed.id)
        if webhook is None:
            continue  # Its channel is deleted.
        results.append(
            ForeignFeed(
                id=feed.id,
                channel_id=webhook.channel_id,
                name=webhook.name,
                url=unseal_url(runtime, feed) if feed.is_public else None,
                role_id=webhook.role_id,
                tag_id=webhook.tag_id,
            )
        )
    return results


def prepare_feeds(converter: ImportConverter, feeds: Sequence[ForeignFeed]) -> ChangeBuilder:
    """Prepare feeds, for which the owner answers. Their first check posts nothing."""
    runtime, losses = converter.runtime, converter.losses

    def build_change(snapshot: Snapshot) -> ImportChange:
        change = ImportChange()
        guild = snapshot.required_guild
        room = MAX_FEEDS_PER_GUILD - sum(webhook.is_feed for webhook in snapshot.webhooks.values())
        per_channel = Counter(webhook.channel_id for webhook in snapshot.webhooks.values())
        for feed in {feed.id: feed for feed in feeds if valid_id(feed.id)}.values():
            url = normalize_url(feed.url or "")
            channel = snapshot.channels.get(feed.channel_id)
            if (
                url is None
                or channel is None
                or channel.type not in TEXT_CHANNELS | FORUM_TYPES
                or len(change.ids) >= room
                or per_channel[channel.id] >= MAX_WEBHOOKS_PER_CHANNEL
            ):
                losses.add("feed_left_out", feed.name)
                continue
            per_channel[channel.id] += 1
            webhook = Webhook(
                id=runtime.make_id(),  # The imported messages keep the former one.
                guild_id=guild.id,
                channel_id=channel.id,
                name=losses.clean_name(feed.name, MAX_NAME_LENGTH, name_after(url)),
                token_hash=b"",
                sealed_token=b"",
                user_id=guild.owner_id,
                role_id=feed.role_id
                if feed.role_id in snapshot.roles.keys() - {guild.id}
                else None,
                tag_id=valid_id(feed.tag_id),
            )
            change.save.append(webhook)
            # An export has only public URLs, including those that were found on a website.
            row = new_feed(runtime, webhook.id, guild.id, url, is_public=True)
            change.beside.append(row)
            change.events.append(WebhooksUpdate(channel.id))
            change.ids.append(feed.id)
        return change

    return build_change
