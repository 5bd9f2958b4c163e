"""Web Push (RFC 8030, 8291, 8292) to browsers, and to phones through UnifiedPush."""

import asyncio
import logging
import re
from collections.abc import Mapping
from importlib import import_module
from typing import Any

from yarl import URL

from hearth.actions.notifications.push.vapid import vapid_private_key
from hearth.core.encryption import keyed_hash
from hearth.core.notifications.push.errors import DELIVERY_ERRORS
from hearth.core.notifications.push.ports import DeliveryResult, Device, Notification
from hearth.core.notifications.push.providers import get_push_host, get_push_provider
from hearth.net.outbound.push.client import PushContext, PushHttpClient, PushServiceResponse
from hearth.net.outbound.push.encryption import encrypt
from hearth.net.outbound.push.payload import TextPolicy, build_web_push_payload

logger = logging.getLogger(__name__)

PAYLOAD_BYTES = 2048
"""Length of every notification before encryption. Push services must accept 3,993 bytes."""

FALLBACK_PAYLOAD_BYTES = 512
"""Payload size without text, for services that reject `PAYLOAD_BYTES`."""

PUSH_TTL_S, CALL_TTL_S = 86_400, 60
"""How long a push service keeps a notification for an offline device."""

SIGNATURE_TTL_S, SIGNATURE_REFRESH_S = 12 * 3600, 6 * 3600
"""How long a signature is valid, and how long it is used. Services accept 24 hours at most."""

WARNING_INTERVAL_S = 3600
"""Minimum time between rejection warnings for one service."""

DEFAULT_CONTACT = "mailto:nobody@example.com"
"""Used if no contact is configured. Apple rejects a placeholder with a local domain."""

_WNS_HEADERS = {
    "Content-Type": "application/octet-stream",
    "X-WNS-Type": "wns/raw",
    "X-WNS-Cache-Policy": "cache",
}
"""Microsoft's service takes raw notifications in this type only. The policy must match the TTL."""

_KEY_MISMATCH = re.compile(r"mismatch|not correspond|not match")
"""The device subscribed with a different VAPID key."""

_BAD_SIGNATURE = re.compile(r'jwt|vapid|authorization ?header|"errno": ?109')
"""The service rejects the server's signature, which all its devices share."""

_CHECK_SIGNATURE = "Set push.contact to a real email address, and check the clock."


