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

from hearth.actions.notifications.devices import devices_of, forget_device
from hearth.actions.notifications.shown import Draft
from hearth.actions.notifications.trays import Trays
from hearth.core.errors import Refused
from hearth.core.notifying import Post, Verdict
from hearth.core.ports.ways import Device, Notice, Sent
from hearth.core.push_faults import FAULTS
from hearth.core.push_providers import host_of
from hearth.world.world import World

logger = logging.getLogger(__name__)

LOOKUPS = 8
"""Maximum people whose devices are read at the same time."""

LANE = 16
"""Maximum requests to one push service at the same time, for each node that sends."""

LANE_EACH = 4
"""Maximum requests to one push service at the same time for the devices of one person."""

SEND_S = 30.0
"""Time for one request. Ways have shorter timeouts of their own."""

CLOSE_S = 2.0
"""Time for running requests to finish when the server stops."""

FIRST_WAIT_S, MOST_WAIT_S = 5.0, 900.0
"""The delay before the second try, which doubles with each further one, and its limit."""

MOST_TRIES = 9
"""Tries before a notification fails: about an hour."""

MOST_POSTS = 20
"""Maximum messages of a notification whose outcome is kept. Older ones only count."""

Outcome = Literal["sent", "waiting", "failed", "no_device"]


class Parcel(Struct, eq=False, kw_only=True):
    """A notification on its way to one person, with the messages that it stands for.

    `only` names the devices that still lack it after a failure; None means all. `settled` is set
    once a device has it. `n` is the journal row of its oldest message, 0 if a crash may forget it.
    `draft` writes it again if the newest message was edited since `edited_ms`.
    """

    user_id: int
    notice: Notice
    posts: list[tuple[Post, Verdict]] = []
    n: int = 0
    draft: Draft | None = None
    edited_ms: int | None = None
    tries: int = 0
    only: set[int] | None = None
    open: int = 0
    settled: bool = False
    reason: str = ""
    wait_s: float = 0.0
    late: set[int] = field(default_factory=set[int])
    """Devices whose service asked to try again later."""


class Lane(Struct, eq=False):
    """The requests that wait for one push service, by device and tag."""

    waiting: dict[tuple[int, str], tuple[Device, Parcel]] = {}
    busy: dict[tuple[int, str], int] = {}
    """Requests that run, with their person. Another one with the same tag waits, so that the newest
    arrives last."""
    running: int = 0

    def next(self) -> tuple[int, str] | None:
        """Return the request that is sent next, or None."""
        full = {each for each, count in Counter(self.busy.values()).items() if count >= LANE_EACH}
        for key, (device, _) in self.waiting.items():
            if key not in self.busy and device.user_id not in full:
                return key
        return None


Told = Callable[[Parcel, Outcome, str, str], None]
"""Called with the outcome of a parcel, the way, and a reason in words."""

Wanted = Callable[[Parcel], Awaitable[bool]]
"""Returns whether a notification that could not be sent is still wanted."""

Renew = Callable[[Parcel], Awaitable[bool]]
"""Gives a notification the present text just before it is sent. Returns whether to send it."""


_DROPPED = Sent(result="refused")
"""The result for a device or a message that is gone."""


