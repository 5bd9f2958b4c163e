"""Stored rows, requests and responses for push devices."""

from collections.abc import Iterable
from typing import Annotated, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.guilds.display_names import name_limits
from hearth.core.notifications.push.errors import delivery_error_name
from hearth.core.serialization import Form, timestamp
from hearth.core.validation import FormProblem

MAX_DEVICES = 20
"""Devices per user. A new one evicts the device with the least recently used session."""

MAX_ADDRESS_LENGTH = 2048
"""Maximum length of a push endpoint or token."""

PushProvider = Literal["web_push", "unified_push", "gcm"]
"""The kind of a push service. `gcm` is Discord's name for Firebase Cloud Messaging."""


class StoredDevice(Struct, frozen=True, gc=False, kw_only=True):
    """A registered device. `address` and `auth` are encrypted, because they allow sending to it.

    `login` is the hash of the token that registered the device. Revoking the token deletes the
    device. `mark` is a keyed hash of the address, which finds the device again.
    """

    id: int
    user_id: int
    login: bytes
    provider: str
    mark: bytes
    address: bytes
    key: str
    auth: bytes
    name: str
    created_at_ms: int


class DeviceUse(Struct, frozen=True, gc=False, kw_only=True):
    """A device's last successful delivery time, and the latest error since then."""

    device_id: int
    sent_at_ms: int | None = None
    fault: str | None = None


class DeviceKeys(Struct, kw_only=True):
    """The keys of a browser's push subscription, in base64url."""

    p256dh: Annotated[str, Meta(max_length=128)]
    auth: Annotated[str, Meta(max_length=64)]


class DevicePost(Form, kw_only=True):
    """Body of register_device. Discord's own clients send `provider` and `token` only."""

    provider: PushProvider
    token: Annotated[str, Meta(min_length=1, max_length=MAX_ADDRESS_LENGTH)]
    keys: DeviceKeys | UnsetType | None = UNSET
    name: Annotated[str, name_limits(0, 100)] | UnsetType | None = UNSET

    def problems(self) -> Iterable[FormProblem]:
        if self.provider == "web_push" and not self.keys:
            yield ("keys",), "BASE_TYPE_REQUIRED", "This field is required"


class DeviceDelete(Struct, kw_only=True):
    """Body of unregister_device. Other fields of register_device are ignored."""

    provider: PushProvider
    token: Annotated[str, Meta(min_length=1, max_length=MAX_ADDRESS_LENGTH)]


class DeviceObject(Struct, gc=False, kw_only=True):
    """A registered device. `fault` is the error message for the last failed notification.

    `fault_name` is its key, which clients can translate.
    """

    id: str
    provider: str
    name: str
    created_at: str
    last_sent_at: str | None
    fault: str | None
    fault_name: str | None


class DevicesObject(Struct, gc=False, kw_only=True):
    """A user's devices, and the key that browsers need to subscribe (RFC 8292)."""

    vapid_key: str
    devices: list[DeviceObject]


class DeviceTestObject(Struct, gc=False, kw_only=True):
    """The result of a test notification to one device."""

    id: str
    result: str
    reason: str
    reason_name: str | None


def device_object(device: StoredDevice, use: DeviceUse | None) -> DeviceObject:
    """Serialize a device for its owner."""
    sent_at_ms = None if use is None else use.sent_at_ms
    return DeviceObject(
        id=str(device.id),
        provider=device.provider,
        name=device.name,
        created_at=timestamp(device.created_at_ms),
        last_sent_at=None if sent_at_ms is None else timestamp(sent_at_ms),
        fault=None if use is None else use.fault,
        fault_name=None if use is None else delivery_error_name(use.fault),
    )
