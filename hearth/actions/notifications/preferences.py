"""Operations for notification preferences and the notification decision history."""

from typing import Any

from msgspec import UNSET
from msgspec.structs import replace

from hearth.core.notifications.events import NotificationPreferencesUpdate
from hearth.core.notifications.models import (
    MAX_DECISIONS,
    PREFERENCES_SETTING_KIND,
    DecisionObject,
    NotificationPreferences,
    PreferencesObject,
    PreferencesPatch,
    decision_object,
    merge_decisions,
    parse_preferences,
    preferences_object,
    preferences_row,
)
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope


async def load_preferences(runtime: Runtime, user_id: int) -> NotificationPreferences:
    """Return a user's notification preferences."""
    return parse_preferences(await runtime.metadata.setting(user_id, PREFERENCES_SETTING_KIND))


@operation("GET", "/users/@me/notification-preferences", runs_on="any_worker", extension=True)
async def get_notification_preferences(scope: HumanScope) -> PreferencesObject:
    """Return the caller's notification preferences."""
    return preferences_object(await load_preferences(scope.runtime, scope.caller.user_id))


@operation(
    "PATCH",
    "/users/@me/notification-preferences",
    rate=Rate(30, per=60),
    lock="call",
    extension=True,
)
async def update_notification_preferences(
    scope: HumanScope, body: PreferencesPatch
) -> PreferencesObject:
    """Update the caller's notification preferences."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    before = await load_preferences(runtime, caller_id)
    after = replace(before, **_changed_fields(body))
    result = preferences_object(after)
    if after != before:
        event = NotificationPreferencesUpdate(caller_id, result)
        await runtime.commit(
            scope.aggregate, events=[event], store_only=[preferences_row(caller_id, after)]
        )
    return result


def _changed_fields(body: PreferencesPatch) -> dict[str, Any]:
    """Return the changed fields in stored form, with lists deduplicated."""
    names = ("delay_s", "time_zone", "show_text", "mail", "automatic_time_zone")
    changes: dict[str, Any] = {name: getattr(body, name) for name in names}
    if body.time_zone is not UNSET and body.automatic_time_zone is UNSET:
        changes["automatic_time_zone"] = False
    if body.keywords is not UNSET:
        plain = (" ".join(keyword.split()) for keyword in body.keywords)
        changes["keywords"] = tuple(dict.fromkeys(plain))
    if body.quiet_hours is not UNSET:
        changes["quiet_hours"] = tuple(body.quiet_hours)
    if body.allowed_user_ids is not UNSET:
        changes["allowed_user_ids"] = tuple(dict.fromkeys(body.allowed_user_ids))
    return {name: value for name, value in changes.items() if value is not UNSET}


@operation("GET", "/users/@me/notification-decisions", extension=True)
async def list_notification_decisions(scope: HumanScope) -> list[DecisionObject]:
    """Return why the caller was or was not notified of the last 50 messages, newest first."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    last = merge_decisions(
        await runtime.metadata.list_decisions(caller_id),
        runtime.notifications.unsaved_decisions(caller_id),
    )
    return [decision_object(decision) for decision in reversed(last[-MAX_DECISIONS:])]