class Outbox:
    """All notifications on their way."""

    def __init__(self, world: World, told: Told, wanted: Wanted, renew: Renew) -> None:
        self._world = world
        self._told = told
        self._wanted = wanted
        self._renew = renew
        self._trays = Trays()
        self._logged_out: set[int] = set()
        """People who logged out on some device since `idle` was set."""
        self._waiting: dict[tuple[int, str], Parcel] = {}
        self._lookups = 0
        self._lanes: dict[tuple[str, str], Lane] = {}
        self._sending: set[Parcel] = set()
        self._newest: dict[tuple[int, str], Parcel] = {}
        """The last notification of each person and tag, until it is sent or has failed."""
        self._retries: dict[tuple[int, str], tuple[asyncio.TimerHandle, Parcel]] = {}
        self._closed = False
        self.idle = asyncio.Event()
        """Set while nothing is being sent. Notifications that wait for another try do not count."""
        self.idle.set()

    @property
    def size(self) -> int:
        """The number of notifications that wait or are being sent."""
        return len(self._waiting) + len(self._sending)

    def oldest(self) -> int | None:
        """Return the journal row of the oldest message whose notification a crash would lose."""
        rows = [each.n for each in (*self._waiting.values(), *self._sending) if each.n]
        return min(rows, default=None)

    def put(self, parcel: Parcel) -> None:
        """Send a notification as soon as possible, instead of an older one with the same tag."""
        key = parcel.user_id, parcel.notice.tag
        for old in self.cancel(*key):
            _join(old, parcel)
        self._waiting[key] = self._newest[key] = parcel
        self.idle.clear()
        if self._lookups < LOOKUPS:
            self._lookups += 1
            self._world.tasks.start(self._look_up(), name="notify")

    def cancel(self, user_id: int, tag: str) -> list[Parcel]:
        """Drop the unsent notifications with this tag, and return them."""
        found: list[Parcel] = []
        retry = self._retries.pop((user_id, tag), None)
        if retry is not None:
            retry[0].cancel()
            found.append(retry[1])
        old = self._waiting.pop((user_id, tag), None)
        if old is not None:
            self._finish(old)
            found.append(old)
        return found

    def _finish(self, parcel: Parcel) -> None:
        """Forget a notification that is not on its way any more."""
        self._sending.discard(parcel)
        key = parcel.user_id, parcel.notice.tag
        if self._newest.get(key) is parcel:
            del self._newest[key]

    def log_out(self, user_id: int) -> None:
        """Read a person's devices again before anything more is sent to them."""
        if not self.idle.is_set():
            self._logged_out.add(user_id)

    async def close(self) -> None:
        """Send nothing more, and wait a moment for requests that run.

        The next start sends what is left, because `oldest` still counts it.
        """
        self._closed = True
        for _ in range(int(CLOSE_S / 0.02)):
            if not any(lane.busy for lane in self._lanes.values()):
                break
            await asyncio.sleep(0.02)

    async def _look_up(self) -> None:
        """Find the devices of people, one after another."""
        try:
            while self._waiting and not self._closed:
                key = next(iter(self._waiting))
                parcel = self._waiting.pop(key)
                self._sending.add(parcel)
                try:
                    await self._begin(parcel)
                except Exception:
                    logger.exception("notification not sent user=%d", parcel.user_id)
                    self._finish(parcel)
        finally:
            self._lookups -= 1
            self._rest()

    async def _begin(self, parcel: Parcel) -> None:
        devices = await devices_of(self._world, parcel.user_id)
        if parcel.only is not None:
            devices = [each for each in devices if each.id in parcel.only]
        parcel.open = len(devices)
        parcel.late = set()
        if not devices:
            self._finish(parcel)
            if not parcel.settled:
                self._told(parcel, "no_device", "", "")
        for device in devices:
            lane = self._lanes.setdefault((device.way, host_of(device.address)), Lane({}))
            before = lane.waiting.pop((device.id, parcel.notice.tag), None)
            if before is not None:
                _join(before[1], parcel)
                self._end(before[1])
            lane.waiting[device.id, parcel.notice.tag] = device, parcel
            if lane.running < LANE * self._world.helpers.node_count():
                lane.running += 1
                self._world.tasks.start(self._run(device.way, lane), name="push")

    async def _run(self, way: str, lane: Lane) -> None:
        """Send the requests of a lane, one after another."""
        try:
            while not self._closed and (key := lane.next()) is not None:
                device, parcel = lane.waiting.pop(key)
                lane.busy[key] = device.user_id
                sent = await self._try(way, device, parcel)
                del lane.busy[key]
                if sent.result == "sent" and not parcel.settled:
                    parcel.settled = True
                    self._told(parcel, "sent", way, "")
                elif sent.result == "later":
                    parcel.late.add(device.id)
                    parcel.wait_s = max(parcel.wait_s, sent.wait_s)
                parcel.reason = sent.reason or parcel.reason
                if sent.result == "gone":
                    with suppress(
                        Refused
                    ):  # Nothing can be stored. The next notification tries again.
                        await forget_device(self._world, device)
                self._end(parcel)
        finally:
            lane.running -= 1
            self._rest()

    async def _try(self, way: str, device: Device, parcel: Parcel) -> Sent:
        """Send a notification to a device, if both still exist."""
        try:
            if device.user_id in self._logged_out:
                devices = await devices_of(self._world, device.user_id)
                if all(each.id != device.id for each in devices):
                    return _DROPPED
            if not await self._renew(parcel):
                return _DROPPED
        except Exception:
            logger.exception("notification dropped user=%d", parcel.user_id)
            return _DROPPED
        notice = self._trays.prepare(device, parcel.notice, self._world.wall_ms())
        if notice is None:
            return Sent(result="sent")
        sent = await self._send(way, device, notice)
        if sent.result == "sent":
            self._trays.delivered(device, notice)
        return sent

    async def _send(self, way: str, device: Device, notice: Notice) -> Sent:
        try:
            async with asyncio.timeout(SEND_S):
                return await self._world.ways[way].send(device, notice)
        except TimeoutError:
            return Sent(result="later", reason=FAULTS["no_answer"])
        except Exception:
            logger.exception("way failed way=%s device=%d", way, device.id)
            return Sent(result="refused", reason=FAULTS["server_error"])

    def _end(self, parcel: Parcel) -> None:
        """Count one device as done. After the last one, tell the outcome or plan another try."""
        parcel.open -= 1
        if parcel.open:
            return
        key = parcel.user_id, parcel.notice.tag
        newest = self._newest.get(key)
        self._finish(parcel)
        if parcel.late and newest is not parcel:
            # A newer notification stands for all messages, and goes to all devices.
            newest = newest or (self._retries[key][1] if key in self._retries else None)
            if newest is not None and not newest.settled:
                _join(parcel, newest)
            elif not parcel.settled:
                self._told(parcel, "sent", "", "")
        elif parcel.late:
            self._retry(parcel)
        elif not parcel.settled:
            self._told(parcel, "failed" if parcel.reason else "no_device", "", parcel.reason)

    def _retry(self, parcel: Parcel) -> None:
        """Try again later with the devices that lack the notification."""
        key = parcel.user_id, parcel.notice.tag
        parcel.tries += 1
        if parcel.tries >= MOST_TRIES:
            if not parcel.settled:
                self._told(parcel, "failed", "", parcel.reason)
            return
        if not parcel.settled:
            # It is saved as waiting, so the journal need not be read again for it.
            self._told(parcel, "waiting", "", parcel.reason)
        parcel.n, parcel.only = 0, parcel.late
        wait_s = min(FIRST_WAIT_S * 2 ** (parcel.tries - 1), MOST_WAIT_S)
        wait_s, parcel.wait_s = max(wait_s, min(parcel.wait_s, 4 * MOST_WAIT_S)), 0.0
        loop = asyncio.get_running_loop()
        self._retries[key] = loop.call_later(wait_s, self._again, key, parcel), parcel

    def _again(self, key: tuple[int, str], parcel: Parcel) -> None:
        self._retries.pop(key, None)

        async def put() -> None:
            if not await self._wanted(parcel):
                return
            newer = self._newest.get(key)
            if newer is None:
                self.put(parcel)
            else:
                _join(parcel, newer)

        self._world.tasks.start(put(), name="notify-again")

    def _rest(self) -> None:
        for place in [place for place, lane in self._lanes.items() if not lane.running]:
            del self._lanes[place]
        if not self._waiting and not self._sending:
            self._logged_out.clear()
            self.idle.set()


def _join(old: Parcel, newer: Parcel) -> None:
    """Let a newer notification stand for the messages of an older one that nobody got."""
    if old.settled:
        return
    newer.posts = [*old.posts, *newer.posts][-MOST_POSTS:]
    newer.n = min((n for n in (old.n, newer.n) if n), default=0)
    old.settled = True
