"""The HTTP client for push services, with per-user rate limits and backoff.

Each service has its own connections and backoff, so a slow one delays only its own devices. A
failing device delays only itself. If several users' devices fail, the service counts as degraded
and gets one request at a time until one succeeds.
"""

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

from hearth.core.caches import BoundedDict
from hearth.core.notifications.push.errors import DELIVERY_ERRORS
from hearth.core.notifications.push.ports import DeliveryResult, Device
from hearth.core.ports.clock import Clock
from hearth.core.rate_limits import Rate, RateLimitBucket
from hearth.core.retry import backoff_s, parse_retry_after
from hearth.net.outbound.policy import BlockedHostError, OutboundPolicy
from hearth.runtime.settings import RuntimeSettings
from hearth.util.fair_queue import FairQueue, on_behalf_of

logger = logging.getLogger(__name__)

USER_RATE = Rate(60, per=60)
"""Rate limit across one user's devices."""

MAX_CONCURRENCY = 16
"""Maximum simultaneous requests to one service."""

MAX_QUEUED = 2000
"""Maximum number of notifications that wait for a connection to one service."""

TIMEOUT = ClientTimeout(total=10.0, sock_connect=5.0)

INITIAL_BACKOFF_S, MAX_BACKOFF_S = 5.0, 900.0
"""Bounds of the exponential backoff after failures."""

DEGRADED_THRESHOLD = 3
"""Number of users with consecutive failures at which a service counts as degraded."""

MAX_TRACKED_DEVICES = 1000
"""Failing devices per service at which those with an expired backoff are evicted."""

DNS_TTL_S = 300

MAX_TRACKED_SERVICES = 1000
"""Service count at which idle services are evicted."""

MAX_RESPONSE_BYTES = 8192

_WNS_HEADERS = ("X-WNS-Status", "X-WNS-NotificationStatus", "X-WNS-Error-Description")


class PushContext(Protocol):
    """The parts of the runtime that push transports need."""

    @property
    def settings(self) -> RuntimeSettings:
        """The key, the origin and the contact of the server."""
        ...

    @property
    def clock(self) -> Clock:
        """The clock for signatures and access tokens."""
        ...


class PushServiceResponse(Struct, gc=False):
    """A push service's status code, Retry-After delay and truncated body."""

    status: int
    wait_s: float
    body: bytes
    detail: str = ""
    """The reason phrase, and the headers in which Microsoft's WNS explains a response.

    Lowercase.
    """

    @property
    def is_throttled(self) -> bool:
        """Whether the service asks for fewer requests. WNS says so with 406, or even with 200."""
        return self.status in (406, 429) or "throttled" in self.detail


class _Backoff:
    """Exponential backoff state for a service or device."""

    __slots__ = ("failures", "until")

    def __init__(self) -> None:
        self.failures = 0
        self.until = 0.0

    def start(self, now: float, min_delay_s: float) -> float:
        """Start a backoff after a failure, and return its length in seconds."""
        pause_s = backoff_s(self.failures, INITIAL_BACKOFF_S, MAX_BACKOFF_S, min_delay_s)
        self.failures = min(self.failures + 1, 10)
        self.until = now + pause_s
        return pause_s


