"""Push device registration. A device is tied to the login session that registered it."""

import asyncio
import base64
import binascii
import logging
from urllib.parse import urlsplit

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.notifications.push.badge import with_badge
from hearth.actions.notifications.push.vapid import is_p256_point, vapid_public_key
from hearth.actions.users.settings import adopt_client_locale
from hearth.core.encryption import keyed_hash, unseal
from hearth.core.errors import UNAUTHORIZED, ApiError, invalid_form
from hearth.core.idempotency import Action
from hearth.core.notifications.push.errors import DELIVERY_ERRORS, delivery_error_name
from hearth.core.notifications.push.models import (
    MAX_DEVICES,
    DeviceDelete,
    DeviceKeys,
    DevicePost,
    DevicesObject,
    DeviceTestObject,
    DeviceUse,
    StoredDevice,
    device_object,
)
from hearth.core.notifications.push.ports import DeliveryResult, Device, Notification, PushTransport
from hearth.core.operations import operation
from hearth.core.ports.errors import ConflictError, failure_reason
from hearth.core.rate_limits import Rate
from hearth.runtime.languages import accept_language, texts_for
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope

logger = logging.getLogger(__name__)

AUTH_BYTES = 16
"""Length of the secret in a browser's subscription (RFC 8291)."""

RESULT_FLUSH_DELAY_S = 2.0
"""How long delivery results are buffered, so that they are written in batches."""


async def load_devices(runtime: Runtime, user_id: int) -> list[Device]:
    """Return the user's devices for which this server has a transport."""
    devices = [
        _decrypt_device(runtime, device) for device in await runtime.metadata.list_devices(user_id)
    ]
    return [
        device
        for device in devices
        if device is not None and device.way in runtime.notifications.push_transports
    ]


async def delete_device(runtime: Runtime, device: Device) -> None:
    """Delete a device whose push service says that it is gone."""
    for other in await runtime.metadata.list_devices(device.user_id):
        if other.id == device.id:
            await runtime.write([], [other])


# On a crash: docs/develop/side-effects.md lists the exception.
class DeliveryRecorder:
    """Buffers and stores the latest delivery result for each device."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._pending: dict[int, tuple[Device, DeliveryResult, int]] = {}

    def wrap(self, transport: PushTransport) -> PushTransport:
        """Wrap a transport so that its results are recorded."""
        return _RecordingTransport(self, transport)

    def add(self, device: Device, delivery: DeliveryResult) -> None:
        """Buffer a result for the next flush."""
        if delivery.result == "gone":
            return
        if not self._pending:
            self._runtime.tasks.start(self._flush(), name="device-uses")
        self._pending[device.id] = device, delivery, self._runtime.wall_ms()

    async def _flush(self) -> None:
        await asyncio.sleep(RESULT_FLUSH_DELAY_S)
        new, self._pending = self._pending, {}
        uses: list[DeviceUse] = []
        for device, delivery, at_ms in new.values():
            if delivery.result == "sent":
                uses.append(DeviceUse(device_id=device.id, sent_at_ms=at_ms))
            else:
                before = await self._runtime.metadata.get_device_uses(device.user_id)
                existing = before.get(device.id) or DeviceUse(device_id=device.id)
                uses.append(replace(existing, fault=delivery.reason))
        try:
            await self._runtime.write(uses)
        except ApiError as error:
            logger.warning("%s, push results lost=%d", failure_reason(error), len(uses))


class _RecordingTransport(Struct):
    recorder: DeliveryRecorder
    transport: PushTransport

    async def send(self, device: Device, notification: Notification) -> DeliveryResult:
        """Send a notification to one device."""
        delivery = await self.transport.send(device, notification)
        self.recorder.add(device, delivery)
        return delivery


@operation("GET", "/users/@me/devices", extension=True)
async def list_devices(scope: HumanScope) -> DevicesObject:
    """List the caller's devices, and return the VAPID key that browsers subscribe with."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    uses = await runtime.metadata.get_device_uses(caller_id)
    devices = await runtime.metadata.list_devices(caller_id)
    return DevicesObject(
        vapid_key=vapid_public_key(runtime.settings.key),
        devices=[device_object(device, uses.get(device.id)) for device in devices],
    )


@operation(
    "POST", "/users/@me/devices", rate=Rate(30, per=60), status=204, lock="call", extension=True
)
async def register_device(scope: HumanScope, body: DevicePost) -> None:
    """Register a device for push notifications until the caller's session ends.

    Registration is idempotent, so clients repeat it on every start.
    """
    runtime, caller_id = scope.runtime, scope.caller.user_id
    _validate_device(body)
    await adopt_client_locale(scope, caller_id, accept_language(scope))
    key, address_hash = runtime.settings.key, _hash_address(runtime, body.provider, body.token)
    devices = await runtime.metadata.list_devices(caller_id)
    existing = next((device for device in devices if device.mark == address_hash), None)
    id = runtime.make_id() if existing is None else existing.id
    keys = body.keys or DeviceKeys(p256dh="", auth="")
    device = StoredDevice(
        id=id,
        user_id=caller_id,
        login=scope.caller.token,
        provider=body.provider,
        mark=address_hash,
        address=runtime.seal(f"device {id}", body.token.encode()),
        key=keys.p256dh,
        auth=runtime.seal(f"auth {id}", keys.auth.encode()),
        name=body.name or "",
        created_at_ms=runtime.wall_ms() if existing is None else existing.created_at_ms,
    )
    evicted: list[StoredDevice] = []
    if body.provider == "web_push":
        # All accounts in a browser share one push endpoint. The latest login takes it over.
        evicted = [
            other
            for other in await runtime.metadata.list_devices_by_address(address_hash)
            if other.user_id != caller_id
        ]
    if existing is not None and not evicted:
        # Encryption is randomized, so ignore the ciphertext when checking for changes.
        same_auth = unseal(key, f"auth {id}", existing.auth) == keys.auth.encode()
        if same_auth and existing == replace(device, address=existing.address, auth=existing.auth):
            return
    if existing is None and len(devices) >= MAX_DEVICES:
        uses = await runtime.metadata.token_uses(caller_id)
        devices.sort(key=lambda other: (uses.get(other.login, other.created_at_ms), other.id))
        evicted += devices[: len(devices) - MAX_DEVICES + 1]
    try:
        await runtime.write([device], evicted)
    except ConflictError as error:
        raise ApiError(UNAUTHORIZED) from error  # The login has just ended.


