"""Tracks the notifications that each browser shows, to stay within its limits on silent pushes.

A push that only dismisses a notification leaves nothing visible. Safari ends the subscription for
that, and Firefox does after a few. Chromium allows up to six a day, then shows a notice of its own.
Dismissals beyond the budget travel with the next visible push.
"""

from typing import Any

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.notifications.push.ports import Device, Notification
from hearth.core.notifications.push.providers import get_push_provider

MAX_DAILY_DISMISSALS = 2
"""Silent pushes that a Chromium browser gets within 24 hours."""

DAY_MS = 86_400_000

MAX_TAGS = 10
"""Tags that are remembered for one device, both shown and dismissed ones."""

MAX_DEVICES = 50_000


class _Tray(Struct):
    shown: dict[str, str] = {}
    """The kind of each notification that the device has received, by tag."""
    dismissed: dict[str, int] = {}
    """Tags that the device has yet to close, and when they were read."""
    silent_at_ms: tuple[int, ...] = ()


class TrayTracker:
    """The browsers that were notified last. Native apps have no such limits."""

    def __init__(self) -> None:
        self._trays: dict[int, _Tray] = {}

    def prepare(
        self, device: Device, notification: Notification, now_ms: int
    ) -> Notification | None:
        """Return the notification to send to a device, or None to skip it."""
        provider = get_push_provider(device.address)
        if device.way != "web_push" and provider != "apple":
            return notification
        tray = self._trays[device.id] = self._trays.pop(device.id, None) or _Tray()
        _trim(self._trays, MAX_DEVICES)
        if notification.kind == "read":
            if tray.shown.pop(notification.tag, None) is None or provider == "apple":
                return None
            tray.dismissed[notification.tag] = notification.at_ms
            _trim(tray.dismissed, MAX_TAGS)
            recent = [at_ms for at_ms in tray.silent_at_ms if now_ms - at_ms < DAY_MS]
            if provider == "mozilla" or len(recent) >= MAX_DAILY_DISMISSALS:
                return None
            tray.silent_at_ms = (*recent, now_ms)
        elif (
            provider == "apple"
            and notification.silent
            and tray.shown.get(notification.tag) == notification.kind
        ):
            return None  # iOS ignores tags, so an update would be a second notification.
        others = tuple(entry for entry in tray.dismissed.items() if entry[0] != notification.tag)
        return replace(notification, dismiss=others)

    def mark_delivered(self, device: Device, notification: Notification) -> None:
        """Record that the push service accepted a notification from `prepare`."""
        if (tray := self._trays.get(device.id)) is None:
            return
        for tag in (notification.tag, *dict(notification.dismiss)):
            tray.dismissed.pop(tag, None)
        if notification.kind != "read":
            tray.shown[notification.tag] = notification.kind
            _trim(tray.shown, MAX_TAGS)


def _trim(entries: dict[Any, Any], limit: int) -> None:
    if len(entries) > limit:
        del entries[next(iter(entries))]
