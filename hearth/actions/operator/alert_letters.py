"""Mails about alerts: one for a new alert, then one each week while the alert lasts."""

from msgspec.structs import replace

from hearth.actions.operator.alerts import settle_alerts
from hearth.actions.people.emails import confirmed_address
from hearth.actions.people.letters import post
from hearth.core.errors import Refused
from hearth.core.letters import Block, Button, written
from hearth.core.models.accounts import ACTIVE
from hearth.core.models.operators import Alert
from hearth.core.ports.mailer import Letter
from hearth.world.languages import texts_for
from hearth.world.world import World

DAY_MS = 86_400_000
"""Minimum time between two mails about a problem that comes and goes."""

REMINDER_MS = 7 * DAY_MS
"""Time between two mails about a problem that lasts."""

DELIVERY_HOURS = 72
"""Hours for which Hearth tries to deliver a mail about alerts."""


async def mail_alerts(world: World) -> None:
    """Send one mail with the alerts that are due to each operator with a confirmed address.

    An alert stays due until somebody gets it.
    """
    alerts, now_ms = world.alerts, world.wall_ms()
    due = [each for each in alerts.active() if _is_due(each, now_ms)]
    if not due or not world.mail.on:
        return
    reached = False
    for operator in await world.directory.operators():
        to = await confirmed_address(world, operator.id) if operator.disabled == ACTIVE else None
        if to is not None:
            reached |= await _send(world, operator.id, await _letter(world, operator.id, to, due))
    if reached:
        for each in due:
            alerts.note(replace(alerts.known[each.key], mailed_at_ms=now_ms))
        await settle_alerts(world)


def _is_due(alert: Alert, now_ms: int) -> bool:
    is_new = alert.mailed_at_ms < (alert.raised_at_ms or 0)
    # A clock that was ahead once must not silence an alert.
    return abs(now_ms - alert.mailed_at_ms) >= (DAY_MS if is_new else REMINDER_MS)


async def _letter(world: World, user_id: int, to: str, alerts: list[Alert]) -> Letter:
    texts, server = await texts_for(world, user_id), world.mail.name
    mail = texts.alert
    blocks: list[Block] = [each.format(server=server) for each in mail.text]
    for each in alerts:
        blocks += [each.text, f"→ {each.remedy}"]
    blocks.append(Button(mail.button, f"{world.settings.origin}/"))
    subject = mail.subject.format(server=server)
    return written(to, subject, blocks, foot=[mail.after], language=texts.language)


async def _send(world: World, user_id: int, letter: Letter) -> bool:
    """Queue a letter, or send it at once if the disk is full. Return whether that worked."""
    try:
        await post(world, user_id, letter, hours=DELIVERY_HOURS)
    except Refused:
        mailer = world.mail.mailer
        return mailer is not None and (await mailer.send(letter)).result != "later"
    return True