class _ServiceState:
    """The state of one service."""

    __slots__ = (
        "backoff",
        "degraded_backoff",
        "devices",
        "failed",
        "is_probing",
        "requests",
        "throttled",
        "waiting",
    )

    def __init__(self) -> None:
        self.requests = FairQueue(MAX_CONCURRENCY)
        self.waiting = 0
        self.backoff = _Backoff()
        """Applies to everyone while the service accepts no connections."""
        self.degraded_backoff = _Backoff()
        """Applies to the users in `failed` while the service is degraded."""
        self.is_probing = False
        """Whether a probe request to the degraded service is in flight."""
        self.devices: dict[int, _Backoff] = {}
        """Backoff for each device whose last request failed."""
        self.throttled = BoundedDict[str, float](MAX_TRACKED_DEVICES)
        """Retry-After deadlines, by device endpoint."""
        self.failed: set[int] = set()
        """Users whose devices failed since the last success."""

    @property
    def is_degraded(self) -> bool:
        """Whether enough users are failing that the whole service may be down."""
        return self.degraded_backoff.failures > 0

    def wait_s(self, device: Device | None, now: float) -> float:
        """Return the seconds until the next request may be sent to a device."""
        until = self.backoff.until
        if device is not None:
            backoff = self.devices.get(device.id)
            until = max(until, 0.0 if backoff is None else backoff.until)
            until = max(until, self.throttled.get(device.address, 0.0))
            if device.user_id in self.failed:
                until = max(until, self.degraded_backoff.until)
        if until <= now and self.is_probing:
            until = now + INITIAL_BACKOFF_S
        return until - now

    def record_success(self, device: Device | None) -> None:
        """Reset the backoff after the service responded."""
        self.backoff.failures = self.degraded_backoff.failures = 0
        self.degraded_backoff.until = 0.0
        self.failed.clear()
        if device is not None:
            self.devices.pop(device.id, None)

    def throttle(self, device: Device | None, response: PushServiceResponse, now: float) -> None:
        """Apply a Retry-After to later notifications too."""
        if device is None or "appthrottled" in response.detail:
            self.backoff.until = max(self.backoff.until, now + response.wait_s)
            return
        self.throttled[device.address] = now + response.wait_s

    def record_failure(
        self, device: Device, started_at: float, now: float, min_delay_s: float
    ) -> None:
        """Back off a failing device. Mark the service as degraded if several users fail."""
        if len(self.devices) >= MAX_TRACKED_DEVICES:
            self.devices = {k: other for k, other in self.devices.items() if other.until > now}
        backoff = self.devices.setdefault(device.id, _Backoff())
        if started_at >= backoff.until:
            backoff.start(now, min_delay_s)
        self.failed.add(device.user_id)
        if len(self.failed) >= DEGRADED_THRESHOLD and started_at >= self.degraded_backoff.until:
            self.degraded_backoff.start(now, 0.0)


