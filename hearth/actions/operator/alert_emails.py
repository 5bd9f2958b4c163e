"""Alert emails: one when an alert is raised, then a weekly reminder until it clears."""

from collections.abc import AsyncIterator

from msgspec.structs import replace

from hearth.actions.operator.alerts import flush_alerts
from hearth.actions.users.email_addresses import confirmed_address
from hearth.actions.users.email_queue import enqueue_email
from hearth.core.errors import ApiError
from hearth.core.notifications.email.ports import OutgoingEmail
from hearth.core.notifications.email.templates import (
    EmailBlock,
    EmailButton,
    brand_email,
    render_email,
)
from hearth.core.operator.models import Alert
from hearth.core.users.auth.models import ACTIVE
from hearth.runtime.languages import texts_for
from hearth.runtime.runtime import Runtime

MIN_EMAIL_INTERVAL_MS = 86_400_000
"""Minimum interval between emails about a flapping alert."""

REMINDER_INTERVAL_MS = 7 * MIN_EMAIL_INTERVAL_MS
"""Interval between reminders of an active alert."""

DELIVERY_TIMEOUT_HOURS = 72
"""How long to retry the delivery of an alert email."""


async def email_alerts(runtime: Runtime) -> None:
    """Email all due alerts, in one message, to each operator with a verified address.

    An alert stays due until at least one operator gets it.
    """
    alerts, now_ms = runtime.alerts, runtime.wall_ms()
    due = [alert for alert in alerts.active() if _is_due(alert, now_ms)]
    if not due or not runtime.email.is_enabled:
        return
    reached = False
    async for user_id, email in _build_emails(runtime, due):
        reached |= await _send(runtime, user_id, email)
    if reached:
        for alert in due:
            alerts.put(replace(alerts.by_key[alert.key], mailed_at_ms=now_ms))
        await flush_alerts(runtime)


async def _build_emails(
    runtime: Runtime, alerts: list[Alert]
) -> AsyncIterator[tuple[int, OutgoingEmail]]:
    for operator in await runtime.metadata.operators():
        to = await confirmed_address(runtime, operator.id) if operator.disabled == ACTIVE else None
        if to is not None:
            yield operator.id, await _build_email(runtime, operator.id, to, alerts)


def _is_due(alert: Alert, now_ms: int) -> bool:
    is_new = alert.mailed_at_ms < (alert.raised_at_ms or 0)
    # A clock that was ahead once must not silence an alert.
    return abs(now_ms - alert.mailed_at_ms) >= (
        MIN_EMAIL_INTERVAL_MS if is_new else REMINDER_INTERVAL_MS
    )


async def _build_email(
    runtime: Runtime, user_id: int, to: str, alerts: list[Alert]
) -> OutgoingEmail:
    texts, server = await texts_for(runtime, user_id), runtime.email.name
    template = texts.alert
    blocks: list[EmailBlock] = [paragraph.format(server=server) for paragraph in template.text]
    for alert in alerts:
        blocks += [alert.text, f"→ {alert.remedy}"]
    blocks.append(EmailButton(template.button, f"{runtime.settings.origin}/"))
    subject = template.subject.format(server=server)
    email = render_email(to, subject, blocks, footer=[template.after], language=texts.language)
    return brand_email(email, runtime.settings.identity, runtime.settings.origin, texts)


async def _send(runtime: Runtime, user_id: int, email: OutgoingEmail) -> bool:
    """Queue an email, or send it directly if the disk is full. Return whether that worked."""
    try:
        await enqueue_email(runtime, user_id, email, hours=DELIVERY_TIMEOUT_HOURS)
    except ApiError:
        mailer = runtime.email.mailer
        return mailer is not None and (await mailer.send(email)).result != "later"
    return True
