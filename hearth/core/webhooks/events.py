"""Webhook events (Discord topic "Gateway events")."""

from typing import Any

from hearth.core.events.base import Event, EventContext, Intent, event, guild_id_field


@event("WEBHOOKS_UPDATE", intent=Intent.GUILD_WEBHOOKS, to="channel")
class WebhooksUpdate(Event):
    """A webhook of a channel was created, changed or deleted."""

    channel: int

    @property
    def channel_id(self) -> int:
        return self.channel

    def data(self, context: EventContext) -> Any:
        return {"channel_id": str(self.channel), **guild_id_field(context)}
