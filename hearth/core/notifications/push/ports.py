"""The interface for push transports, and the types that they exchange."""

from typing import Literal, Protocol

from msgspec import Struct


class Notification(Struct, frozen=True, gc=False, kw_only=True, omit_defaults=True):
    """One notification. On a device, it replaces the earlier one with the same `tag`."""

    tag: str
    title: str
    body: str
    path: str
    """The page that a click opens, such as `/channels/1/2/3`."""
    kind: Literal["message", "mention", "dm", "call", "reminder", "read", "test"]
    """`read` says that everything under this tag was read elsewhere."""
    at_ms: int
    badge: int = 0
    """The user's unread mention and DM count, for the app badge."""
    silent: bool = False
    icon: str = ""
    """The path of the sender's image."""
    guild_id: int = 0
    channel_id: int = 0
    message_id: int = 0
    language: str = "en"
    dismiss: tuple[tuple[str, int], ...] = ()
    """Other tags that were read elsewhere, and when. The device closes their notifications."""
    is_missed_call: bool = False
    """A missed call is delivered like a DM."""
    placeholder: str = ""
    """The part of `body` that the device may replace with an encrypted message's text."""

    @property
    def device_kind(self) -> str:
        """The kind that devices are told."""
        return "missed_call" if self.is_missed_call else self.kind

    @property
    def is_urgent(self) -> bool:
        """Return whether the device should wake up for it."""
        return self.kind in ("mention", "dm", "call", "reminder", "test")


class Device(Struct, frozen=True, gc=False, kw_only=True):
    """A device that a user registered, with the address that its push service gave it.

    The address and `auth` are secrets: anyone who knows them can send to the device.
    """

    id: int
    user_id: int
    way: str
    address: str
    key: str = ""
    auth: str = ""
    name: str = ""


class DeliveryResult(Struct, frozen=True, gc=False, kw_only=True):
    """The result of a delivery attempt.

    `gone` means that the device must be removed. `later` means that the service is busy or
    unreachable. `refused` is a permanent failure. `reason` is a human-readable message.
    """

    result: Literal["sent", "gone", "later", "refused"]
    wait_s: float = 0.0
    reason: str = ""
    remedy: str = ""
    """Advice for the operator, if the service has rejected the server and not the device."""


class PushTransport(Protocol):
    """Delivers notifications through one type of push service."""

    async def send(self, device: Device, notification: Notification) -> DeliveryResult:
        """Send a notification to one device. Service failures are returned, never raised."""
        ...
