"""Notification events. These are Hearth extensions."""

from typing import Any

from hearth.core.events.base import USERS_ONLY_INTENT, EventContext, event
from hearth.core.notifications.models import PreferencesObject
from hearth.core.users.events import UserEvent


@event("NOTIFICATION_PREFERENCES_UPDATE", intent=USERS_ONLY_INTENT, to="user")
class NotificationPreferencesUpdate(UserEvent):
    """The user changed notification preferences. `d` has all of them."""

    preferences: PreferencesObject

    def data(self, context: EventContext) -> Any:
        return self.preferences
