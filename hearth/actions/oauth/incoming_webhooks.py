"""The `webhook.incoming` scope: an application gets a webhook in a channel that a user picks."""

from typing import Any

import msgspec
from msgspec import Struct

from hearth.actions.webhooks.webhooks import (
    add_webhook,
    require_can_add_webhook,
    serialize_with_token,
)
from hearth.core.errors import UNKNOWN_APPLICATION, ApiError, invalid_form
from hearth.core.guilds.channels import TEXT_CHANNELS
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.oauth.models import ChannelChoice
from hearth.core.operations import OPERATIONS, Principal, operation
from hearth.core.permissions import P, resolve_permissions
from hearth.core.webhooks.models import WebhookCreate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope, HumanScope


class IncomingWebhookRequest(Struct):
    """The application that gets a webhook. Without one, the channel is only checked."""

    application_id: int | None = None


def list_webhook_channels(snapshot: Snapshot, member: Member, wall_ms: int) -> list[ChannelChoice]:
    """Return the channels in which a member can create webhooks."""
    return [
        ChannelChoice(str(channel.id), channel.name)
        for channel in sorted(snapshot.channels.values(), key=lambda c: (c.type, c.position, c.id))
        if channel.type in TEXT_CHANNELS
        and resolve_permissions(snapshot, member, channel, wall_ms) & P.MANAGE_WEBHOOKS
    ]


async def validate_webhook_channel(
    scope: HumanScope, channel_id: int | None, guild_id: int | None
) -> None:
    """Raise unless the caller can create a webhook in the channel."""
    path = ("webhook_channel_id",)
    if channel_id is None:
        raise invalid_form((path, "BASE_TYPE_REQUIRED", "This field is required"))
    if guild_id is not None and await scope.runtime.aggregate_id_of(channel_id) != guild_id:
        raise invalid_form((path, "CHANNEL_INVALID", "The channel is not in this community."))
    await grant_webhook(scope.runtime, scope.caller, channel_id, None)


async def grant_webhook(
    runtime: Runtime, caller: Principal, channel_id: int, application_id: int | None
) -> dict[str, Any]:
    """Create an application's webhook on behalf of a user, and return it with its token."""
    operation, params = OPERATIONS["create_incoming_webhook"], {"channel_id": channel_id}
    return (
        await dispatch(runtime, operation, caller, params, IncomingWebhookRequest(application_id))
    ).value


@operation(name="create_incoming_webhook", needs=P.MANAGE_WEBHOOKS, commits=True)
async def create_incoming_webhook(
    scope: ChannelScope, body: IncomingWebhookRequest
) -> dict[str, Any]:
    """Create a webhook that belongs to an application and has its name."""
    require_can_add_webhook(scope, scope.channel)
    if body.application_id is None:
        return {}
    application = await scope.runtime.applications.find(body.application_id)
    if application is None:
        raise ApiError(UNKNOWN_APPLICATION)
    form = WebhookCreate(name=application.name)
    webhook = await add_webhook(scope, scope.channel, form, application.id)
    return msgspec.to_builtins(serialize_with_token(scope.runtime, webhook))
