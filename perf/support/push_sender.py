"""Prints the CPU time per push in µs: `push_sender.py hearth|plain URL COUNT`.

`hearth` uses the server's push transport. `plain` is a loop over pywebpush's `webpush`.
"""

import asyncio
import sys
import time
from typing import Any
from urllib.parse import urlsplit

import uvloop
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from py_vapid import Vapid02
from py_vapid.utils import b64urlencode
from pywebpush import webpush

from hearth.core.notifications.push.ports import Device, Notification
from hearth.net.outbound.policy import OutboundPolicy
from hearth.net.outbound.push.client import PushHttpClient
from hearth.net.outbound.push.web_push import PAYLOAD_BYTES, WebPushTransport
from hearth.util.clock import SystemClock

CONTACT = "mailto:owner@example.org"
CONCURRENCY = 500
"""Notifications that wait at the same time."""


class StubRuntime:
    """The parts of a runtime that sending needs."""

    class settings:  # noqa: N801 - an attribute of Runtime
        key = bytes(32)
        origin = "https://chat.example.org"

    clock = SystemClock()


def subscriptions(url: str, count: int) -> list[dict[str, Any]]:
    """Return subscriptions of different devices with the same keys."""
    point = ec.generate_private_key(ec.SECP256R1()).public_key()
    key = b64urlencode(point.public_bytes(Encoding.X962, PublicFormat.UncompressedPoint))
    keys = {"p256dh": key, "auth": b64urlencode(bytes(16))}
    return [{"endpoint": f"{url}/push/{i}", "keys": dict(keys)} for i in range(count)]


async def hearth(url: str, count: int) -> float:
    """Return the CPU seconds for sending through Hearth."""
    services = PushHttpClient(OutboundPolicy([urlsplit(url).netloc]), StubRuntime.clock)
    way: Any = WebPushTransport(StubRuntime, services, CONTACT, "encrypted")  # pyright: ignore[reportArgumentType]
    notice = Notification(tag="c1", title="Ann", body="Hi", path="/", kind="dm", at_ms=1)
    devices = [
        Device(id=i, user_id=i, way="web_push", address=item["endpoint"],
               key=item["keys"]["p256dh"], auth=item["keys"]["auth"])
        for i, item in enumerate(subscriptions(url, count))
    ]  # fmt: skip
    await way.send(devices[0], notice)  # Loads the libraries.
    start = time.process_time()
    for i in range(0, count, CONCURRENCY):
        sent = await asyncio.gather(
            *(way.send(item, notice) for item in devices[i : i + CONCURRENCY])
        )
        assert {item.result for item in sent} == {"sent"}
    spent = time.process_time() - start
    await services.close()
    return spent


def plain(url: str, count: int) -> float:
    """Return the CPU seconds for a loop over `webpush`."""
    vapid = Vapid02()
    vapid.generate_keys()
    start = time.process_time()
    for item in subscriptions(url, count):
        webpush(item, " " * PAYLOAD_BYTES, vapid, {"sub": CONTACT}, ttl=86_400)
    return time.process_time() - start


if __name__ == "__main__":
    _, kind, address, number = sys.argv
    total = int(number)
    cpu_s = plain(address, total) if kind == "plain" else uvloop.run(hearth(address, total))
    print(cpu_s / total * 1e6)
