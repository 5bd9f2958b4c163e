"""Builds push payloads that fit the services' size limits."""

from typing import Any, Literal

from hearth.core.i18n.negotiation import get_translations
from hearth.core.notifications.push.ports import Notification
from hearth.core.serialization import encode
from hearth.core.text.unicode import truncate

TextPolicy = Literal["always", "encrypted", "never"]
"""The operator's policy for including names and message text in notifications."""

MAX_TITLE_LENGTH = 200
"""Maximum length of a title. Every character takes at most 6 bytes in JSON."""


def redact_notification(notification: Notification) -> tuple[str, str]:
    """Return a title and body without names or message text."""
    if notification.kind == "test":
        return notification.title, notification.body
    return get_translations(notification.language).notifications.hidden[
        notification.device_kind
    ], ""


def build_web_push_payload(
    notification: Notification, origin: str, max_bytes: int, *, text: bool = True
) -> bytes:
    """Build a Declarative Web Push payload, as JSON of exactly `max_bytes`.

    Safari displays it natively, and the web client's service worker handles it elsewhere. Long text
    is truncated, and short text is padded with spaces so that the length reveals nothing.
    """
    title, body = (
        (notification.title, notification.body) if text else redact_notification(notification)
    )
    fields: dict[str, Any] = {
        "title": truncate(title, MAX_TITLE_LENGTH),
        "body": body,
        "navigate": origin + notification.path,
        "tag": notification.tag,
        "silent": notification.silent,
        "timestamp": notification.at_ms,
        "data": {"kind": notification.device_kind},
        # iOS 18 reads the badge here, and later versions at the top level.
        "app_badge": notification.badge,
    }
    if notification.dismiss:
        fields["data"]["dismiss"] = dict(notification.dismiss)
    if notification.icon and text:
        fields["icon"] = origin + notification.icon
    content: dict[str, Any] = {
        "web_push": 8030,
        "notification": fields,
        "app_badge": notification.badge,
    }
    if notification.placeholder and text:
        fields["data"] |= {"encrypted": True, "placeholder": notification.placeholder}
        # Safari wakes the service worker only for a mutable push. Its versions differ on the place.
        fields["mutable"] = content["mutable"] = True
    payload = encode(content)
    while len(payload) > max_bytes and body:
        # Characters take one to six bytes here.
        surplus = (len(payload) - max_bytes) / len(encode(body))
        body = truncate(body, max(0, len(body) - int(len(body) * surplus) - 1))
        fields["body"] = f"{body.rstrip()}…" if body else ""
        payload = encode(content)
    if len(payload) > max_bytes and fields["data"].pop("dismiss", None):
        payload = encode(content)
    return payload.ljust(max_bytes)
