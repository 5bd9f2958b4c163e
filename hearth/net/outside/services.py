"""Requests to push services: a limit per person, and pauses after failures.

A slow service delays its own devices only: each one has its own connections and its own pause.
A device whose requests fail delays only itself. If the devices of several people fail, the service
is in doubt: it gets one request at a time, until one succeeds.
"""

import asyncio
import logging
from collections.abc import Callable, Mapping
from typing import Protocol

from aiohttp import (
    ClientConnectorError,
    ClientError,
    ClientSession,
    ClientTimeout,
    ConnectionTimeoutError,
    ServerDisconnectedError,
)
from msgspec import Struct
from yarl import URL

from hearth.core.limits import Bucket, Rate
from hearth.core.ports.clock import Clock
from hearth.core.ports.ways import Device, Sent
from hearth.core.push_faults import FAULTS
from hearth.core.retry import parse_retry_after
from hearth.net.outside.addresses import Outside, Refused
from hearth.world.settings import Settings

logger = logging.getLogger(__name__)

PER_PERSON = Rate(60, per=60)
"""Maximum requests for the devices of one person."""

AT_ONCE = 16
"""Maximum simultaneous requests to one service."""

WAITING = 2000
"""Maximum notifications that wait for a connection to one service."""

TIMEOUT = ClientTimeout(total=10.0, sock_connect=5.0)
"""Time for a service to answer."""

FIRST_PAUSE_S, LONGEST_PAUSE_S = 5.0, 900.0
"""Pause after a failure. It doubles with each further failure."""

SEVERAL = 3
"""People whose devices must fail without a success in between, before their service is in doubt."""

KEPT_DEVICES = 1000
"""Number of failing devices of a service from which those without a pause are forgotten."""

NAMES_S = 300
"""Time for which the addresses of services are kept."""

KEPT = 1000
"""Number of services from which those without a pause are forgotten."""

ANSWER_BYTES = 8192
"""Maximum length of an answer that is read."""

_WNS_HEADERS = ("X-WNS-Status", "X-WNS-NotificationStatus", "X-WNS-Error-Description")


class Place(Protocol):
    """The parts of a world that the ways to push services need."""

    @property
    def settings(self) -> Settings:
        """The key, the origin and the contact of the server."""
        ...

    @property
    def clock(self) -> Clock:
        """The clock for signatures and access tokens."""
        ...


class Answer(Struct, gc=False):
    """The answer of a service: the status, the seconds to wait, and the start of the body."""

    status: int
    wait_s: float
    body: bytes
    detail: str = ""
    """The reason phrase, and the headers in which Microsoft's WNS explains a reply. Lowercase."""

    @property
    def throttled(self) -> bool:
        """Whether the service asks for fewer requests. WNS says so with 406, or even with 200."""
        return self.status in (406, 429) or "throttled" in self.detail


class _Pause:
    """The pause of a service or a device, and the failures in a row that make it longer."""

    __slots__ = ("failures", "until")

    def __init__(self) -> None:
        self.failures = 0
        self.until = 0.0

    def begin(self, now: float, least_s: float) -> float:
        """Begin a pause after a failure; return its seconds."""
        pause_s = max(min(FIRST_PAUSE_S * 2**self.failures, LONGEST_PAUSE_S), least_s)
        self.failures = min(self.failures + 1, 10)
        self.until = now + pause_s
        return pause_s


class _Service:
    """The state of one service."""

    __slots__ = ("devices", "doubt", "failed", "free", "is_tried", "pause", "throttled", "waiting")

    def __init__(self) -> None:
        self.free = asyncio.Semaphore(AT_ONCE)
        self.waiting = 0
        self.pause = _Pause()
        """The pause for everybody, because the service accepts no connection."""
        self.doubt = _Pause()
        """The pause for people in `failed`, while the service is in doubt."""
        self.is_tried = False
        """Whether a request to a service in doubt runs."""
        self.devices: dict[int, _Pause] = {}
        """The pauses of devices whose last request failed."""
        self.throttled: dict[str, float] = {}
        """The end of Retry-After, by the address of a device."""
        self.failed: set[int] = set()
        """People whose devices failed since the last success."""

    @property
    def is_doubtful(self) -> bool:
        """Whether the service may fail for everybody, or only for some people."""
        return self.doubt.failures > 0

    def wait_s(self, device: Device | None, now: float) -> float:
        """Return the seconds until the next request may be sent to a device."""
        until = self.pause.until
        if device is not None:
            own = self.devices.get(device.id)
            until = max(until, 0.0 if own is None else own.until)
            until = max(until, self.throttled.get(device.address, 0.0))
            if device.user_id in self.failed:
                until = max(until, self.doubt.until)
        if until <= now and self.is_tried:
            until = now + FIRST_PAUSE_S
        return until - now

    def succeed(self, device: Device | None) -> None:
        """Note that the service has answered."""
        self.pause.failures = self.doubt.failures = 0
        self.doubt.until = 0.0
        self.failed.clear()
        if device is not None:
            self.devices.pop(device.id, None)

    def throttle(self, device: Device | None, answer: Answer, now: float) -> None:
        """Let later notifications obey a Retry-After too."""
        if device is None or "appthrottled" in answer.detail:
            self.pause.until = max(self.pause.until, now + answer.wait_s)
            return
        if len(self.throttled) >= KEPT_DEVICES:
            del self.throttled[next(iter(self.throttled))]
        self.throttled[device.address] = now + answer.wait_s

    def fail(self, device: Device, began: float, now: float, least_s: float) -> None:
        """Pause a device whose request failed. After several people, doubt the service."""
        if len(self.devices) >= KEPT_DEVICES:
            self.devices = {k: each for k, each in self.devices.items() if each.until > now}
        own = self.devices.setdefault(device.id, _Pause())
        if began >= own.until:
            own.begin(now, least_s)
        self.failed.add(device.user_id)
        if len(self.failed) >= SEVERAL and began >= self.doubt.until:
            self.doubt.begin(now, 0.0)


