"""Opens the ways to notify people who have no client open."""

import logging
from urllib.parse import urlsplit

from msgspec import Struct

from hearth.actions.notifications.devices import Results
from hearth.config import Config
from hearth.core.models.operators import Problem
from hearth.core.ports.helpers import NoHelper
from hearth.core.ports.ways import Device, Notice, Sent
from hearth.net.outside.fcm import read_account
from hearth.net.outside.orders import Begin
from hearth.net.outside.sender import Sender
from hearth.server.push_alerts import PushAlerts
from hearth.server.service_alerts import reporter
from hearth.world.world import World

logger = logging.getLogger(__name__)


def open_ways(config: Config, world: World) -> Sender:
    """Fill `world.ways` with the push services. Close the returned sender at the end."""
    sender, names = open_sender(config, world)
    way = PushAlerts(world, _Shared(world, sender), config.outside.allowed_hosts)
    world.ways |= dict.fromkeys(names, Results(world).of(way))
    problem = None
    if config.push.fcm_account is not None and "gcm" not in names:
        problem = Problem(
            f"{config.push.fcm_account} is not a readable Firebase service account file.",
            "Check fcm_account in section [push], and restart the server.",
        )
    reporter(world, "push-firebase")(problem)
    return sender


class _Shared(Struct):
    """Sends through another node if one helps, and otherwise through `own`."""

    world: World
    own: Sender

    async def send(self, device: Device, notice: Notice) -> Sent:
        """Send a notification to one device."""
        if notice.dismiss:  # A node of an earlier version would refuse this field.
            return await self.own.send(device, notice)
        try:
            return await self.world.helpers.send(device, notice)
        except NoHelper:
            return await self.own.send(device, notice)


def open_sender(config: Config, world: World) -> tuple[Sender, list[str]]:
    """Return the sender of this process, and the names of the ways that it knows."""
    push, account = config.push, None
    if push.fcm_account is not None:
        try:
            account = read_account(push.fcm_account)
        except (OSError, ValueError) as error:
            logger.error("no service account for Firebase file=%s reason=%s",
                         push.fcm_account, error)  # fmt: skip

    def begin() -> Begin:
        return Begin(
            key=world.settings.key,
            origin=world.settings.origin,
            contact=world.settings.push_contact,
            text=push.content,
            account=account,
            allowed_hosts=config.outside.allowed_hosts,
            proxy=config.outside.proxy,
            level=logging.getLogger("hearth").getEffectiveLevel(),
        )

    return Sender(begin), ["web_push", "unified_push", *(() if account is None else ("gcm",))]


def push_contact(config: Config) -> str | None:
    """Return the operator's contact for push services: an e-mail address, or a domain with HTTPS.

    A port or path in the URL would be refused.
    """
    if config.push.contact is not None:
        return f"mailto:{config.push.contact}"
    url = urlsplit(config.http.public_url or "")
    host = url.hostname or ""
    last = host.rpartition(".")[2]
    named = "." in host and last.isascii() and last.isalpha()
    local = last in ("local", "lan", "localhost", "internal", "home")
    return f"https://{host}" if url.scheme == "https" and named and not local else None
