"""Events that only operators of the server get. Discord has none of them."""

from typing import Any

from hearth.core.events.base import PEOPLE, Context, event
from hearth.core.events.social import ToUser
from hearth.core.models.operators import AlertObject
from hearth.core.wire_names import wire_name


@event("SERVER_ALERTS_UPDATE", intent=PEOPLE, to="user")
@wire_name("ServerAlertsUpdate")
class ServerAlertsUpdate(ToUser):
    """All alerts of the server, for an operator: after READY if there are any, and on changes."""

    alerts: list[AlertObject]

    def data(self, at: Context) -> Any:
        return {"alerts": self.alerts}
