"""Sends notifications to the devices of people, each push service at its own pace.

A person has one waiting notification for each tag. A newer one takes its place, so a slow service
never makes a queue longer than the channels with news.
"""

import asyncio
import logging
from collections import Counter
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Literal

from msgspec import Struct, field

from hearth.actions.notifications.push.devices import delete_device, load_devices
from hearth.actions.notifications.push.grouping import NotificationRenderer
from hearth.actions.notifications.push.trays import TrayTracker
from hearth.core.errors import ApiError
from hearth.core.notifications.push.errors import DELIVERY_ERRORS
from hearth.core.notifications.push.ports import DeliveryResult, Device, Notification
from hearth.core.notifications.push.providers import get_push_host
from hearth.core.notifications.rules import NotifiablePost, NotificationVerdict
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

MAX_CONCURRENT_LOOKUPS = 8
"""Maximum people whose devices are read at the same time."""

MAX_REQUESTS_PER_SERVICE = 16
"""Maximum requests to one push service at the same time, for each node that sends."""

MAX_REQUESTS_PER_USER = 4
"""Maximum requests to one push service at the same time for the devices of one person."""

SEND_TIMEOUT_S = 30.0
"""Time for one request. Ways have shorter timeouts of their own."""

CLOSE_TIMEOUT_S = 2.0
"""Time for running requests to finish when the server stops."""

INITIAL_BACKOFF_S, MAX_BACKOFF_S = 5.0, 900.0
"""The delay before the second try, which doubles with each further one, and its limit."""

MAX_ATTEMPTS = 9
"""Tries before a notification fails: about an hour."""

MAX_POSTS = 20
"""Maximum messages of a notification whose outcome is kept. Older ones only count."""

Outcome = Literal["sent", "waiting", "failed", "no_device"]


class PushJob(Struct, eq=False, kw_only=True):
    """A notification on its way to one person, with the messages that it stands for.

    `device_ids` names the devices that still lack it after a failure; None means all. `settled` is
    set once a device has it. `journal_row` is the journal row of its oldest message, 0 if a crash
    may forget it. `render` writes it again if the newest message was edited since `edited_ms`.
    """

    user_id: int
    notification: Notification
    posts: list[tuple[NotifiablePost, NotificationVerdict]] = []
    journal_row: int = 0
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
    """The requests that wait for one push service, by device and tag."""

    waiting: dict[tuple[int, str], tuple[Device, PushJob]] = {}
    in_flight: dict[tuple[int, str], int] = {}
    """Requests that run, with their person. Another one with the same tag waits, so that the newest
    arrives last."""
    running: int = 0

    def next_request(self) -> tuple[int, str] | None:
        """Return the request that is sent next, or None."""
        full = {
            each
            for each, count in Counter(self.in_flight.values()).items()
            if count >= MAX_REQUESTS_PER_USER
        }
        for key, (device, _) in self.waiting.items():
            if key not in self.in_flight and device.user_id not in full:
                return key
        return None


OutcomeCallback = Callable[[PushJob, Outcome, str, str], None]
"""Called with the outcome of a parcel, the way, and a reason in words."""

RetryPredicate = Callable[[PushJob], Awaitable[bool]]
"""Returns whether a notification that could not be sent is still wanted."""

RefreshCallback = Callable[[PushJob], Awaitable[bool]]
"""Gives a notification the present text just before it is sent. Returns whether to send it."""


_DROPPED = DeliveryResult(result="refused")
"""The result for a device or a message that is gone."""


