"""Gateway events for operators only. Discord has no equivalent."""

from typing import Any

from hearth.core.events.base import USERS_ONLY_INTENT, EventContext, event
from hearth.core.operator.models import AlertObject
from hearth.core.users.events import UserEvent


@event("SERVER_ALERTS_UPDATE", intent=USERS_ONLY_INTENT, to="user")
class ServerAlertsUpdate(UserEvent):
    """All alerts of the server, for an operator: after READY if there are any, and on changes."""

    alerts: list[AlertObject]

    def data(self, context: EventContext) -> Any:
        return {"alerts": self.alerts}
