"""Client-side rate limiting for one bot token (Discord reference, "Rate Limits").

Limits are keyed by bucket and by the channel or guild in the path. Each allows one request in
flight, so the last response's headers are always accurate.
"""

import asyncio
from collections import deque
from collections.abc import AsyncGenerator, Mapping
from contextlib import asynccontextmanager
from math import isfinite
from time import monotonic

from hearth.core.imports.ports import RateLimitedError

MAX_INVALID_REQUESTS, INVALID_WINDOW_S = 1000, 600.0
"""Budget for 401, 403 and 429 responses per window. Discord bans IP addresses at 10,000."""

MAX_BUCKETS = 1000
"""Bucket count at which idle buckets are evicted."""


class RouteBucket:
    """One rate limit."""

    def __init__(self) -> None:
        self.lock = asyncio.Lock()
        self.waiters = 0
        self.blocked_until = 0.0


class DiscordRateLimiter:
    """Decides when the next request may be sent."""

    def __init__(self, per_second: int) -> None:
        self._per_second = per_second
        self._in_flight = 0
        self._completed_at: deque[float] = deque()
        """Completion times within the last second. Arrival times at the server are unknown."""
        self._invalid: deque[float] = deque(maxlen=MAX_INVALID_REQUESTS)
        self._blocked_until = 0.0
        self._bucket_names: dict[str, str] = {}
        """The bucket of each route. Routes can share one."""
        self._buckets: dict[tuple[str, int], RouteBucket] = {}
        self._intervals_s: dict[str, float] = {}

    def interval_s(self, route: str) -> float:
        """Return the known sustained interval between requests on a route."""
        return max(self._intervals_s.get(route, 0.0), 1 / self._per_second)

    @asynccontextmanager
    async def acquire(self, route: str, major_id: int, max_wait_s: float) -> AsyncGenerator[None]:
        """Wait until a request may be sent. Call `update` with its response inside the block."""
        while True:
            bucket = self._get_bucket(route, major_id)
            bucket.waiters += 1
            try:
                async with bucket.lock:
                    if bucket is not self._get_bucket(route, major_id):
                        continue  # A response has named the route's bucket in the meantime.
                    await self._wait(bucket, max_wait_s)
                    self._in_flight += 1
                    try:
                        yield
                    finally:
                        self._in_flight -= 1
                        self._completed_at.append(monotonic())
                    return
            finally:
                bucket.waiters -= 1

    def update(self, route: str, major_id: int, status: int, headers: Mapping[str, str]) -> None:
        """Update the limits from a response's headers."""
        now = monotonic()
        if name := headers.get("X-RateLimit-Bucket"):
            self._bucket_names[route] = name
        if status in (401, 403, 429):
            self._invalid.append(now)
        remaining = parse_non_negative(headers.get("X-RateLimit-Remaining"))
        reset_s = parse_non_negative(headers.get("X-RateLimit-Reset-After"))
        limit = parse_non_negative(headers.get("X-RateLimit-Limit"))
        if remaining is None or reset_s is None:
            return
        if remaining < 1:
            self.block(route, major_id, reset_s, is_global=False)
        if limit and remaining == limit - 1:
            self._intervals_s[route] = reset_s / limit

    def block(self, route: str, major_id: int, seconds: float, *, is_global: bool) -> None:
        """Block requests for `seconds`, either in the route's bucket or globally."""
        until = monotonic() + seconds
        if is_global:
            self._blocked_until = max(self._blocked_until, until)
        else:
            bucket = self._get_bucket(route, major_id)
            bucket.blocked_until = max(bucket.blocked_until, until)

    def _get_bucket(self, route: str, major_id: int) -> RouteBucket:
        key = self._bucket_names.get(route, route), major_id
        if key not in self._buckets:
            if len(self._buckets) >= MAX_BUCKETS:
                now = monotonic()
                self._buckets = {
                    known: other
                    for known, other in self._buckets.items()
                    if other.waiters or other.blocked_until > now
                }
            self._buckets[key] = RouteBucket()
        return self._buckets[key]

    async def _wait(self, bucket: RouteBucket, max_wait_s: float) -> None:
        while True:
            now = monotonic()
            until = max(bucket.blocked_until, self._blocked_until)
            if len(self._invalid) == MAX_INVALID_REQUESTS:
                until = max(until, self._invalid[0] + INVALID_WINDOW_S)
            while self._completed_at and self._completed_at[0] <= now - 1:
                self._completed_at.popleft()
            if self._in_flight + len(self._completed_at) >= self._per_second:
                until = max(until, (self._completed_at[0] if self._completed_at else now) + 1)
            if until <= now:
                return
            if until - now > max_wait_s:
                raise RateLimitedError(until - now)
            await asyncio.sleep(until - now)


def parse_non_negative(value: object) -> float | None:
    """Parse a header or field as a finite, non-negative number, or return None."""
    try:
        number = float(str(value))
    except ValueError:
        return None
    return number if isfinite(number) and number >= 0 else None
