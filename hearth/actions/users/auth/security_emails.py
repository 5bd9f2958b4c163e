"""Security emails about new devices, password changes and new login methods."""

import logging
from datetime import UTC, datetime
from ipaddress import ip_address, ip_network
from typing import Literal

from hearth.actions.users.email_addresses import confirmed_address
from hearth.actions.users.email_queue import acquire_email_quota, enqueue_account_email
from hearth.core.encryption import keyed_hash
from hearth.core.notifications.email.models import KnownDevice
from hearth.core.notifications.email.templates import truncate_line
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.users.models import User
from hearth.core.users.settings import ClientLanguage
from hearth.core.users.user_agents import identify_client
from hearth.runtime.dispatch import dispatch
from hearth.runtime.languages import accept_language, texts_for
from hearth.runtime.outbox import Step
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import Scope, SystemUserScope

logger = logging.getLogger(__name__)

MAX_KNOWN_DEVICES = 50
"""Per user. The oldest are dropped first."""

DELIVERY_TIMEOUT_HOURS = 24


def notify_if_new_device(scope: Scope, user: User) -> None:
    """Warn a user by email if they log in from a new device. The login does not wait for it."""
    runtime = scope.runtime
    if runtime.email.is_enabled:
        names = ("agent", "properties", "address", "fingerprint", "language")
        facts = [str(scope.params.get(name, "")) for name in names]
        runtime.tasks.start(_check_device(runtime, user, *facts), name="login-mail")


def _network_prefix(address: str) -> str:
    """Return an address's wider network, within which home connections often change address."""
    try:
        ip = ip_address(address.partition("/")[0])
    except ValueError:
        return address
    return str(ip_network((ip, 16 if ip.version == 4 else 32), strict=False))


async def _check_device(
    runtime: Runtime,
    user: User,
    agent: str,
    properties: str,
    address: str,
    fingerprint: str,
    language: str,
) -> None:
    """Record a login's device, and send an email if it is new.

    Clients send a device ID as `fingerprint`. Without one, the user agent and network identify it.
    """
    learn = OPERATIONS["learn_locale"]
    await dispatch(runtime, learn, SYSTEM, {"user_id": user.id}, ClientLanguage(language=language))
    system, client = identify_client(agent, properties)

    def device_hash(text: str) -> bytes:
        return keyed_hash(runtime.settings.key, f"device {user.id}", text.encode())[:16]

    device = f"id {fingerprint}" if fingerprint else f"{system}|{client}|{_network_prefix(address)}"
    now = runtime.wall_ms()
    new = KnownDevice(user_id=user.id, hash=device_hash(device), seen_at_ms=now)
    # Earlier versions identified devices by user agent and address. Match such a row only once.
    old = device_hash(f"{system}|{client}|{address}")
    known_devices = await runtime.metadata.list_known_devices(user.id)
    is_known = any(row.hash in (new.hash, old) for row in known_devices)
    obsolete = [row for row in known_devices if row.hash == old != new.hash]
    await runtime.write([new], [*obsolete, *known_devices[MAX_KNOWN_DEVICES - 1 :]])
    to = await confirmed_address(runtime, user.id)
    if to is None or is_known:
        return
    if not await acquire_email_quota(runtime, user.id, "login", to):
        return
    texts = await texts_for(runtime, user.id, language)
    device = client or system or texts.unknown_device
    if client and system:
        device = texts.device.format(client=client, system=system)
    date = datetime.fromtimestamp(now // 1000, UTC).strftime(texts.date)
    form = texts.login_facts_address if address else texts.login_facts
    facts = truncate_line(form.format(device=device, address=address, date=date), 200)
    url = f"{runtime.settings.origin}/settings/sessions"
    await enqueue_account_email(
        runtime, user, to, texts, texts.login, url, hours=DELIVERY_TIMEOUT_HOURS, facts=facts
    )


def security_email_steps(
    scope: Scope, user_id: int, change: Literal["password", "login method"]
) -> list[Step]:
    """Return the follow-up that tells a user by email of a new password or login method."""
    params = {"user_id": user_id, "change": change, "language": accept_language(scope)}
    return [Step("send_security_email", params)] if scope.runtime.email.is_enabled else []


@operation(name="send_security_email")
async def send_security_email(scope: SystemUserScope, change: str) -> None:
    """Queue the email about a new password or login method."""
    notify = _notify_password_changed if change == "password" else notify_login_method_added
    for user in await scope.runtime.metadata.users([scope.aggregate.id]):
        await notify(scope, user)


async def _notify_password_changed(scope: Scope, user: User) -> None:
    """Tell a user by email that their password was changed."""
    runtime = scope.runtime
    to = await confirmed_address(runtime, user.id) if runtime.email.is_enabled else None
    if to is None or not await acquire_email_quota(runtime, user.id, "password", to):
        return
    texts = await texts_for(runtime, user.id, accept_language(scope))
    url = f"{runtime.settings.origin}/forgot"
    await enqueue_account_email(
        runtime, user, to, texts, texts.password_changed, url, hours=DELIVERY_TIMEOUT_HOURS
    )


async def notify_login_method_added(scope: Scope, user: User) -> None:
    """Tell a user by email that their account has a new passkey or a new link to a provider."""
    runtime = scope.runtime
    to = await confirmed_address(runtime, user.id) if runtime.email.is_enabled else None
    if to is None or not await acquire_email_quota(runtime, user.id, "way in", to):
        return
    texts = await texts_for(runtime, user.id, accept_language(scope))
    url = f"{runtime.settings.origin}/settings/security"
    await enqueue_account_email(
        runtime, user, to, texts, texts.way_added, url, hours=DELIVERY_TIMEOUT_HOURS
    )


async def notify_operator_reset(runtime: Runtime, user: User, operator_name: str) -> None:
    """Tell a user by email that an operator has created a link that sets their password."""
    to = await confirmed_address(runtime, user.id) if runtime.email.is_enabled else None
    if to is None:
        return
    # No rate limit: an attacker could exhaust it beforehand to suppress this email.
    texts = await texts_for(runtime, user.id)
    mail, url = texts.operator_reset, f"{runtime.settings.origin}/settings/security"
    await enqueue_account_email(
        runtime, user, to, texts, mail, url, hours=DELIVERY_TIMEOUT_HOURS, facts=operator_name
    )
