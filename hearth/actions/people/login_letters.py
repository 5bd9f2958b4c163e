"""Letters that warn a person: a log-in from a new device, a new password, a new way to log in."""

import logging
from datetime import UTC, datetime
from ipaddress import ip_address, ip_network

from hearth.actions.people.emails import confirmed_address
from hearth.actions.people.letters import may_post, post_about
from hearth.core.clients import client_of
from hearth.core.letters import one_line
from hearth.core.models.mail import KnownDevice
from hearth.core.models.settings import Spoken
from hearth.core.models.users import User
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.seal import keyed
from hearth.world.gate import call
from hearth.world.languages import spoken, texts_for
from hearth.world.scopes import Scope
from hearth.world.world import World

logger = logging.getLogger(__name__)

MOST_DEVICES = 50
"""Devices that are remembered of each person. The oldest are forgotten first."""

WARNING_HOURS = 24
"""Hours for which Hearth tries to deliver a warning."""


def watch_login(here: Scope, user: User) -> None:
    """Warn a person by mail if they log in from a new device. The log-in does not wait for it."""
    world = here.world
    if world.mail.on:
        names = ("agent", "properties", "address", "fingerprint", "language")
        facts = [str(here.params.get(name, "")) for name in names]
        world.tasks.start(_watch(world, user, *facts), name="login-mail")


def _network(address: str) -> str:
    """Return the large network of an address. Homes often get a new address in the same one."""
    try:
        ip = ip_address(address.partition("/")[0])
    except ValueError:
        return address
    return str(ip_network((ip, 16 if ip.version == 4 else 32), strict=False))


async def _watch(
    world: World,
    user: User,
    agent: str,
    properties: str,
    address: str,
    fingerprint: str,
    language: str,
) -> None:
    """Remember the device of a log-in, and send a mail if it is new.

    Clients send an ID of their device as `fingerprint`. Others are known by program and network.
    """
    learn = OPERATIONS["learn_locale"]
    await call(world, learn, SYSTEM, {"user_id": user.id}, Spoken(language=language))
    system, client = client_of(agent, properties)

    def mark(text: str) -> bytes:
        return keyed(world.settings.key, f"device {user.id}", text.encode())[:16]

    device = f"id {fingerprint}" if fingerprint else f"{system}|{client}|{_network(address)}"
    now = world.wall_ms()
    new = KnownDevice(user_id=user.id, hash=mark(device), seen_at_ms=now)
    # Earlier versions knew devices by program and address. Such an entry stands for one device.
    old = mark(f"{system}|{client}|{address}")
    known = await world.directory.known_devices(user.id)
    is_known = any(each.hash in (new.hash, old) for each in known)
    gone = [each for each in known if each.hash == old != new.hash]
    await world.write([new], [*gone, *known[MOST_DEVICES - 1 :]])
    to = await confirmed_address(world, user.id)
    if to is None or is_known:
        return
    if not may_post(world, user.id, "login", to):
        return
    texts = await texts_for(world, user.id, language)
    device = client or system or texts.unknown_device
    if client and system:
        device = texts.device.format(client=client, system=system)
    date = datetime.fromtimestamp(now // 1000, UTC).strftime(texts.date)
    form = texts.login_facts_address if address else texts.login_facts
    facts = one_line(form.format(device=device, address=address, date=date), 200)
    url = f"{world.settings.origin}/settings/sessions"
    await post_about(world, user, to, texts, texts.login, url, hours=WARNING_HOURS, facts=facts)


async def tell_of_password(here: Scope, user: User) -> None:
    """Tell a person by mail that their password was changed."""
    world = here.world
    to = await confirmed_address(world, user.id) if world.mail.on else None
    if to is None or not may_post(world, user.id, "password", to):
        return
    texts = await texts_for(world, user.id, spoken(here))
    url = f"{world.settings.origin}/forgot"
    await post_about(world, user, to, texts, texts.password_changed, url, hours=WARNING_HOURS)


async def tell_of_way_in(here: Scope, user: User) -> None:
    """Tell a person by mail that their account has a new passkey or a new link to a provider."""
    world = here.world
    to = await confirmed_address(world, user.id) if world.mail.on else None
    if to is None or not may_post(world, user.id, "way in", to):
        return
    texts = await texts_for(world, user.id, spoken(here))
    url = f"{world.settings.origin}/settings/security"
    await post_about(world, user, to, texts, texts.way_added, url, hours=WARNING_HOURS)


async def tell_of_operator(world: World, user: User, operator_name: str) -> None:
    """Tell a person by mail that an operator has created a link that sets their password."""
    to = await confirmed_address(world, user.id) if world.mail.on else None
    if to is None:
        return
    # No limit applies: somebody could use it up beforehand, to keep this mail from going out.
    texts = await texts_for(world, user.id)
    mail, url = texts.operator_reset, f"{world.settings.origin}/settings/security"
    await post_about(world, user, to, texts, mail, url, hours=WARNING_HOURS, facts=operator_name)
