"""Recognizes the push services of browsers by the address of a subscription."""

from urllib.parse import urlsplit

PROVIDERS = {
    "google": (".fcm.googleapis.com", ".android.googleapis.com", ".jmt17.google.com"),
    "mozilla": (".push.services.mozilla.com",),
    "apple": (".push.apple.com",),
    "microsoft": (".notify.windows.com",),
}
"""The domains of each provider."""


def host_of(address: str) -> str:
    """Return the host of a push service, or an empty text for a Firebase token."""
    return urlsplit(address).hostname or "" if "://" in address else ""


def provider_of(address: str) -> str | None:
    """Return a key of `PROVIDERS`, or None for other services."""
    host = f".{host_of(address)}"
    return next((name for name, domains in PROVIDERS.items() if host.endswith(domains)), None)
