"""Events about a person's notifications. Discord has none of them."""

from typing import Any

from hearth.core.events.base import PEOPLE, Context, event
from hearth.core.events.social import ToUser
from hearth.core.models.notifying import PreferencesObject
from hearth.core.wire_names import wire_name


@event("NOTIFICATION_PREFERENCES_UPDATE", intent=PEOPLE, to="user")
@wire_name("NotificationPreferencesUpdate")
class NotificationPreferencesUpdate(ToUser):
    """The user changed notification preferences. `d` has all of them."""

    preferences: PreferencesObject

    def data(self, at: Context) -> Any:
        return self.preferences
