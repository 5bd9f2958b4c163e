"""Notification delivery errors, each with a stable key and a message."""

import re
from typing import Final

DELIVERY_ERRORS: Final = {
    "no_way": "This server cannot reach this kind of device.",
    "no_answer": "The push service did not answer in time.",
    "server_error": "The server could not send it.",
    "address_refused": "This server does not send to that address.",
    "service_busy": "The push service is busy.",
    "too_many": "This person got too many notifications within a minute.",
    "unreachable": "The push service does not answer.",
    "unsubscribed": "The device has unsubscribed.",
    "service_limit": "The push service accepts no more notifications for now.",
    "no_contact": "The push service refused this server, because it has no contact address.",
    "key_refused": (
        "The push service refused the key of this server. Turn notifications off and on again on"
        " this device."
    ),
    "refused": "The push service refused the notification ({detail}).",
    "account_refused": "Google refused the service account of this server ({detail}).",
    "app_removed": "The app was removed from the device.",
    "google_limit": "Google accepts no more notifications for now.",
    "other_project": "The app on this device belongs to another Firebase project than this server.",
    "google_refused": "Google refused the notification ({detail}).",
    "mail_refused": "The mail server does not accept your address.",
}
"""Messages by key. Clients translate the keys, and the messages are stored, so change neither."""

_DETAIL: Final = re.compile(r" \([^()]*\)\.$")


def _strip_detail(text: str) -> str:
    return _DETAIL.sub("", text)


_NAMES: Final = {_strip_detail(text): name for name, text in DELIVERY_ERRORS.items()}


def delivery_error_name(text: str | None) -> str | None:
    """Return the key for an error message, including a previously stored one."""
    return None if text is None else _NAMES.get(_strip_detail(text))