class WebPushTransport:
    """Sends to the push service that a browser or an app has chosen."""

    def __init__(
        self, context: PushContext, client: PushHttpClient, contact: str | None, text: TextPolicy
    ) -> None:
        self._context = context
        self._client = client
        self._contact = contact
        self._text_policy: TextPolicy = text
        self._signer: Any = None
        self._signatures: dict[str, tuple[float, Mapping[str, str]]] = {}
        self._warned: dict[str, float] = {}

    async def send(self, device: Device, notification: Notification) -> DeliveryResult:
        """Send a notification to one device."""
        if get_push_host(device.address).endswith(
            ".invalid"
        ):  # Chromium's marker for a removed subscription.
            return DeliveryResult(result="gone", reason=DELIVERY_ERRORS["unsubscribed"])
        if self._signer is None:
            # The first import runs in a thread, so that `encrypt` does not stall the event loop.
            await asyncio.to_thread(import_module, "pywebpush")
            vapid = await asyncio.to_thread(import_module, "py_vapid")
            self._signer = vapid.Vapid02(vapid_private_key(self._context.settings.key))
        response = await self._post(
            device, notification, PAYLOAD_BYTES, text=self._can_include_text(device)
        )
        if isinstance(response, PushServiceResponse) and response.status == 413:
            response = await self._post(device, notification, FALLBACK_PAYLOAD_BYTES, text=False)
        return (
            response
            if isinstance(response, DeliveryResult)
            else self._interpret_response(device, response)
        )

    def _can_include_text(self, device: Device) -> bool:
        """Return whether names and text may be sent. Without keys, the service could read them."""
        return self._text_policy == "always" or (
            self._text_policy == "encrypted" and bool(device.key)
        )

    async def _post(
        self, device: Device, notification: Notification, length: int, *, text: bool
    ) -> PushServiceResponse | DeliveryResult:
        def build_request() -> tuple[Mapping[str, str], bytes]:
            body = build_web_push_payload(
                notification, self._context.settings.origin, length, text=text
            )
            headers = {
                "TTL": str(CALL_TTL_S if notification.kind == "call" else PUSH_TTL_S),
                "Urgency": "high" if notification.is_urgent else "normal",
                "Topic": self._topic(device, notification),
                "Content-Type": "application/notification+json",
                **self._authorization(device.address),
            }
            if get_push_provider(device.address) == "microsoft":
                headers |= _WNS_HEADERS
            if device.key:
                headers["Content-Encoding"] = "aes128gcm"
                body = encrypt(body, device.key, device.auth)
            return headers, body

        return await self._client.post(device, device.address, build_request)

    def _topic(self, device: Device, notification: Notification) -> str:
        """Return the Topic header, which lets the service replace an undelivered notification.

        It reveals nothing about the channel, and is limited to 32 characters.
        """
        tag = f"{device.id} {notification.tag}".encode()
        return keyed_hash(self._context.settings.key, "push topic", tag).hex()[:32]

    def _authorization(self, address: str) -> Mapping[str, str]:
        """Return the VAPID headers for a service. They are cached for hours per origin."""
        origin, wall = str(URL(address, encoded=True).origin()), self._context.clock.wall()
        until, headers = self._signatures.get(origin, (0.0, {}))
        if not wall < until <= wall + SIGNATURE_REFRESH_S:  # The clock may have been set back.
            claims = {
                "aud": origin,
                "exp": int(wall) + SIGNATURE_TTL_S,
                "sub": self._contact or DEFAULT_CONTACT,
            }
            headers = self._signer.sign(claims)
            self._signatures = {
                key: entry for key, entry in self._signatures.items() if entry[0] > wall
            }
            self._signatures[origin] = wall + SIGNATURE_REFRESH_S, headers
        return headers

    def _warn(self, host: str, status: int) -> None:
        """Log that a service rejects notifications, once an hour."""
        now = self._context.clock.now()
        if self._warned.get(host, 0.0) > now:
            return
        self._warned = {key: until for key, until in self._warned.items() if until > now}
        self._warned[host] = now + WARNING_INTERVAL_S
        logger.warning("push refused host=%s status=%d", host, status)

    def _interpret_response(self, device: Device, response: PushServiceResponse) -> DeliveryResult:
        """Convert a push service's response to a delivery result."""
        status = response.status
        text = f"{response.detail} {response.body.decode(errors='replace').lower()}"
        if response.is_throttled:
            return DeliveryResult(
                result="later", wait_s=response.wait_s, reason=DELIVERY_ERRORS["service_limit"]
            )
        if 200 <= status < 300 and "dropped" not in response.detail:
            return DeliveryResult(result="sent")
        if status == 410 and re.search("domain.*blocked", text):
            reason = DELIVERY_ERRORS["refused"].format(detail="domain blocked")
            return DeliveryResult(
                result="gone", reason=reason, remedy="Ask Microsoft to lift the block."
            )
        if status in (404, 410) or "baddevicetoken" in text:
            return DeliveryResult(result="gone", reason=DELIVERY_ERRORS["unsubscribed"])
        if "idletimeout" in text:
            return DeliveryResult(result="later", reason=DELIVERY_ERRORS["no_answer"])
        self._warn(get_push_host(device.address), status)
        if _KEY_MISMATCH.search(text):
            return DeliveryResult(result="refused", reason=DELIVERY_ERRORS["key_refused"])
        remedy = _CHECK_SIGNATURE if _BAD_SIGNATURE.search(text) else ""
        if status in (401, 403) and self._contact is None:
            reason = DELIVERY_ERRORS["no_contact"]
        elif status in (401, 403) and not remedy:
            reason = DELIVERY_ERRORS["key_refused"]
        else:
            detail = "dropped" if status < 300 else f"status {status}"
            reason = DELIVERY_ERRORS["refused"].format(detail=detail)
        return DeliveryResult(result="refused", reason=reason, remedy=remedy)
