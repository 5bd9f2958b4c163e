"""The scope `webhook.incoming`: an application gets a webhook in a channel that a person picks."""

from typing import Any

import msgspec
from msgspec import Struct

from hearth.actions.webhooks.webhooks import add_webhook, require_room, with_token
from hearth.core.errors import UNKNOWN_APPLICATION, Refused, invalid_form
from hearth.core.models.channels import TEXT_CHANNELS
from hearth.core.models.guilds import Snapshot
from hearth.core.models.members import Member
from hearth.core.models.oauth import ChannelChoice
from hearth.core.models.webhooks import WebhookCreate
from hearth.core.operations import OPERATIONS, Principal, operation
from hearth.core.permissions import P, resolve
from hearth.world.gate import call
from hearth.world.scopes import AsPerson, InChannel
from hearth.world.world import World


class WebhookWish(Struct):
    """The application that gets a webhook. Without one, the channel is only checked."""

    application_id: int | None = None


def webhook_channels(snapshot: Snapshot, member: Member, wall_ms: int) -> list[ChannelChoice]:
    """Return the channels in which a member can create webhooks."""
    return [
        ChannelChoice(str(channel.id), channel.name)
        for channel in sorted(snapshot.channels.values(), key=lambda c: (c.type, c.position, c.id))
        if channel.type in TEXT_CHANNELS
        and resolve(snapshot, member, channel, wall_ms) & P.MANAGE_WEBHOOKS
    ]


async def check_channel(here: AsPerson, channel_id: int | None, guild_id: int | None) -> None:
    """Refuse unless the caller can create a webhook in the channel."""
    path = ("webhook_channel_id",)
    if channel_id is None:
        raise invalid_form((path, "BASE_TYPE_REQUIRED", "This field is required"))
    if guild_id is not None and await here.world.home_of(channel_id) != guild_id:
        raise invalid_form((path, "CHANNEL_INVALID", "The channel is not in this community."))
    await grant_webhook(here.world, here.who, channel_id, None)


async def grant_webhook(
    world: World, who: Principal, channel_id: int, application_id: int | None
) -> dict[str, Any]:
    """Create a webhook for an application in a person's name, and return it with its token."""
    operation, params = OPERATIONS["create_incoming_webhook"], {"channel_id": channel_id}
    return (await call(world, operation, who, params, WebhookWish(application_id))).value


@operation(name="create_incoming_webhook", needs=P.MANAGE_WEBHOOKS, commits=True)
async def create_incoming_webhook(here: InChannel, body: WebhookWish) -> dict[str, Any]:
    """Create a webhook that belongs to an application and has its name."""
    require_room(here, here.channel)
    if body.application_id is None:
        return {}
    application = await here.world.applications.find(body.application_id)
    if application is None:
        raise Refused(UNKNOWN_APPLICATION)
    wish = WebhookCreate(name=application.name)
    webhook = await add_webhook(here, here.channel, wish, application.id)
    return msgspec.to_builtins(with_token(here.world, webhook))
