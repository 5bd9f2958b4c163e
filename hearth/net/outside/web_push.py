"""Web Push (RFC 8030, 8291, 8292) to browsers, and to phones through UnifiedPush."""

import asyncio
import logging
import re
from collections.abc import Mapping
from importlib import import_module
from typing import Any

from yarl import URL

from hearth.actions.notifications.push_keys import private_key
from hearth.core.ports.ways import Device, Notice, Sent
from hearth.core.push_faults import FAULTS
from hearth.core.push_providers import host_of, provider_of
from hearth.core.seal import keyed
from hearth.net.outside.encryption import encrypt
from hearth.net.outside.notification_text import TextRule, declared
from hearth.net.outside.services import Answer, Place, Services

logger = logging.getLogger(__name__)

TEXT_BYTES = 2048
"""Length of every notification before encryption. Push services must accept 3,993 bytes."""

SHORT_BYTES = 512
"""Length without text, for a service that refuses `TEXT_BYTES`."""

KEEP_S, KEEP_CALL_S = 86_400, 60
"""How long a push service keeps a notification for a device that is off."""

SIGNED_S, RENEW_S = 12 * 3600, 6 * 3600
"""How long a signature is valid, and how long it is used. Services accept 24 hours at most."""

WARN_S = 3600
"""Interval at which the log repeats that a service refuses notifications."""

NO_CONTACT = "mailto:nobody@localhost"
"""The contact of a server without one. Google and Mozilla accept it, and Apple does not."""

_WNS_HEADERS = {
    "Content-Type": "application/octet-stream",
    "X-WNS-Type": "wns/raw",
    "X-WNS-Cache-Policy": "cache",
}
"""Microsoft's service takes raw notifications in this type only. The policy must match the TTL."""

_OTHER_KEY = re.compile(r"mismatch|not correspond|not match")
"""The device has subscribed with another key of the server."""

_BAD_SIGNATURE = re.compile(r'jwt|vapid|authorization ?header|"errno": ?109')
"""The service refuses the server's signature, which all its devices share."""

_CHECK_SIGNATURE = "Set contact in section [push] to a real email address, and check the clock."


class WebPush:
    """Sends to the push service that a browser or an app has chosen."""

    def __init__(
        self, place: Place, services: Services, contact: str | None, text: TextRule
    ) -> None:
        self._place = place
        self._services = services
        self._contact = contact
        self._text: TextRule = text
        self._signer: Any = None
        self._signed: dict[str, tuple[float, Mapping[str, str]]] = {}
        self._warned: dict[str, float] = {}

    async def send(self, device: Device, notice: Notice) -> Sent:
        """Send a notification to one device."""
        if host_of(device.address).endswith(".invalid"):  # Chromium's mark of a removed address.
            return Sent(result="gone", reason=FAULTS["unsubscribed"])
        if self._signer is None:
            # The first import runs in a thread, so that `encrypt` does not stall the event loop.
            await asyncio.to_thread(import_module, "pywebpush")
            vapid = await asyncio.to_thread(import_module, "py_vapid")
            self._signer = vapid.Vapid02(private_key(self._place.settings.key))
        answer = await self._post(device, notice, TEXT_BYTES, text=self._may_tell(device))
        if isinstance(answer, Answer) and answer.status == 413:
            answer = await self._post(device, notice, SHORT_BYTES, text=False)
        return answer if isinstance(answer, Sent) else self._meaning(device, answer)

    def _may_tell(self, device: Device) -> bool:
        """Return whether names and text may be sent. Without keys, the service could read them."""
        return self._text == "always" or (self._text == "encrypted" and bool(device.key))

    async def _post(
        self, device: Device, notice: Notice, length: int, *, text: bool
    ) -> Answer | Sent:
        def make() -> tuple[Mapping[str, str], bytes]:
            body = declared(notice, self._place.settings.origin, length, text=text)
            headers = {
                "TTL": str(KEEP_CALL_S if notice.kind == "call" else KEEP_S),
                "Urgency": "high" if notice.urgent else "normal",
                "Topic": self._topic(device, notice),
                "Content-Type": "application/notification+json",
                **self._authorization(device.address),
            }
            if provider_of(device.address) == "microsoft":
                headers |= _WNS_HEADERS
            if device.key:
                headers["Content-Encoding"] = "aes128gcm"
                body = encrypt(body, device.key, device.auth)
            return headers, body

        return await self._services.post(device, device.address, make)

    def _topic(self, device: Device, notice: Notice) -> str:
        """Return the name under which the service replaces an undelivered notification.

        It tells the service nothing about the channel. The limit is 32 characters.
        """
        tag = f"{device.id} {notice.tag}".encode()
        return keyed(self._place.settings.key, "push topic", tag).hex()[:32]

    def _authorization(self, address: str) -> Mapping[str, str]:
        """Return the signature for a service. All of its subscriptions share one for hours."""
        origin, wall = str(URL(address, encoded=True).origin()), self._place.clock.wall()
        until, headers = self._signed.get(origin, (0.0, {}))
        if not wall < until <= wall + RENEW_S:  # The clock may have been set back.
            claims = {
                "aud": origin,
                "exp": int(wall) + SIGNED_S,
                "sub": self._contact or NO_CONTACT,
            }
            headers = self._signer.sign(claims)
            self._signed = {key: each for key, each in self._signed.items() if each[0] > wall}
            self._signed[origin] = wall + RENEW_S, headers
        return headers

    def _warn(self, host: str, status: int) -> None:
        """Log that a service refuses notifications, once an hour."""
        now = self._place.clock.now()
        if self._warned.get(host, 0.0) > now:
            return
        self._warned = {key: until for key, until in self._warned.items() if until > now}
        self._warned[host] = now + WARN_S
        logger.warning("push refused host=%s status=%d", host, status)

    def _meaning(self, device: Device, answer: Answer) -> Sent:
        """Return what the answer of a push service means for the device."""
        status = answer.status
        said = f"{answer.detail} {answer.body.decode(errors='replace').lower()}"
        if answer.throttled:
            return Sent(result="later", wait_s=answer.wait_s, reason=FAULTS["service_limit"])
        if 200 <= status < 300 and "dropped" not in answer.detail:
            return Sent(result="sent")
        if status == 410 and re.search("domain.*blocked", said):
            reason = FAULTS["refused"].format(detail="domain blocked")
            return Sent(result="gone", reason=reason, remedy="Ask Microsoft to lift the block.")
        if status in (404, 410) or "baddevicetoken" in said:
            return Sent(result="gone", reason=FAULTS["unsubscribed"])
        if "idletimeout" in said:
            return Sent(result="later", reason=FAULTS["no_answer"])
        self._warn(host_of(device.address), status)
        if _OTHER_KEY.search(said):
            return Sent(result="refused", reason=FAULTS["key_refused"])
        remedy = _CHECK_SIGNATURE if _BAD_SIGNATURE.search(said) else ""
        if status in (401, 403) and self._contact is None:
            reason = FAULTS["no_contact"]
        elif status in (401, 403) and not remedy:
            reason = FAULTS["key_refused"]
        else:
            detail = "dropped" if status < 300 else f"status {status}"
            reason = FAULTS["refused"].format(detail=detail)
        return Sent(result="refused", reason=reason, remedy=remedy)