@operation(
    "DELETE", "/users/@me/devices", rate=Rate(30, per=60), status=204, lock="call", extension=True
)
async def unregister_device(scope: HumanScope, body: DeviceDelete) -> None:
    """Stop notifications to a device. Nothing happens if the device is unknown."""
    runtime = scope.runtime
    address_hash = _hash_address(runtime, body.provider, body.token)
    existing = await runtime.metadata.list_devices(scope.caller.user_id)
    matches = [device for device in existing if device.mark == address_hash]
    if matches:
        await runtime.write([], matches)


@operation("POST", "/users/@me/devices/test", rate=Rate(5, per=60), extension=True, retry=Action())
async def notify_my_devices(scope: HumanScope) -> list[DeviceTestObject]:
    """Send a test notification to each of the caller's devices, and return the results."""
    return await send_test_notification(scope.runtime, scope.caller.user_id)


async def send_test_notification(runtime: Runtime, user_id: int) -> list[DeviceTestObject]:
    """Send a test notification to each device of a user, and return the results."""
    texts = await texts_for(runtime, user_id)
    notification = Notification(
        tag="test",
        title=texts.notifications.test,
        body=texts.notifications.test_text,
        path="/",
        kind="test",
        at_ms=runtime.wall_ms(),
        language=texts.language,
    )
    notification = await with_badge(runtime, user_id, notification)
    devices = await runtime.metadata.list_devices(user_id)
    return await asyncio.gather(
        *(_test_device(runtime, device, notification) for device in devices)
    )


async def _test_device(
    runtime: Runtime, stored: StoredDevice, notification: Notification
) -> DeviceTestObject:
    """Send a notification to one device, and return the result."""
    device = _decrypt_device(runtime, stored)
    if device is None or device.way not in runtime.notifications.push_transports:
        delivery = DeliveryResult(result="refused", reason=DELIVERY_ERRORS["no_way"])
    else:
        delivery = await runtime.notifications.push_transports[device.way].send(
            device, notification
        )
        if delivery.result == "gone":
            await delete_device(runtime, device)
    return DeviceTestObject(
        id=str(stored.id),
        result=delivery.result,
        reason=delivery.reason,
        reason_name=delivery_error_name(delivery.reason),
    )


def _decrypt_device(runtime: Runtime, stored: StoredDevice) -> Device | None:
    """Return a device with its secrets, or None if they were encrypted with another key."""
    key = runtime.settings.key
    address = unseal(key, f"device {stored.id}", stored.address)
    auth = unseal(key, f"auth {stored.id}", stored.auth)
    if address is None or auth is None:
        return None
    return Device(
        id=stored.id,
        user_id=stored.user_id,
        way=stored.provider,
        address=address.decode(),
        key=stored.key,
        auth=auth.decode(),
        name=stored.name,
    )


def _hash_address(runtime: Runtime, provider: str, address: str) -> bytes:
    return keyed_hash(runtime.settings.key, "device address", f"{provider} {address}".encode())


def _validate_device(body: DevicePost) -> None:
    """Reject malformed push endpoints and keys."""
    if body.provider != "gcm" and not _is_url(body.token):
        raise invalid_form((("token",), "URL_TYPE_INVALID_URL", "Not a well formed URL."))
    if body.keys:
        if not is_p256_point(_decode_base64url(body.keys.p256dh)):
            message = "Must be a point of the curve P-256 in base64url."
            raise invalid_form((("keys", "p256dh"), "KEY_INVALID", message))
        if len(_decode_base64url(body.keys.auth)) != AUTH_BYTES:
            message = f"Must be {AUTH_BYTES} bytes in base64url."
            raise invalid_form((("keys", "auth"), "BASE_TYPE_BAD_LENGTH", message))


def _is_url(text: str) -> bool:
    try:
        parts = urlsplit(text)
        port = parts.port
    except ValueError:
        return False
    plain = text.isascii() and text.isprintable() and " " not in text
    return (
        plain
        and parts.scheme in ("https", "http")
        and bool(parts.hostname)
        and port != 0
        and parts.username is None
        and not parts.fragment
    )


def _decode_base64url(text: str) -> bytes:
    """Decode base64url, returning empty bytes for invalid input."""
    try:
        padded = text.rstrip("=") + "=" * (-len(text.rstrip("=")) % 4)
        # Clients send either alphabet. With `altchars`, Python 3.15 deprecates "+" and "/".
        standard = padded.replace("-", "+").replace("_", "/")
        return base64.b64decode(standard, validate=True)
    except (binascii.Error, ValueError):
        return b""