class PushOutbox:
    """All notifications on their way."""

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
        self._trays = TrayTracker()
        self._logged_out: set[int] = set()
        """People who logged out on some device since `idle` was set."""
        self._waiting: dict[tuple[int, str], PushJob] = {}
        self._lookups = 0
        self._queues: dict[tuple[str, str], ServiceQueue] = {}
        self._sending: set[PushJob] = set()
        self._newest: dict[tuple[int, str], PushJob] = {}
        """The last notification of each person and tag, until it is sent or has failed."""
        self._retries: dict[tuple[int, str], tuple[asyncio.TimerHandle, PushJob]] = {}
        self._closed = False
        self.idle = asyncio.Event()
        """Set while nothing is being sent. Notifications that wait for another try do not count."""
        self.idle.set()

    @property
    def size(self) -> int:
        """The number of notifications that wait or are being sent."""
        return len(self._waiting) + len(self._sending)

    def oldest_journal_row(self) -> int | None:
        """Return the journal row of the oldest message whose notification a crash would lose."""
        rows = [
            each.journal_row
            for each in (*self._waiting.values(), *self._sending)
            if each.journal_row
        ]
        return min(rows, default=None)

    def put(self, job: PushJob) -> None:
        """Send a notification as soon as possible, instead of an older one with the same tag."""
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
        """Forget a notification that is not on its way any more."""
        self._sending.discard(job)
        key = job.user_id, job.notification.tag
        if self._newest.get(key) is job:
            del self._newest[key]

    def on_logout(self, user_id: int) -> None:
        """Read a person's devices again before anything more is sent to them."""
        if not self.idle.is_set():
            self._logged_out.add(user_id)

    async def close(self) -> None:
        """Send nothing more, and wait a moment for requests that run.

        The next start sends what is left, because `oldest_journal_row` still counts it.
        """
        self._closed = True
        for _ in range(int(CLOSE_TIMEOUT_S / 0.02)):
            if not any(queue.in_flight for queue in self._queues.values()):
                break
            await asyncio.sleep(0.02)

    async def _run_lookups(self) -> None:
        """Find the devices of people, one after another."""
        try:
            while self._waiting and not self._closed:
                key = next(iter(self._waiting))
                job = self._waiting.pop(key)
                self._sending.add(job)
                try:
                    await self._fan_out(job)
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
            if queue.running < MAX_REQUESTS_PER_SERVICE * self._runtime.job_dispatcher.node_count():
                queue.running += 1
                self._runtime.tasks.start(self._drain_queue(device.way, queue), name="push")

    async def _drain_queue(self, transport: str, queue: ServiceQueue) -> None:
        """Send the requests of a lane, one after another."""
        try:
            while not self._closed and (key := queue.next_request()) is not None:
                device, job = queue.waiting.pop(key)
                queue.in_flight[key] = device.user_id
                delivery = await self._deliver(transport, device, job)
                del queue.in_flight[key]
                if delivery.result == "sent" and not job.settled:
                    job.settled = True
                    self._on_outcome(job, "sent", transport, "")
                elif delivery.result == "later":
                    job.retry_device_ids.add(device.id)
                    job.wait_s = max(job.wait_s, delivery.wait_s)
                job.reason = delivery.reason or job.reason
                if delivery.result == "gone":
                    with suppress(
                        ApiError
                    ):  # Nothing can be stored. The next notification tries again.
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
                if all(each.id != device.id for each in devices):
                    return _DROPPED
            if not await self._refresh(job):
                return _DROPPED
        except Exception:
            logger.exception("notification dropped user=%d", job.user_id)
            return _DROPPED
        notification = self._trays.prepare(device, job.notification, self._runtime.wall_ms())
        if notification is None:
            return DeliveryResult(result="sent")
        delivery = await self._send(transport, device, notification)
        if delivery.result == "sent":
            self._trays.mark_delivered(device, notification)
        return delivery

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
            logger.exception("push transport failed way=%s device=%d", transport, device.id)
            return DeliveryResult(result="refused", reason=DELIVERY_ERRORS["server_error"])

    def _finish_device(self, job: PushJob) -> None:
        """Count one device as done. After the last one, tell the outcome or plan another try."""
        job.pending_devices -= 1
        if job.pending_devices:
            return
        key = job.user_id, job.notification.tag
        newest = self._newest.get(key)
        self._finish(job)
        if job.retry_device_ids and newest is not job:
            # A newer notification stands for all messages, and goes to all devices.
            newest = newest or (self._retries[key][1] if key in self._retries else None)
            if newest is not None and not newest.settled:
                _merge_jobs(job, newest)
            elif not job.settled:
                self._on_outcome(job, "sent", "", "")
        elif job.retry_device_ids:
            self._schedule_retry(job)
        elif not job.settled:
            self._on_outcome(job, "failed" if job.reason else "no_device", "", job.reason)

    def _schedule_retry(self, job: PushJob) -> None:
        """Try again later with the devices that lack the notification."""
        key = job.user_id, job.notification.tag
        job.attempts += 1
        if job.attempts >= MAX_ATTEMPTS:
            if not job.settled:
                self._on_outcome(job, "failed", "", job.reason)
            return
        if not job.settled:
            # It is saved as waiting, so the journal need not be read again for it.
            self._on_outcome(job, "waiting", "", job.reason)
        job.journal_row, job.device_ids = 0, job.retry_device_ids
        wait_s = min(INITIAL_BACKOFF_S * 2 ** (job.attempts - 1), MAX_BACKOFF_S)
        wait_s, job.wait_s = max(wait_s, min(job.wait_s, 4 * MAX_BACKOFF_S)), 0.0
        loop = asyncio.get_running_loop()
        self._retries[key] = loop.call_later(wait_s, self._run_retry, key, job), job

    def _run_retry(self, key: tuple[int, str], job: PushJob) -> None:
        self._retries.pop(key, None)

        async def put() -> None:
            if not await self._should_retry(job):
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
    """Let a newer notification stand for the messages of an older one that nobody got."""
    if old.settled:
        return
    newer.posts = [*old.posts, *newer.posts][-MAX_POSTS:]
    newer.journal_row = min((n for n in (old.journal_row, newer.journal_row) if n), default=0)
    old.settled = True
