"""Sets up the push transports."""

import logging
from urllib.parse import urlsplit

from hearth.actions.notifications.push.devices import DeliveryRecorder
from hearth.config import Config
from hearth.core.operator.models import AlertText
from hearth.net.outbound.push.fcm import read_service_account
from hearth.net.outbound.push.ipc import PushSenderConfig
from hearth.net.outbound.push.sender import PushSender
from hearth.runtime.runtime import Runtime
from hearth.server.notifications.push_alerts import AlertingTransport
from hearth.server.operator.service_alerts import alert_reporter

logger = logging.getLogger(__name__)


def configure_push(config: Config, runtime: Runtime) -> PushSender:
    """Fill `runtime.notifications.push_transports` with the push services.

    Close the returned sender at the end.
    """
    sender, names = _open_sender(config, runtime)
    transport = AlertingTransport(runtime, sender, config.outside.allowed_hosts)
    runtime.notifications.push_transports |= dict.fromkeys(
        names, DeliveryRecorder(runtime).wrap(transport)
    )
    runtime.notifications.start_sender = sender.start
    problem = None
    if config.push.fcm_account is not None and "gcm" not in names:
        problem = AlertText(
            f"{config.push.fcm_account} is not a readable Firebase service account file.",
            "Check push.fcm_account, and restart the server.",
        )
    alert_reporter(runtime, "push-firebase")(problem)
    return sender


def _open_sender(config: Config, runtime: Runtime) -> tuple[PushSender, list[str]]:
    """Return this process's sender, and the names of the transports that it supports."""
    push, account = config.push, None
    if push.fcm_account is not None:
        try:
            account = read_service_account(push.fcm_account)
        except (OSError, ValueError) as error:
            logger.error("could not load Firebase service account file=%s reason=%s",
                         push.fcm_account, error)  # fmt: skip

    def begin() -> PushSenderConfig:
        return PushSenderConfig(
            key=runtime.settings.key,
            origin=runtime.settings.origin,
            contact=runtime.settings.push_contact,
            text=push.content,
            account=account,
            allowed_hosts=config.outside.allowed_hosts,
            proxy=config.outside.proxy,
            level=logging.getLogger("hearth").getEffectiveLevel(),
        )

    return PushSender(begin), ["web_push", "unified_push", *(() if account is None else ("gcm",))]


def get_push_contact(config: Config) -> str | None:
    """Return the operator's contact for push services: an email address, or a domain with HTTPS.

    A port or path in the URL would be refused.
    """
    if config.push.contact is not None:
        return f"mailto:{config.push.contact}"
    url = urlsplit(config.http.public_url or "")
    host = url.hostname or ""
    last = host.rpartition(".")[2]
    is_domain = "." in host and last.isascii() and last.isalpha()
    local = last in ("local", "lan", "localhost", "internal", "home")
    return f"https://{host}" if url.scheme == "https" and is_domain and not local else None
