"""Sets up the SMTP client and the email jobs."""

import asyncio
import logging
from typing import TYPE_CHECKING

from hearth.config import Config
from hearth.core.notifications.email.templates import truncate_line
from hearth.runtime.runtime import Runtime
from hearth.server.jobs import EMAIL_JOBS
from hearth.server.operator.service_alerts import alert_reporter
from hearth.server.operator.stored_settings import LiveSettings
from hearth.server.scheduler import start_job

if TYPE_CHECKING:
    from hearth.net.outbound.smtp import SmtpMailer

logger = logging.getLogger(__name__)


def create_smtp_client(config: Config) -> "SmtpMailer | None":
    """Return an SMTP client for `[mail]`, or None if email is off."""
    mail = config.mail
    if mail.server is None or mail.sender is None:
        return None
    # Only servers that send email need this module, which takes 0.1 s to load.
    from hearth.net.outbound.smtp import SmtpMailer, SmtpSettings

    return SmtpMailer(
        SmtpSettings(
            server=mail.server,
            sender=mail.sender,
            name=config.server.name,
            port=mail.port,
            tls=mail.tls,
            user=mail.user,
            password=mail.password,
        )
    )


def configure_email(config: Config, runtime: Runtime) -> None:
    """Let this server send email, if the operator has set a mail server."""
    server = runtime.email.mailer = create_smtp_client(config)
    report = alert_reporter(runtime, "mail")
    if server is None:
        report(None)
    else:
        server.health.connect(report)
    if runtime.email.is_enabled and config.http.public_url is None:
        logger.warning("http.public_url is not set, so links in emails open on this machine only")
    runtime.email.name = truncate_line(config.server.name)
    runtime.email.text_allowed = config.mail.text


def start_email_jobs(live: LiveSettings, runtime: Runtime) -> None:
    """Start the email jobs once an SMTP server is configured, and apply setting changes."""
    jobs: list[asyncio.Task[None]] = []

    def start() -> None:
        if runtime.email.is_enabled and not jobs:
            jobs.extend(start_job(runtime, job) for job in EMAIL_JOBS)

    def on_change(before: Config, after: Config) -> None:
        if (before.mail, before.server.name) != (after.mail, after.server.name):
            configure_email(after, runtime)
            start()

    start()
    live.hooks.append(on_change)
