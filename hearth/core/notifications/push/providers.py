"""Identifies a browser's push provider from its subscription URL."""

from urllib.parse import urlsplit

PROVIDER_DOMAINS = {
    "google": (".fcm.googleapis.com", ".android.googleapis.com", ".jmt17.google.com"),
    "mozilla": (".push.services.mozilla.com",),
    "apple": (".push.apple.com",),
    "microsoft": (".notify.windows.com",),
}
"""The domains of each provider."""


def get_push_host(address: str) -> str:
    """Return the host of a push service, or an empty string for a Firebase token."""
    return urlsplit(address).hostname or "" if "://" in address else ""


def get_push_provider(address: str) -> str | None:
    """Return a key of `PROVIDER_DOMAINS`, or None for other services."""
    host = f".{get_push_host(address)}"
    return next(
        (name for name, domains in PROVIDER_DOMAINS.items() if host.endswith(domains)), None
    )
