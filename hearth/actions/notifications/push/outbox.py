"""Delivers notifications to devices, with a separate queue for each push service.

A user has at most one pending notification per tag, and a newer one replaces it. A slow service's
queue is therefore bounded by the number of channels with new messages.
"""

import asyncio
import logging
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator, Set
from contextlib import suppress
from typing import Literal

from msgspec import Struct, field

from hearth.actions.notifications.push.badge import with_badge
from hearth.actions.notifications.push.device_state import DevicePush, confirm_push, prepare_push
from hearth.actions.notifications.push.devices import delete_device, load_devices
from hearth.actions.notifications.push.grouping import NotificationRenderer
from hearth.core.cluster.partitions import partition_of
from hearth.core.errors import ApiError
from hearth.core.notifications.push.errors import DELIVERY_ERRORS
from hearth.core.notifications.push.ports import DeliveryResult, Device, Notification
from hearth.core.notifications.push.providers import get_push_host
from hearth.core.notifications.rules import NotifiablePost, NotificationVerdict
from hearth.core.ports.errors import StorageError
from hearth.core.retry import backoff_s
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

MAX_CONCURRENT_LOOKUPS = 8
"""Maximum number of concurrent device lookups."""

MAX_REQUESTS_PER_SERVICE = 16
"""Maximum number of concurrent requests to one push service, per leader."""

MAX_REQUESTS_PER_USER = 4
"""Maximum number of concurrent requests to one push service for one user's devices."""

SEND_TIMEOUT_S = 30.0
"""Overall request timeout. Transports have shorter timeouts of their own."""

CLOSE_TIMEOUT_S = 2.0
"""Grace period for in-flight requests at shutdown."""

INITIAL_BACKOFF_S, MAX_BACKOFF_S = 5.0, 900.0
"""Bounds of the exponential retry backoff."""

MAX_ATTEMPTS = 9
"""Delivery attempts per notification, spanning about an hour."""

MAX_POSTS = 20
"""Messages per notification whose outcome is logged. Older ones are only counted."""

Outcome = Literal["sent", "waiting", "failed", "no_device"]


class PushJob(Struct, eq=False, kw_only=True):
    """A notification being delivered to one user, with the messages it represents.

    `device_ids` limits a retry to the devices that failed; None means all. `settled` is set once
    any device has received it. `journal_rows` has the row of its oldest message in each aggregate,
    unless it need not be replayed after a crash. `render` rebuilds it if the newest message was
    edited after `edited_ms`.
    """

    user_id: int
    notification: Notification
    posts: list[tuple[NotifiablePost, NotificationVerdict]] = []
    journal_rows: dict[int, int] = {}
    aggregate_id: int | None = None
    """The aggregate whose next leader would send it again, if any."""
    is_released: bool = False
    """Whether it was left to that leader."""
    render: NotificationRenderer | None = None
    edited_ms: int | None = None
    attempts: int = 0
    device_ids: set[int] | None = None
    pending_devices: int = 0
    settled: bool = False
    reason: str = ""
    wait_s: float = 0.0
    retry_device_ids: set[int] = field(default_factory=set[int])
    """Devices whose service asked to try again later."""


class ServiceQueue(Struct, eq=False):
    """The pending requests for one push service, by device and tag."""

    waiting: dict[tuple[int, str], tuple[Device, PushJob]] = {}
    in_flight: dict[tuple[int, str], int] = {}
    """The user ID of each running request. One per tag, so that the newest arrives last."""
    running: int = 0

    def next_request(self) -> tuple[int, str] | None:
        """Return the request that is sent next, or None."""
        full = {
            service
            for service, count in Counter(self.in_flight.values()).items()
            if count >= MAX_REQUESTS_PER_USER
        }
        for key, (device, _) in self.waiting.items():
            if key not in self.in_flight and device.user_id not in full:
                return key
        return None


OutcomeCallback = Callable[[PushJob, Outcome, str, str], None]
"""Called with a job, its outcome, the transport name and a human-readable reason."""

