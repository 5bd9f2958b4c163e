"""Sets up the push transports."""

import logging
from functools import partial
from pathlib import Path
from urllib.parse import urlsplit

from hearth.actions.notifications.push.devices import DeliveryRecorder
from hearth.config import Config
from hearth.core.operator.models import AlertText
from hearth.net.outbound.push.fcm import ServiceAccount, read_service_account
from hearth.net.outbound.push.ipc import PushSenderConfig
from hearth.net.outbound.push.sender import PushSender
from hearth.runtime.periodic import run_periodically
from hearth.runtime.runtime import Runtime
from hearth.server.notifications.push_alerts import AlertingTransport
from hearth.server.operator.service_alerts import alert_reporter

logger = logging.getLogger(__name__)


ACCOUNT_POLL_INTERVAL_S = 10.0
"""How often the Firebase service account file is read again."""


def configure_push(config: Config, runtime: Runtime) -> PushSender:
    """Fill `runtime.notifications.push_transports` with the push services.

    Close the returned sender at the end.
    """
    services = _PushServices(config, runtime)
    runtime.notifications.start_sender = services.sender.start
    if (file := config.push.fcm_account) is None:
        alert_reporter(runtime, "push-firebase")(None)
    else:
        load = partial(services.load_account, file)
        load()
        reloads = run_periodically("firebase-account", ACCOUNT_POLL_INTERVAL_S, load)
        runtime.tasks.start(reloads, name="firebase-account")
    return services.sender


class _PushServices:
    """This process's sender, and the Firebase account that it uses."""

    def __init__(self, config: Config, runtime: Runtime) -> None:
        self._config = config
        self._runtime = runtime
        self._account: ServiceAccount | None = None
        self._has_failed = False
        self.sender = PushSender(self._build_sender_config)
        alerting = AlertingTransport(runtime, self.sender, config.outside.allowed_hosts)
        self._transport = DeliveryRecorder(runtime).wrap(alerting)
        for name in ("web_push", "unified_push"):
            runtime.notifications.push_transports[name] = self._transport

    def load_account(self, file: Path) -> None:
        """Use the account in a file if it is new. An unusable file leaves a working one in use."""
        report = alert_reporter(self._runtime, "push-firebase")
        try:
            account = read_service_account(file, self._account)
        except (OSError, ValueError) as error:
            if not self._has_failed:
                logger.error(
                    "could not load Firebase service account file=%s reason=%s", file, error
                )
            self._has_failed = True
            if self._account is None:
                text = f"{file} is not a readable Firebase service account file."
                report(AlertText(text, "Fix the file. Hearth loads it automatically."))
            return
        self._has_failed = False
        if account != self._account:
            self._account = account
            self.sender.reload()
            self._runtime.notifications.push_transports["gcm"] = self._transport
            report(None)

    def _build_sender_config(self) -> PushSenderConfig:
        config = self._config
        settings = self._runtime.settings
        return PushSenderConfig(
            key=settings.key,
            origin=settings.origin,
            contact=settings.push_contact,
            text=config.push.content,
            account=self._account,
            allowed_hosts=config.outside.allowed_hosts,
            proxy=config.outside.proxy,
            level=logging.getLogger("hearth").getEffectiveLevel(),
        )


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
