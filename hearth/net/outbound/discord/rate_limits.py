"""Keeps the rate limits of one bot token.

Source: Discord reference, "Rate Limits". A limit belongs to a bucket and to the channel or guild in
the path. Each has one request under way at most, so the headers of the last reply are always true.
"""

import asyncio
from collections import deque
from collections.abc import AsyncGenerator, Mapping
from contextlib import asynccontextmanager
from math import isfinite
from time import monotonic

from hearth.core.imports.ports import ImportSourceError

MAX_INVALID_REQUESTS, INVALID_WINDOW_S = 1000, 600.0
"""Maximum replies with status 401, 403 or 429 in a window. Discord blocks addresses at 10,000."""

MAX_BUCKETS = 1000
"""Number of buckets from which those without a running limit are forgotten."""


class RouteBucket:
    """One rate limit."""

    def __init__(self) -> None:
        self.lock = asyncio.Lock()
        self.waiters = 0
        self.blocked_until = 0.0


class DiscordRateLimiter:
    """Decides when the next request may leave."""

    def __init__(self, per_second: int) -> None:
        self._per_second = per_second
        self._in_flight = 0
        self._completed_at: deque[float] = deque()
        """The ends of the last second's requests. Nobody knows when they reached the server."""
        self._invalid: deque[float] = deque(maxlen=MAX_INVALID_REQUESTS)
        self._blocked_until = 0.0
        self._bucket_names: dict[str, str] = {}
        """The bucket of each route. Routes can share one."""
        self._buckets: dict[tuple[str, int], RouteBucket] = {}
        self._intervals_s: dict[str, float] = {}

    def interval_s(self, route: str) -> float:
        """Return the time that each of many requests on a route must wait, as far as is known."""
        return max(self._intervals_s.get(route, 0.0), 1 / self._per_second)

    @asynccontextmanager
    async def acquire(self, route: str, major_id: int, max_wait_s: float) -> AsyncGenerator[None]:
        """Wait until a request may leave. Call `update` with its reply before the block ends."""
        while True:
            bucket = self._get_bucket(route, major_id)
            bucket.waiters += 1
            try:
                async with bucket.lock:
                    if bucket is not self._get_bucket(route, major_id):
                        continue  # A reply has named the route's bucket in the meantime.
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
        """Take note of the headers of a reply."""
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
        """Send nothing for some time: in the bucket of a route, or `is_global`."""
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
                    known: each
                    for known, each in self._buckets.items()
                    if each.waiters or each.blocked_until > now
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
                raise ImportSourceError("rate_limited")
            await asyncio.sleep(until - now)


def parse_non_negative(value: object) -> float | None:
    """Return a header or field as a number, unless it is none, negative or infinite."""
    try:
        found = float(str(value))
    except ValueError:
        return None
    return found if isfinite(found) and found >= 0 else None
