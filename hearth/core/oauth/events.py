"""Integration events, for applications that are added to or removed from a guild."""

from typing import Any

from msgspec.structs import replace

from hearth.core.events.base import Event, EventContext, Intent, event, guild_id_of
from hearth.core.oauth.integrations import IntegrationObject
from hearth.core.permissions import P


@event("INTEGRATION_CREATE", intent=Intent.GUILD_INTEGRATIONS, needs=P.MANAGE_GUILD)
class IntegrationCreate(Event):
    """An application was added to the guild."""

    integration: IntegrationObject

    def data(self, context: EventContext) -> Any:
        return replace(self.integration, guild_id=str(guild_id_of(context)))


@event("INTEGRATION_UPDATE", intent=Intent.GUILD_INTEGRATIONS, needs=P.MANAGE_GUILD)
class IntegrationUpdate(IntegrationCreate):
    """An application was added again, with other scopes or by another user."""


@event("INTEGRATION_DELETE", intent=Intent.GUILD_INTEGRATIONS, needs=P.MANAGE_GUILD)
class IntegrationDelete(Event):
    """An application was removed from the guild."""

    application_id: int

    def data(self, context: EventContext) -> Any:
        id = str(self.application_id)
        return {"id": id, "guild_id": str(guild_id_of(context)), "application_id": id}


@event("GUILD_INTEGRATIONS_UPDATE", intent=Intent.GUILD_INTEGRATIONS)
class GuildIntegrationsUpdate(Event):
    """The guild's integrations changed."""

    def data(self, context: EventContext) -> Any:
        return {"guild_id": str(guild_id_of(context))}