class Services:
    """The client for all push services."""

    def __init__(self, outside: Outside, clock: Clock) -> None:
        self._outside = outside
        self._clock = clock
        self._http: ClientSession | None = None
        self._services: dict[str, _Service] = {}
        self._people: dict[int, Bucket] = {}
        self._closed = False

    async def post(
        self,
        device: Device | None,
        url: str,
        make: Callable[[], tuple[Mapping[str, str], bytes]],
    ) -> Answer | Sent:
        """Send a request, or return why it was not sent or not answered.

        `make` returns headers and body. It is called when a connection is free. The request counts
        for the owner of the device, if there is one.
        """
        try:
            target = URL(url, encoded=True)
            self._outside.check(target)
        except (ValueError, Refused) as error:
            logger.info("push address refused reason=%s", error)
            return Sent(result="refused", reason=FAULTS["address_refused"])
        if self._closed:
            return _unreachable(FIRST_PAUSE_S)
        now, origin = self._clock.now(), str(target.origin())
        service = self._service(origin, now)
        if (wait_s := service.wait_s(device, now)) > 0:
            return _unreachable(wait_s)
        if service.waiting >= WAITING:
            return Sent(result="later", wait_s=FIRST_PAUSE_S, reason=FAULTS["service_busy"])
        if device is not None and (wait_s := self._count(device.user_id, now)) > 0:
            return Sent(result="later", wait_s=wait_s, reason=FAULTS["too_many"])
        service.waiting += 1
        try:
            async with service.free:
                if (wait_s := service.wait_s(device, self._clock.now())) > 0:
                    return _unreachable(wait_s)
                if not service.is_doubtful:
                    return await self._send(service, device, target, make)
                service.is_tried = True
                try:
                    return await self._send(service, device, target, make)
                finally:
                    service.is_tried = False
        finally:
            service.waiting -= 1

    async def _send(
        self,
        service: _Service,
        device: Device | None,
        target: URL,
        make: Callable[[], tuple[Mapping[str, str], bytes]],
    ) -> Answer | Sent:
        headers, body = make()
        began, is_down = self._clock.now(), device is None
        try:
            try:
                answer = await self._ask(target, headers, body)
            except ServerDisconnectedError:
                if self._closed:
                    return _unreachable(FIRST_PAUSE_S)
                # The service has closed an idle connection in the same moment.
                answer = await self._ask(target, headers, body)
            if answer.status < 500 and answer.status not in (408, 421, 425):
                service.succeed(device)
                if answer.throttled:
                    service.throttle(device, answer, self._clock.now())
                return answer
            problem, wait_s = f"status {answer.status}", answer.wait_s
        except Refused as error:
            logger.info("push address refused reason=%s", error)
            return Sent(result="refused", reason=FAULTS["address_refused"])
        except (ClientError, OSError, TimeoutError, ValueError) as error:
            problem, wait_s = type(error).__name__, 0.0
            is_down = is_down or isinstance(error, (ClientConnectorError, ConnectionTimeoutError))
        now = self._clock.now()
        if device is not None and not is_down:
            service.fail(device, began, now, wait_s)
            logger.info("push failed device=%d problem=%s", device.id, problem)
        if is_down and began >= service.pause.until:
            # Requests that ran at the same time count as one failure.
            pause_s = service.pause.begin(now, wait_s if device is None else 0.0)
            logger.warning("push service failed origin=%s problem=%s pause_s=%d",
                           target.origin(), problem, pause_s)  # fmt: skip
        return _unreachable(max(service.wait_s(device, now), wait_s))

    async def _ask(self, target: URL, headers: Mapping[str, str], body: bytes) -> Answer:
        if self._http is None:
            # Each service has its own limit (`AT_ONCE`). With a common one, slow services could
            # take all connections, and slow name servers could delay everybody.
            self._http = self._outside.session(connections=0, names_s=NAMES_S, timeout=TIMEOUT)
        post = self._http.post(target, headers=headers, data=body, allow_redirects=False)
        async with post as answer:
            said = b""
            while len(said) < ANSWER_BYTES and not answer.content.at_eof():
                said += await answer.content.read(ANSWER_BYTES - len(said))
            wait_s = parse_retry_after(answer.headers.get("Retry-After"), self._clock.wall())
            notes = [answer.reason or "", *(answer.headers.get(name, "") for name in _WNS_HEADERS)]
            return Answer(answer.status, wait_s, said, " ".join(notes).lower())

    def _service(self, origin: str, now: float) -> _Service:
        service = self._services.get(origin)
        if service is None:
            if len(self._services) >= KEPT:
                kept = self._services.items()
                self._services = {k: v for k, v in kept if v.waiting or v.pause.until > now}
            service = self._services[origin] = _Service()
        return service

    def _count(self, user_id: int, now: float) -> float:
        """Count a request for a person, and return the seconds to wait if it is one too many."""
        bucket = self._people.get(user_id)
        if bucket is None:
            if len(self._people) >= 10 * KEPT:
                self._people = {k: v for k, v in self._people.items() if v.ends > now}
            bucket = self._people[user_id] = Bucket()
        return 0.0 if bucket.count(PER_PERSON.limit, PER_PERSON.per, now) else bucket.ends - now

    async def close(self) -> None:
        """Close all connections."""
        self._closed = True
        if self._http is not None:
            await self._http.close()


def _unreachable(wait_s: float) -> Sent:
    return Sent(result="later", wait_s=wait_s, reason=FAULTS["unreachable"])
