"""Doctor checks for push notifications: `hearth doctor push`."""

from typing import Any

from hearth.commands.doctor.findings import Finding
from hearth.config import Config

_SERVICES = {"web_push": "browser", "unified_push": "UnifiedPush", "gcm": "Firebase"}


def check_https(config: Config) -> list[Finding]:
    """Check that browsers can subscribe at all."""
    url = config.http.public_url
    if config.tls.certificate is not None or (url is not None and url.startswith("https://")):
        return []
    text = "HTTPS is not configured. Browsers offer notifications only on localhost."
    remedy = "Set tls.names, or use a proxy with HTTPS. See docs/install/https.md."
    return [Finding("https", "warning", text, remedy)]


def check_contact(contact: str | None) -> list[Finding]:
    """Check that push services get a contact."""
    if contact is not None:
        return [Finding("contact", "ok", f"Your contact address for push services is {contact}.")]
    return [
        Finding(
            "contact",
            "warning",
            "No contact address is set, so Apple may refuse notifications to iPhones and Safari.",
            "Set push.contact to your email address, then restart Hearth.",
            advice="contact",
        )
    ]


def check_account(config: Config) -> list[Finding]:
    """Check the service account for Firebase, if there is one."""
    file = config.push.fcm_account
    if file is None:
        return []
    from hearth.net.outbound.push.fcm import read_service_account

    try:
        account = read_service_account(file)
    except (OSError, ValueError) as error:
        reason = error.strerror if isinstance(error, OSError) else "it is not a service account"
        remedy = "Download a new key in the Firebase console: Project settings → Service accounts."
        return [Finding("firebase", "trouble", f"{file} cannot be used: {reason}.", remedy)]
    return [Finding("firebase", "ok", f"Apps in project {account.project_id} can register.")]


def check_devices(user: str, devices: list[dict[str, Any]]) -> list[Finding]:
    """Report the test notification to each device of a user."""
    if not devices:
        text = f"{user} has no device registered for push notifications."
        remedy = (
            "Turn them on under Settings → Notifications. If they are on, that page shows what is"
            " missing."
        )
        return [Finding("devices", "trouble", text, remedy)]
    findings: list[Finding] = []
    for device in devices:
        name = f"{device['name'] or 'A device'} ({_SERVICES[device['provider']]})"
        if device["result"] == "sent":
            text = f"{name}: the push service accepted the notification."
            findings.append(Finding("device", "ok", text))
            continue
        remedy = "Try again later, and check that this machine can reach other servers over HTTPS."
        if device["result"] == "gone":
            remedy = "Hearth has unregistered this device. Turn its notifications on again."
        elif device["result"] == "refused":
            remedy = "See the server log for details, and docs/operate/push.md."
        findings.append(Finding("device", "trouble", f"{name}: {device['reason']}", remedy))
    return findings