RetryPredicate = Callable[[PushJob], Awaitable[bool]]
"""Returns whether a failed notification is still relevant."""

RefreshCallback = Callable[[PushJob], Awaitable[bool]]
"""Refreshes a notification's text just before sending. Returns whether to send it."""


_OUTAGES = ApiError, StorageError
"""The errors that a call raises while storage is unavailable."""

_DROPPED = DeliveryResult(result="refused")
"""The result for a device or a message that is gone."""


# On a crash: docs/develop/side-effects.md lists the exception.
class PushOutbox:
    """Queues, sends and retries push notifications."""

    def __init__(
        self,
        runtime: Runtime,
        on_outcome: OutcomeCallback,
        should_retry: RetryPredicate,
        refresh: RefreshCallback,
    ) -> None:
        self._runtime = runtime
        self._on_outcome = on_outcome
        self._should_retry = should_retry
        self._refresh = refresh
        self._logged_out: set[int] = set()
        """Users who logged out on some device since `idle` was set."""
        self._waiting: dict[tuple[int, str], PushJob] = {}
        self._lookups = 0
        self._queues: dict[tuple[str, str], ServiceQueue] = {}
        self._sending: set[PushJob] = set()
        self._newest: dict[tuple[int, str], PushJob] = {}
        """The last notification of each user and tag, until it is sent or has failed."""
        self._retries: dict[tuple[int, str], tuple[asyncio.TimerHandle, PushJob]] = {}
        self._closed = False
        self.idle = asyncio.Event()
        """Set while nothing is being sent. Scheduled retries do not count."""
        self.idle.set()

    @property
    def size(self) -> int:
        """The number of queued and in-flight notifications."""
        return len(self._waiting) + len(self._sending)

    def is_pending(self, user_id: int, tag: str) -> bool:
        """Return whether a notification is queued or in flight, or has yet to reach any device."""
        retry = self._retries.get((user_id, tag))
        return (user_id, tag) in self._newest or (retry is not None and not retry[1].settled)

    def unsent_rows(self) -> Iterator[tuple[int, int]]:
        """Yield the aggregate ID and journal row of each message that a crash would lose."""
        for job in (*self._waiting.values(), *self._sending):
            yield from job.journal_rows.items()

    async def release(self, partitions: Set[int]) -> None:
        """Briefly wait for these partitions' notifications, then give up on the rest."""

        def is_leaving(job: PushJob) -> bool:
            return job.aggregate_id is not None and partition_of(job.aggregate_id) in partitions

        for _ in range(int(CLOSE_TIMEOUT_S / 0.02)):
            if not any(map(is_leaving, (*self._waiting.values(), *self._sending))):
                break
            await asyncio.sleep(0.02)
        retries = [job for _, job in self._retries.values()]
        for job in filter(is_leaving, (*self._waiting.values(), *self._sending, *retries)):
            job.is_released = job.settled = True

    def put(self, job: PushJob) -> None:
        """Queue a notification, replacing any older one with the same tag."""
        key = job.user_id, job.notification.tag
        for old in self.cancel(*key):
            _merge_jobs(old, job)
        self._waiting[key] = self._newest[key] = job
        self.idle.clear()
        if self._lookups < MAX_CONCURRENT_LOOKUPS:
            self._lookups += 1
            self._runtime.tasks.start(self._run_lookups(), name="notify")

    def cancel(self, user_id: int, tag: str) -> list[PushJob]:
        """Drop the unsent notifications with this tag, and return them."""
        canceled: list[PushJob] = []
        retry = self._retries.pop((user_id, tag), None)
        if retry is not None:
            retry[0].cancel()
            canceled.append(retry[1])
        old = self._waiting.pop((user_id, tag), None)
        if old is not None:
            self._finish(old)
            canceled.append(old)
        return canceled

    def _finish(self, job: PushJob) -> None:
        """Stop tracking a job that is no longer in flight."""
        self._sending.discard(job)
        key = job.user_id, job.notification.tag
        if self._newest.get(key) is job:
            del self._newest[key]

    def on_logout(self, user_id: int) -> None:
        """Reload a user's devices before sending anything else to them."""
        if not self.idle.is_set():
            self._logged_out.add(user_id)

    async def close(self) -> None:
        """Stop sending, and briefly wait for in-flight requests.

        Unsent jobs still count toward `unsent_rows`, so the next startup resends them.
        """
        self._closed = True
        for _ in range(int(CLOSE_TIMEOUT_S / 0.02)):
            if not any(queue.in_flight for queue in self._queues.values()):
                break
            await asyncio.sleep(0.02)

    async def _run_lookups(self) -> None:
        """Look up the devices for queued jobs, one at a time."""
        try:
            while self._waiting and not self._closed:
                key = next(iter(self._waiting))
                job = self._waiting.pop(key)
                self._sending.add(job)
                try:
                    await self._fan_out(job)
                except _OUTAGES:
                    job.reason = DELIVERY_ERRORS["server_error"]
                    self._end_attempt(job, must_retry=True)
                except Exception:
                    logger.exception("notification not sent user=%d", job.user_id)
                    self._finish(job)
        finally:
            self._lookups -= 1
            self._update_idle()

    async def _fan_out(self, job: PushJob) -> None:
        devices = await load_devices(self._runtime, job.user_id)
        if job.device_ids is not None:
            devices = [device for device in devices if device.id in job.device_ids]
        job.pending_devices = len(devices)
        job.retry_device_ids = set()
        if not devices:
            self._finish(job)
            if not job.settled:
                self._on_outcome(job, "no_device", "", "")
        for device in devices:
            queue = self._queues.setdefault(
                (device.way, get_push_host(device.address)), ServiceQueue({})
            )
            before = queue.waiting.pop((device.id, job.notification.tag), None)
            if before is not None:
                _merge_jobs(before[1], job)
                self._finish_device(before[1])
            queue.waiting[device.id, job.notification.tag] = device, job
            if queue.running < MAX_REQUESTS_PER_SERVICE:
                queue.running += 1
                self._runtime.tasks.start(self._drain_queue(device.way, queue), name="push")

    async def _drain_queue(self, transport: str, queue: ServiceQueue) -> None:
        """Send a service's queued requests, one at a time."""
        try:
            while not self._closed and (key := queue.next_request()) is not None:
                device, job = queue.waiting.pop(key)
                queue.in_flight[key] = device.user_id
                delivery = await self._deliver(transport, device, job)
                del queue.in_flight[key]
                if delivery.result == "later":
                    job.retry_device_ids.add(device.id)
                    job.wait_s = max(job.wait_s, delivery.wait_s)
                job.reason = delivery.reason or job.reason
                if delivery.result == "gone":
                    with suppress(*_OUTAGES):  # The next notification retries.
                        await delete_device(self._runtime, device)
                self._finish_device(job)
        finally:
            queue.running -= 1
            self._update_idle()

    async def _deliver(self, transport: str, device: Device, job: PushJob) -> DeliveryResult:
        """Send a notification to a device, if both still exist."""
        try:
            if device.user_id in self._logged_out:
                devices = await load_devices(self._runtime, device.user_id)
                if all(item.id != device.id for item in devices):
                    return _DROPPED
            if job.is_released or not await self._refresh(job):
                return _DROPPED
            push = DevicePush(device, job.notification)
            notification = await prepare_push(self._runtime, push)
            if notification is not None:
                notification = await with_badge(self._runtime, job.user_id, notification)
        except _OUTAGES:
            return DeliveryResult(result="later", reason=DELIVERY_ERRORS["server_error"])
        except Exception:
            logger.exception("notification dropped user=%d", job.user_id)
            return _DROPPED
        if job.is_released:
            return _DROPPED
        if notification is None:
            self._settle(job, transport)
            return DeliveryResult(result="sent")
        delivery = await self._send(transport, device, notification)
        if delivery.result == "sent":
            self._runtime.jobs.completed["push"] += 1
            self._settle(job, transport)
            await confirm_push(self._runtime, DevicePush(device, notification))
        return delivery

    def _settle(self, job: PushJob, transport: str) -> None:
        if not job.settled:
            job.settled = True
            self._on_outcome(job, "sent", transport, "")

    async def _send(
        self, transport: str, device: Device, notification: Notification
    ) -> DeliveryResult:
        try:
            async with asyncio.timeout(SEND_TIMEOUT_S):
                return await self._runtime.notifications.push_transports[transport].send(
                    device, notification
                )
        except TimeoutError:
            return DeliveryResult(result="later", reason=DELIVERY_ERRORS["no_answer"])
        except Exception:
            logger.exception("push transport failed transport=%s device=%d", transport, device.id)
            return DeliveryResult(result="refused", reason=DELIVERY_ERRORS["server_error"])

    def _finish_device(self, job: PushJob) -> None:
        """Mark one device as done. After the last one, report the outcome or schedule a retry."""
        job.pending_devices -= 1
        if not job.pending_devices:
            job.device_ids = job.retry_device_ids
            self._end_attempt(job, must_retry=bool(job.retry_device_ids))

    def _end_attempt(self, job: PushJob, *, must_retry: bool) -> None:
        key = job.user_id, job.notification.tag
        newest = self._newest.get(key)
        self._finish(job)
        if must_retry and newest is not job:
            # A newer notification covers all messages and goes to all devices.
            newest = newest or (self._retries[key][1] if key in self._retries else None)
            if newest is not None and not newest.settled:
                _merge_jobs(job, newest)
            elif not job.settled:
                self._on_outcome(job, "sent", "", "")
        elif must_retry:
            self._schedule_retry(job)
        elif not job.settled:
            self._on_outcome(job, "failed" if job.reason else "no_device", "", job.reason)

    def _schedule_retry(self, job: PushJob) -> None:
        """Schedule a retry for the devices that did not receive the notification."""
        key = job.user_id, job.notification.tag
        job.attempts += 1
        if job.attempts >= MAX_ATTEMPTS:
            if not job.settled:
                self._on_outcome(job, "failed", "", job.reason)
            return
        if not job.settled:
            # It is saved as waiting, so it does not need a journal replay.
            self._on_outcome(job, "waiting", "", job.reason)
        job.journal_rows = {}
        wait_s = backoff_s(job.attempts - 1, INITIAL_BACKOFF_S, MAX_BACKOFF_S)
        wait_s, job.wait_s = max(wait_s, min(job.wait_s, 4 * MAX_BACKOFF_S)), 0.0
        loop = asyncio.get_running_loop()
        self._retries[key] = loop.call_later(wait_s, self._run_retry, key, job), job

    def _run_retry(self, key: tuple[int, str], job: PushJob) -> None:
        self._retries.pop(key, None)

        async def put() -> None:
            with suppress(*_OUTAGES):  # `_refresh` checks again.
                if job.is_released or not await self._should_retry(job):
                    return
            newer = self._newest.get(key)
            if newer is None:
                self.put(job)
            else:
                _merge_jobs(job, newer)

        self._runtime.tasks.start(put(), name="notify-again")

    def _update_idle(self) -> None:
        for key in [key for key, queue in self._queues.items() if not queue.running]:
            del self._queues[key]
        if not self._waiting and not self._sending:
            self._logged_out.clear()
            self.idle.set()


def _merge_jobs(old: PushJob, newer: PushJob) -> None:
    """Merge an undelivered job's messages into a newer job."""
    if old.settled:
        return
    newer.posts = [*old.posts, *newer.posts][-MAX_POSTS:]
    for aggregate_id, row in old.journal_rows.items():
        newer.journal_rows[aggregate_id] = min(row, newer.journal_rows.get(aggregate_id, row))
    old.settled = True
