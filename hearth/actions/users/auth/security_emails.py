"""Security emails about new devices, password changes and new login methods."""

import logging
from datetime import UTC, datetime
from ipaddress import ip_address, ip_network
from typing import Literal

from msgspec import Struct

from hearth.actions.users.email_addresses import confirmed_address
from hearth.actions.users.email_queue import (
    acquire_email_quota,
    prepare_account_email,
    store_email,
)
from hearth.core.encryption import keyed_hash
from hearth.core.notifications.email.models import KnownDevice
from hearth.core.notifications.email.templates import truncate_line
from hearth.core.notifications.models import (
    PREFERENCES_SETTING_KIND,
    find_time_zone,
    parse_preferences,
)
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.outbox import SealedBody
from hearth.core.users.models import User
from hearth.core.users.settings import ClientLanguage
from hearth.core.users.user_agents import identify_client
from hearth.runtime.dispatch import dispatch
from hearth.runtime.follow_ups import is_retry, seal_body, unseal_body
from hearth.runtime.languages import accept_language, texts_for
from hearth.runtime.outbox import Step
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import Scope, SystemUserScope

logger = logging.getLogger(__name__)

MAX_KNOWN_DEVICES = 50
"""Per user. The oldest are dropped first."""

DELIVERY_TIMEOUT_HOURS = 24


class LoginFacts(Struct):
    """When and from where a user logged in."""

    at_ms: int
    agent: str
    properties: str
    address: str
    fingerprint: str
    language: str


def login_facts(scope: Scope) -> LoginFacts:
    """Describe the device that has sent a request."""
    names = ("agent", "properties", "address", "fingerprint", "language")
    return LoginFacts(scope.runtime.wall_ms(), *(str(scope.params.get(name, "")) for name in names))


def new_device_steps(runtime: Runtime, user_id: int, facts: LoginFacts) -> list[Step]:
    """Return the follow-up that warns a user by email if they log in from a new device."""
    if not runtime.email.is_enabled:
        return []
    return [Step("check_login_device", {"user_id": user_id}, seal_body(runtime, facts))]


def _network_prefix(address: str) -> str:
    """Return an address's wider network, within which home connections often change address."""
    try:
        ip = ip_address(address.partition("/")[0])
    except ValueError:
        return address
    return str(ip_network((ip, 16 if ip.version == 4 else 32), strict=False))


# On a crash: an outbox entry repeats the step.
@operation()
async def check_login_device(scope: SystemUserScope, user_id: int, body: SealedBody) -> None:
    """Record a login's device, and send an email if it is new.

    Clients send a device ID as `fingerprint`. Without one, the user agent and network identify it.
    """
    runtime, login = scope.runtime, unseal_body(scope.runtime, body, LoginFacts)
    address, fingerprint, language = login.address, login.fingerprint, login.language
    (user,) = await runtime.metadata.users([user_id]) or (None,)
    if user is None or user.is_deleted:
        return
    handler = OPERATIONS["learn_locale"].handler
    await dispatch(
        runtime, handler, SYSTEM, {"user_id": user.id}, ClientLanguage(language=language)
    )
    system, client = identify_client(login.agent, login.properties)

    def device_hash(text: str) -> bytes:
        return keyed_hash(runtime.settings.key, f"device {user.id}", text.encode())[:16]

    device = f"id {fingerprint}" if fingerprint else f"{system}|{client}|{_network_prefix(address)}"
    new = KnownDevice(user_id=user.id, hash=device_hash(device), seen_at_ms=login.at_ms)
    # Earlier versions identified devices by user agent and address. Match such a row only once.
    old = device_hash(f"{system}|{client}|{address}")
    known_devices = await runtime.metadata.list_known_devices(user.id)
    is_known = any(row.hash in (new.hash, old) for row in known_devices)
    obsolete = [row for row in known_devices if row.hash == old != new.hash]
    obsolete += known_devices[MAX_KNOWN_DEVICES - 1 :]
    if is_known or (to := await _acquire_recipient(scope, "login")) is None:
        await runtime.write([new], obsolete)
        return
    texts = await texts_for(runtime, user.id, language)
    device = client or system or texts.unknown_device
    if client and system:
        device = texts.device.format(client=client, system=system)
    preferences = parse_preferences(
        await runtime.metadata.setting(user.id, PREFERENCES_SETTING_KIND)
    )
    zone = find_time_zone(preferences.time_zone) or UTC
    moment = datetime.fromtimestamp(login.at_ms // 1000, zone)
    date = moment.strftime(f"{texts.notifications.day}, {texts.notifications.time}")
    form = texts.login_facts_address if address else texts.login_facts
    facts = truncate_line(form.format(device=device, address=address, date=date), 200)
    url = f"{runtime.settings.origin}/settings/sessions"
    email = prepare_account_email(
        runtime, user, to, texts, texts.login, url, hours=DELIVERY_TIMEOUT_HOURS, facts=facts
    )
    await runtime.write([new, email], obsolete)
    runtime.email.wakeup.set()


async def _acquire_recipient(scope: SystemUserScope, kind: str) -> str | None:
    """Return the user's confirmed address, unless it is rate limited.

    Retries are exempt. Otherwise, a short outage would use up the limit and drop the warning.
    """
    runtime, user_id = scope.runtime, scope.aggregate.id
    to = await confirmed_address(runtime, user_id) if runtime.email.is_enabled else None
    if to is None or is_retry(scope) or await acquire_email_quota(runtime, user_id, kind, to):
        return to
    return None


def security_email_steps(
    scope: Scope, user_id: int, change: Literal["password", "login method"]
) -> list[Step]:
    """Return the follow-up that tells a user by email of a new password or login method."""
    params = {"user_id": user_id, "change": change, "language": accept_language(scope)}
    return [Step("send_security_email", params)] if scope.runtime.email.is_enabled else []


@operation()
async def send_security_email(scope: SystemUserScope, change: str) -> None:
    """Queue the email about a new password or login method."""
    runtime, is_password = scope.runtime, change == "password"
    if (to := await _acquire_recipient(scope, "password" if is_password else "way in")) is None:
        return
    (user,) = await runtime.metadata.users([scope.aggregate.id])
    texts = await texts_for(runtime, user.id, accept_language(scope))
    mail = texts.password_changed if is_password else texts.way_added
    url = runtime.settings.origin + ("/forgot" if is_password else "/settings/security")
    email = prepare_account_email(runtime, user, to, texts, mail, url, hours=DELIVERY_TIMEOUT_HOURS)
    await store_email(runtime, email)


async def notify_operator_reset(runtime: Runtime, user: User, operator_name: str) -> None:
    """Tell a user by email that an operator has created a link that sets their password."""
    to = await confirmed_address(runtime, user.id) if runtime.email.is_enabled else None
    if to is None:
        return
    # No rate limit: an attacker could exhaust it beforehand to suppress this email.
    texts = await texts_for(runtime, user.id)
    mail, url = texts.operator_reset, f"{runtime.settings.origin}/settings/security"
    email = prepare_account_email(
        runtime, user, to, texts, mail, url, hours=DELIVERY_TIMEOUT_HOURS, facts=operator_name
    )
    await store_email(runtime, email)