class PushHttpClient:
    """The client for all push services."""

    def __init__(self, policy: OutboundPolicy, clock: Clock) -> None:
        self._policy = policy
        self._clock = clock
        self._http: ClientSession | None = None
        self._services: dict[str, _ServiceState] = {}
        self._user_buckets: dict[int, RateLimitBucket] = {}
        self._closed = False

    async def post(
        self,
        device: Device | None,
        url: str,
        build_request: Callable[[], tuple[Mapping[str, str], bytes]],
    ) -> PushServiceResponse | DeliveryResult:
        """Send a request, or return why it was not sent or got no response.

        `build_request` returns the headers and body, and is called once a connection is free. The
        request counts against the device owner's rate limit.
        """
        try:
            target = URL(url, encoded=True)
            self._policy.check_url(target)
        except (ValueError, BlockedHostError) as error:
            logger.info("push address refused reason=%s", error)
            return DeliveryResult(result="refused", reason=DELIVERY_ERRORS["address_refused"])
        if self._closed:
            return _unreachable(INITIAL_BACKOFF_S)
        now, origin = self._clock.now(), str(target.origin())
        service = self._get_service(origin, now)
        if (wait_s := service.wait_s(device, now)) > 0:
            return _unreachable(wait_s)
        if service.waiting >= MAX_QUEUED:
            return DeliveryResult(
                result="later", wait_s=INITIAL_BACKOFF_S, reason=DELIVERY_ERRORS["service_busy"]
            )
        if device is not None and (wait_s := self._rate_limit(device.user_id, now)) > 0:
            return DeliveryResult(result="later", wait_s=wait_s, reason=DELIVERY_ERRORS["too_many"])
        service.waiting += 1
        try:
            with on_behalf_of(device.user_id if device else 0):
                async with service.requests.turn():
                    if (wait_s := service.wait_s(device, self._clock.now())) > 0:
                        return _unreachable(wait_s)
                    if not service.is_degraded:
                        return await self._send(service, device, target, build_request)
                    service.is_probing = True
                    try:
                        return await self._send(service, device, target, build_request)
                    finally:
                        service.is_probing = False
        finally:
            service.waiting -= 1

    async def _send(
        self,
        service: _ServiceState,
        device: Device | None,
        target: URL,
        build_request: Callable[[], tuple[Mapping[str, str], bytes]],
    ) -> PushServiceResponse | DeliveryResult:
        headers, body = build_request()
        started_at, is_down = self._clock.now(), device is None
        try:
            try:
                response = await self._request(target, headers, body)
            except ServerDisconnectedError:
                if self._closed:
                    return _unreachable(INITIAL_BACKOFF_S)
                # The service closed an idle connection just as we reused it.
                response = await self._request(target, headers, body)
            if response.status < 500 and response.status not in (408, 421, 425):
                service.record_success(device)
                if response.is_throttled:
                    service.throttle(device, response, self._clock.now())
                return response
            problem, wait_s = f"status {response.status}", response.wait_s
        except BlockedHostError as error:
            logger.info("push address refused reason=%s", error)
            return DeliveryResult(result="refused", reason=DELIVERY_ERRORS["address_refused"])
        except (ClientError, OSError, TimeoutError, ValueError) as error:
            problem, wait_s = type(error).__name__, 0.0
            is_down = is_down or isinstance(error, (ClientConnectorError, ConnectionTimeoutError))
        now = self._clock.now()
        if device is not None and not is_down:
            service.record_failure(device, started_at, now, wait_s)
            logger.info("push failed device=%d reason=%s", device.id, problem)
        if is_down and started_at >= service.backoff.until:
            # Concurrent requests count as one failure.
            pause_s = service.backoff.start(now, wait_s if device is None else 0.0)
            logger.warning("push service failed origin=%s reason=%s pause_s=%d",
                           target.origin(), problem, pause_s)  # fmt: skip
        return _unreachable(max(service.wait_s(device, now), wait_s))

    async def _request(
        self, target: URL, headers: Mapping[str, str], body: bytes
    ) -> PushServiceResponse:
        if self._http is None:
            # Each service has its own limit (`MAX_CONCURRENCY`). With a common one, slow services
            # could take all connections, and slow name servers could delay everyone.
            self._http = self._policy.create_session(
                connections=0, dns_ttl_s=DNS_TTL_S, timeout=TIMEOUT
            )
        post = self._http.post(target, headers=headers, data=body, allow_redirects=False)
        async with post as response:
            content = b""
            while len(content) < MAX_RESPONSE_BYTES and not response.content.at_eof():
                content += await response.content.read(MAX_RESPONSE_BYTES - len(content))
            wait_s = parse_retry_after(response.headers.get("Retry-After"), self._clock.wall())
            notes = [
                response.reason or "",
                *(response.headers.get(name, "") for name in _WNS_HEADERS),
            ]
            return PushServiceResponse(response.status, wait_s, content, " ".join(notes).lower())

    def _get_service(self, origin: str, now: float) -> _ServiceState:
        service = self._services.get(origin)
        if service is None:
            if len(self._services) >= MAX_TRACKED_SERVICES:
                services = self._services.items()
                self._services = {k: v for k, v in services if v.waiting or v.backoff.until > now}
            service = self._services[origin] = _ServiceState()
        return service

    def _rate_limit(self, user_id: int, now: float) -> float:
        """Count a request against a user's rate limit, and return the seconds to wait."""
        bucket = self._user_buckets.get(user_id)
        if bucket is None:
            if len(self._user_buckets) >= 10 * MAX_TRACKED_SERVICES:
                self._user_buckets = {
                    k: v for k, v in self._user_buckets.items() if v.resets_at > now
                }
            bucket = self._user_buckets[user_id] = RateLimitBucket()
        return 0.0 if bucket.count(USER_RATE.limit, USER_RATE.per, now) else bucket.resets_at - now

    async def close(self) -> None:
        """Close all connections."""
        self._closed = True
        if self._http is not None:
            await self._http.close()


def _unreachable(wait_s: float) -> DeliveryResult:
    return DeliveryResult(result="later", wait_s=wait_s, reason=DELIVERY_ERRORS["unreachable"])
