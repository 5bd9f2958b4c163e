"""A person's notification preferences, and the last decisions about notifications."""

from typing import Any

from msgspec import UNSET
from msgspec.structs import replace

from hearth.core.events.notifying import NotificationPreferencesUpdate
from hearth.core.limits import Rate
from hearth.core.models.notifying import (
    MOST_DECISIONS,
    PREFERENCES,
    DecisionObject,
    Preferences,
    PreferencesObject,
    PreferencesPatch,
    decision_object,
    merged,
    preferences_object,
    preferences_of,
    preferences_row,
)
from hearth.core.operations import operation
from hearth.world.scopes import AsPerson
from hearth.world.world import World


async def preferences(world: World, user_id: int) -> Preferences:
    """Return a person's notification preferences."""
    return preferences_of(await world.directory.setting(user_id, PREFERENCES))


@operation("GET", "/users/@me/notification-preferences", anywhere=True)
async def get_notification_preferences(here: AsPerson) -> PreferencesObject:
    """Return the caller's notification preferences."""
    return preferences_object(await preferences(here.world, here.who.user_id))


@operation("PATCH", "/users/@me/notification-preferences", rate=Rate(30, per=60), commits=True)
async def update_notification_preferences(
    here: AsPerson, body: PreferencesPatch
) -> PreferencesObject:
    """Change the caller's notification preferences."""
    world, me = here.world, here.who.user_id
    before = await preferences(world, me)
    after = replace(before, **_changes(body))
    shown = preferences_object(after)
    if after != before:
        told = NotificationPreferencesUpdate(me, shown)
        await world.commit(here.home, [], [], [told], [preferences_row(me, after)])
    return shown


def _changes(body: PreferencesPatch) -> dict[str, Any]:
    """Return the fields that a request changes, as they are stored: lists without repetitions."""
    named = ("delay_s", "time_zone", "show_text", "mail")
    changes: dict[str, Any] = {name: getattr(body, name) for name in named}
    if body.keywords is not UNSET:
        plain = (" ".join(keyword.split()) for keyword in body.keywords)
        changes["keywords"] = tuple(dict.fromkeys(plain))
    if body.quiet_hours is not UNSET:
        changes["quiet_hours"] = tuple(body.quiet_hours)
    if body.allowed_user_ids is not UNSET:
        changes["allowed_user_ids"] = tuple(dict.fromkeys(body.allowed_user_ids))
    return {name: value for name, value in changes.items() if value is not UNSET}


@operation("GET", "/users/@me/notification-decisions")
async def list_notification_decisions(here: AsPerson) -> list[DecisionObject]:
    """Return why the caller was or was not notified of the last 50 messages, newest first."""
    world, me = here.world, here.who.user_id
    last = merged(await world.directory.decisions(me), world.fresh_decisions(me))
    return [decision_object(each) for each in reversed(last[-MOST_DECISIONS:])]
