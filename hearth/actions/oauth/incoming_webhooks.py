"""The `webhook.incoming` scope: an application gets a webhook in a channel that a user picks."""

from typing import Any

import msgspec
from msgspec import Struct

from hearth.actions.webhooks.webhooks import (
    add_webhook,
    require_can_add_webhook,
    serialize_with_token,
)
from hearth.core.errors import UNKNOWN_APPLICATION, UNKNOWN_WEBHOOK, ApiError, invalid_form
from hearth.core.guilds.channels import TEXT_CHANNELS
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.oauth.models import ChannelChoice
from hearth.core.operations import Principal, operation
from hearth.core.outbox import OutboxEntry
from hearth.core.permissions import P, resolve_permissions
from hearth.core.webhooks.models import WebhookCreate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.follow_ups import unfinished_entries
from hearth.runtime.oauth import is_active, user_principal
from hearth.runtime.outbox import Step
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope, HumanScope, SystemUserScope


class IncomingWebhookRequest(Struct):
    """The application that gets a webhook. Without one, the channel is only checked."""

    application_id: int | None = None
    webhook_id: int = 0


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


def webhook_step(runtime: Runtime, user_id: int, channel_id: int, application_id: int) -> Step:
    """Return the step that creates a webhook if its code exchange is interrupted."""
    request = IncomingWebhookRequest(application_id, runtime.make_id())
    return Step("resume_webhook_grant", {"user_id": user_id, "channel_id": channel_id}, request)


@operation()
async def resume_webhook_grant(scope: SystemUserScope, body: IncomingWebhookRequest) -> None:
    """Finish an interrupted grant, if the user still authorizes it and may still give it."""
    runtime, user_id = scope.runtime, int(scope.params["user_id"])
    authorization = await runtime.metadata.get_authorization(user_id, body.application_id or 0)
    entries = await unfinished_entries(scope)
    if entries and authorization is not None and await is_active(runtime, user_id):
        caller = await user_principal(runtime, user_id)
        await grant_webhook(runtime, caller, int(scope.params["channel_id"]), entries[0])


# On a crash: an outbox entry repeats the step.
async def grant_webhook(
    runtime: Runtime, caller: Principal, channel_id: int, entry: OutboxEntry | None
) -> dict[str, Any]:
    """Create and return the webhook of a `webhook_step`. Without its entry, only validate."""
    params = {"channel_id": channel_id}
    request = IncomingWebhookRequest()
    if entry is not None:
        params["outbox_id"] = entry.id
        request = msgspec.msgpack.decode(entry.body, type=IncomingWebhookRequest)
    return await dispatch(runtime, create_incoming_webhook, caller, params, request)


@operation(needs=P.MANAGE_WEBHOOKS, lock="call")
async def create_incoming_webhook(
    scope: ChannelScope, body: IncomingWebhookRequest
) -> dict[str, Any]:
    """Create a webhook that belongs to an application and has its name."""
    if (finished := await unfinished_entries(scope)) is None:  # Another attempt came first.
        if (webhook := scope.snapshot.webhooks.get(body.webhook_id)) is None:
            raise ApiError(UNKNOWN_WEBHOOK)
        return msgspec.to_builtins(serialize_with_token(scope.runtime, webhook))
    require_can_add_webhook(scope, scope.channel)
    if body.application_id is None:
        return {}
    application = await scope.runtime.applications.find(body.application_id)
    if application is None:
        raise ApiError(UNKNOWN_APPLICATION)
    form = WebhookCreate(name=application.name)
    webhook = await add_webhook(
        scope, scope.channel, form, application.id, id=body.webhook_id, finished=finished
    )
    return msgspec.to_builtins(serialize_with_token(scope.runtime, webhook))
