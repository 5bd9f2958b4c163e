"""Pushes a new login or way in to the user's other devices."""

from hearth.actions.notifications.push.badge import with_badge
from hearth.actions.notifications.push.outbox import PushJob, PushOutbox
from hearth.core.ids import created_ms
from hearth.core.notifications.push.ports import Notification
from hearth.core.users.events import SecurityEventCreate
from hearth.runtime.languages import texts_for
from hearth.runtime.runtime import Runtime


async def push_security_alert(
    runtime: Runtime, outbox: PushOutbox, event: SecurityEventCreate
) -> None:
    """Push an alert even if the user is active or muted everything: that may be the intruder."""
    user_id = event.user_id
    devices = await runtime.metadata.list_devices(user_id)
    device_ids = {device.id for device in devices if device.login != event.login}
    if not device_ids:
        return
    texts = await texts_for(runtime, user_id)
    strings = texts.notifications
    notification = Notification(
        tag="security",
        title=strings.new_login if event.row.type == "login" else strings.new_access,
        body=strings.security_text,
        path="/settings/sessions",
        kind="reminder",
        at_ms=created_ms(event.row.id),
        language=texts.language,
    )
    notification = await with_badge(runtime, user_id, notification)
    outbox.put(PushJob(user_id=user_id, notification=notification, device_ids=device_ids))
