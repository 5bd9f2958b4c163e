"""The event of webhooks (Discord topic, "Gateway events")."""

from typing import Any

from hearth.core.events.base import Context, Event, Intent, event, of_guild
from hearth.core.wire_names import wire_name


@event("WEBHOOKS_UPDATE", intent=Intent.GUILD_WEBHOOKS, to="channel")
@wire_name("WebhooksUpdate")
class WebhooksUpdate(Event):
    """A webhook of a channel was created, changed or deleted."""

    channel: int

    @property
    def channel_id(self) -> int:
        return self.channel

    def data(self, at: Context) -> Any:
        return {"channel_id": str(self.channel), **of_guild(at)}
