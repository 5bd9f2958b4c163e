"""Makes the connection to the mail server from the settings."""

import asyncio
import logging
from typing import TYPE_CHECKING

from hearth.actions.notifications.digests import run_digests
from hearth.actions.people.letters import run_queue
from hearth.config import Config
from hearth.core.letters import one_line
from hearth.server.service_alerts import reporter
from hearth.server.stored_settings import LiveSettings
from hearth.world.world import World

if TYPE_CHECKING:
    from hearth.net.outside.mail import Smtp

logger = logging.getLogger(__name__)


def mail_server(config: Config) -> "Smtp | None":
    """Return the mail server of the section `[mail]`, or None if mail is off."""
    mail = config.mail
    if mail.server is None or mail.sender is None:
        return None
    # Only servers that send mail need this module, which takes 0.1 s to load.
    from hearth.net.outside.mail import MailAccount, Smtp

    return Smtp(
        MailAccount(
            server=mail.server,
            sender=mail.sender,
            name=config.server.name,
            port=mail.port,
            tls=mail.tls,
            user=mail.user,
            password=mail.password,
        )
    )


def open_mail(config: Config, world: World) -> None:
    """Let this server send mail, if the operator has set a mail server."""
    server = world.mail.mailer = mail_server(config)
    report = reporter(world, "mail")
    if server is None:
        report(None)
    else:
        server.health.connect(report)
    if world.mail.on and config.http.public_url is None:
        logger.warning("public_url is not set, so links in mails open on this machine only")
    world.mail.name = one_line(config.server.name)
    world.mail.text_allowed = config.mail.text


def keep_mailing(live: LiveSettings, world: World) -> None:
    """Run the jobs that send mail once there is a mail server, and follow its settings."""
    jobs: list[asyncio.Task[None]] = []

    def start() -> None:
        if world.mail.on and not jobs:
            jobs.append(world.tasks.start(run_queue(world), name="letters"))
            jobs.append(world.tasks.start(run_digests(world), name="digests"))

    def follow(before: Config, now: Config) -> None:
        if (before.mail, before.server.name) != (now.mail, now.server.name):
            open_mail(now, world)
            start()

    start()
    live.hooks.append(follow)
