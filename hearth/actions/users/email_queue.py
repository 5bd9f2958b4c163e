"""A persistent queue of account emails, with retries.

Emails can contain password reset links, so they are stored encrypted.
"""

import logging
from contextlib import suppress

import msgspec
from msgspec.structs import replace

from hearth.core.encryption import keyed_hash, unseal
from hearth.core.errors import ApiError
from hearth.core.i18n.texts import AccountEmailTexts, Translations
from hearth.core.notifications.email.models import MAX_EMAIL_DELAY_MS, QueuedEmail
from hearth.core.notifications.email.ports import OutgoingEmail
from hearth.core.notifications.email.templates import brand_email, render_account_email
from hearth.core.operations import SYSTEM, operation
from hearth.core.retry import backoff_s
from hearth.core.text.addresses import deliverable_email
from hearth.core.users.models import User
from hearth.runtime.dispatch import dispatch
from hearth.runtime.partitions import NotLeaderError
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import SystemUserScope

logger = logging.getLogger(__name__)

HOUR_S = 3600

MAX_HOURLY_PER_ADDRESS = 5

MAX_HOURLY_PER_USER = 20

BATCH_SIZE = 20

INITIAL_RETRY_DELAY_S, MAX_RETRY_DELAY_S = 30, 900
"""Bounds of the exponential backoff."""

POLL_INTERVAL_S = 15.0
"""A new email wakes the queue earlier."""


def hash_email_address(runtime: Runtime, address: str) -> bytes:
    """Return the keyed hash for looking up an address, ignoring case and Punycode."""
    return keyed_hash(
        runtime.settings.key, "mail address", deliverable_email(address).lower().encode()
    )


async def acquire_email_quota(runtime: Runtime, user_id: int, kind: str, address: str) -> bool:
    """Charge the user's and the address's rate limits. Return whether the email may be sent."""
    sent, now, scale = runtime.counters.letters, runtime.clock.now(), runtime.settings.scale
    key = kind, hash_email_address(runtime, address).hex()
    return not (
        await runtime.counters.use(sent, key, max(1, int(MAX_HOURLY_PER_ADDRESS * scale)), now)
        or await runtime.counters.use(sent, user_id, max(1, int(MAX_HOURLY_PER_USER * scale)), now)
    )


async def enqueue_email(
    runtime: Runtime, user_id: int, email: OutgoingEmail, *, hours: int
) -> None:
    """Queue an email. It is dropped if it cannot be delivered within `hours`."""
    await store_email(runtime, _seal_email(runtime, user_id, email, hours))


def _seal_email(runtime: Runtime, user_id: int, email: OutgoingEmail, hours: int) -> QueuedEmail:
    id, now = runtime.make_id(), runtime.wall_ms()
    payload = msgspec.json.encode(email)
    return QueuedEmail(
        id=id,
        user_id=user_id,
        content=runtime.seal(f"letter {id}", payload),
        due_at_ms=now,
        expires_at_ms=now + hours * HOUR_S * 1000,
    )


# On a crash: a job repeats the step.
async def store_email(runtime: Runtime, row: QueuedEmail) -> None:
    """Queue a prepared email."""
    await runtime.write([row])
    if runtime.leads(row.user_id):
        runtime.email.wakeup.set()
    else:  # Waiting would let the response time reveal that an address has an account.
        runtime.tasks.start(_wake_leader(runtime, row.user_id), name="wake-email-queue")


# On a crash: a job repeats the step.
async def _wake_leader(runtime: Runtime, user_id: int) -> None:
    with suppress(ApiError):  # The leader also polls.
        await dispatch(runtime, wake_email_queue, SYSTEM, {"user_id": user_id})


@operation()
async def wake_email_queue(scope: SystemUserScope) -> None:
    """Tell the user's leader, which sends all their emails, that one is due."""
    scope.runtime.email.wakeup.set()


def prepare_account_email(
    runtime: Runtime,
    user: User,
    to: str,
    texts: Translations,
    template: AccountEmailTexts,
    url: str,
    *,
    hours: int,
    facts: str = "",
) -> QueuedEmail:
    """Render an account email, for `store_email` or the transaction of the change it reports."""
    email = render_account_email(
        to,
        template,
        url,
        language=texts.language,
        user=user.username,
        server=runtime.email.name,
        facts=facts,
    )
    email = brand_email(email, runtime.settings.identity, runtime.settings.origin, texts)
    return _seal_email(runtime, user.id, email, hours)


async def send_due_emails(runtime: Runtime) -> int:
    """Send due emails, and return how many the mail server accepted."""
    accepted = 0
    while rows := await runtime.metadata.list_due_emails(
        runtime.wall_ms(), BATCH_SIZE, runtime.jobs.partitions
    ):
        for row in rows:
            with suppress(NotLeaderError):
                async with runtime.jobs.step(row.user_id):
                    accepted += await _send_email(runtime, row)
    return accepted


async def _send_email(runtime: Runtime, row: QueuedEmail) -> bool:
    """Try to send an email, then remove or reschedule it."""
    mailer, done = runtime.email.mailer, runtime.email.sent_ids
    if row.id in done:
        await runtime.write([], [row])
        done.discard(row.id)
        return False
    payload = unseal(runtime.settings.key, f"letter {row.id}", row.content)
    if mailer is None or payload is None or row.expires_at_ms <= runtime.expiry_clock.now_ms():
        logger.warning("email expired id=%d tries=%d", row.id, row.tries)
        await runtime.write([], [row])
        return False
    email = msgspec.json.decode(payload, type=OutgoingEmail)
    sent = await mailer.send(replace(email, id=str(row.id)))
    if sent.result == "later":
        delay_s = backoff_s(row.tries, INITIAL_RETRY_DELAY_S, MAX_RETRY_DELAY_S, sent.wait_s)
        due = runtime.wall_ms() + min(int(delay_s * 1000), MAX_EMAIL_DELAY_MS)
        await runtime.write([replace(row, due_at_ms=due, tries=row.tries + 1)])
        return False
    done.add(row.id)
    await runtime.write([], [row])
    done.discard(row.id)
    return sent.result == "sent"
