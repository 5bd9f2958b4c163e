"""Keeps each user's browser trays in one place: the user's leader.

In a cluster, a channel's leader sends its notifications, and knows nothing of the other leaders'.
It therefore has the user's leader complete each one first, if that leader is reachable.
"""

import asyncio
from contextlib import suppress
from typing import TypeVar

from msgspec import Struct

from hearth.core.errors import ApiError
from hearth.core.notifications.push.ports import Device, Notification
from hearth.core.operations import SYSTEM, Handler, operation
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import SystemUserScope

T = TypeVar("T")

CALL_TIMEOUT_S = 2.0
"""Shorter than a failover, because each waiting call blocks one of the outbox's slots."""


class DevicePush(Struct):
    """A notification for one device."""

    device: Device
    notification: Notification


async def prepare_push(runtime: Runtime, push: DevicePush) -> Notification | None:
    """Return the notification to send to a device, or None to skip it."""
    if runtime.has_peers:
        with suppress(ApiError, TimeoutError):
            return await _call_users_leader(runtime, complete_push, push)
    return runtime.notifications.trays.prepare(push.device, push.notification, runtime.wall_ms())


async def confirm_push(runtime: Runtime, push: DevicePush) -> None:
    """Record that the push service accepted a notification from `prepare_push`."""
    if runtime.leads(push.device.user_id):
        runtime.notifications.trays.mark_delivered(push.device, push.notification)
        return
    with suppress(ApiError, TimeoutError):
        await _call_users_leader(runtime, record_push, push)


# On a crash: docs/develop/side-effects.md lists the exception.
async def _call_users_leader(runtime: Runtime, handler: Handler[T], push: DevicePush) -> T:
    params = {"user_id": push.device.user_id}
    async with asyncio.timeout(CALL_TIMEOUT_S):
        return await dispatch(runtime, handler, SYSTEM, params, push)


@operation()
async def complete_push(scope: SystemUserScope, body: DevicePush) -> Notification | None:
    """Apply the browser's limits to a notification."""
    runtime, notification = scope.runtime, body.notification
    return runtime.notifications.trays.prepare(body.device, notification, runtime.wall_ms())


@operation()
async def record_push(scope: SystemUserScope, body: DevicePush) -> None:
    """Record that a device shows a notification."""
    scope.runtime.notifications.trays.mark_delivered(body.device, body.notification)
