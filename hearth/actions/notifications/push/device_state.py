"""Keeps each user's badge count and browser trays in one place: the user's leader.

In a cluster, a channel's leader sends its notifications, and knows nothing of the other leaders'.
It therefore has the user's leader complete each one first. That is best effort: a notification with
a wrong badge is better than none.
"""

import asyncio
from contextlib import suppress
from typing import Any

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.errors import ApiError
from hearth.core.notifications.formatting import channel_tag
from hearth.core.notifications.push.ports import Device, Notification
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import SystemUserScope
from hearth.runtime.state.notifications import ChannelBadge

CALL_TIMEOUT_S = 2.0
"""Shorter than a failover, because each waiting call blocks one of the outbox's slots."""

MAX_BADGE_USERS, MAX_BADGE_CHANNELS = 50_000, 100


class DevicePush(Struct):
    """A notification for one device, and the badge counts that its sender knows."""

    device: Device
    notification: Notification
    badges: list[ChannelBadge] = []


async def prepare_push(runtime: Runtime, push: DevicePush) -> Notification | None:
    """Return the notification to send to a device, or None to skip it."""
    if runtime.has_peers:
        with suppress(ApiError, TimeoutError):
            return await _call_users_leader(runtime, "complete_push", push)
    return runtime.notifications.trays.prepare(push.device, push.notification, runtime.wall_ms())


async def confirm_push(runtime: Runtime, push: DevicePush) -> None:
    """Record that the push service accepted a notification from `prepare_push`."""
    if runtime.leads(push.device.user_id):
        runtime.notifications.trays.mark_delivered(push.device, push.notification)
        return
    with suppress(ApiError, TimeoutError):
        await _call_users_leader(runtime, "record_push", push)


async def _call_users_leader(runtime: Runtime, name: str, push: DevicePush) -> Any:
    params = {"user_id": push.device.user_id}
    async with asyncio.timeout(CALL_TIMEOUT_S):
        return (await dispatch(runtime, OPERATIONS[name], SYSTEM, params, push)).value


@operation(name="complete_push")
async def complete_push(scope: SystemUserScope, body: DevicePush) -> Notification | None:
    """Add other leaders' channels to a notification's badge, and apply the browser's limits."""
    runtime, notification = scope.runtime, body.notification
    others = await _update_badges(runtime, body)
    if notification.kind != "call":
        notification = replace(notification, badge=notification.badge + others)
    return runtime.notifications.trays.prepare(body.device, notification, runtime.wall_ms())


@operation(name="record_push")
async def record_push(scope: SystemUserScope, body: DevicePush) -> None:
    """Record that a device shows a notification."""
    scope.runtime.notifications.trays.mark_delivered(body.device, body.notification)


async def _update_badges(runtime: Runtime, push: DevicePush) -> int:
    """Store the sender's badge counts, and return the sum of all others that are still unread."""
    by_user, user_id = runtime.notifications.badges, push.device.user_id
    reported = {badge.channel_id for badge in push.badges}
    read: dict[int, int] = {}
    if any(badge.channel_id not in reported for badge in by_user.get(user_id, ())):
        # A channel's leader may have changed, and would then never report that it was read.
        states = await runtime.metadata.read_states(user_id)
        read = {state.channel_id: state.last_message_id for state in states}
    others = [
        badge
        for badge in by_user.pop(user_id, ())
        if badge.channel_id not in reported
        and channel_tag(badge.channel_id) != push.notification.tag
        and badge.last_id > read.get(badge.channel_id, 0)
    ]
    if badges := [*others, *push.badges]:
        by_user[user_id] = badges[-MAX_BADGE_CHANNELS:]
        if len(by_user) > MAX_BADGE_USERS:
            del by_user[next(iter(by_user))]
    return sum(badge.count for badge in others)
