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

from hearth.core.ports.imports import SourceFailed

INVALID_REQUESTS, INVALID_WINDOW_S = 1000, 600.0
"""Maximum replies with status 401, 403 or 429 in a window. Discord blocks addresses at 10,000."""

KEPT_BUCKETS = 1000
"""Number of buckets from which those without a running limit are forgotten."""


class Bucket:
    """One rate limit."""

    def __init__(self) -> None:
        self.lock = asyncio.Lock()
        self.users = 0
        self.closed_until = 0.0


class Limits:
    """Decides when the next request may leave."""

    def __init__(self, per_second: int) -> None:
        self._per_second = per_second
        self._under_way = 0
        self._answered: deque[float] = deque()
        """The ends of the last second's requests. Nobody knows when they reached the server."""
        self._invalid: deque[float] = deque(maxlen=INVALID_REQUESTS)
        self._closed_until = 0.0
        self._names: dict[str, str] = {}
        """The bucket of each route. Routes can share one."""
        self._buckets: dict[tuple[str, int], Bucket] = {}
        self._intervals_s: dict[str, float] = {}

    def interval_s(self, route: str) -> float:
        """Return the time that each of many requests on a route must wait, as far as is known."""
        return max(self._intervals_s.get(route, 0.0), 1 / self._per_second)

    @asynccontextmanager
    async def turn(self, route: str, place: int, most_wait_s: float) -> AsyncGenerator[None]:
        """Wait until a request may leave. Call `learn` with its reply before the block ends."""
        while True:
            bucket = self._bucket(route, place)
            bucket.users += 1
            try:
                async with bucket.lock:
                    if bucket is not self._bucket(route, place):
                        continue  # A reply has named the route's bucket in the meantime.
                    await self._wait(bucket, most_wait_s)
                    self._under_way += 1
                    try:
                        yield
                    finally:
                        self._under_way -= 1
                        self._answered.append(monotonic())
                    return
            finally:
                bucket.users -= 1

    def learn(self, route: str, place: int, status: int, headers: Mapping[str, str]) -> None:
        """Take note of the headers of a reply."""
        now = monotonic()
        if name := headers.get("X-RateLimit-Bucket"):
            self._names[route] = name
        if status in (401, 403, 429):
            self._invalid.append(now)
        remaining = number(headers.get("X-RateLimit-Remaining"))
        reset_s = number(headers.get("X-RateLimit-Reset-After"))
        limit = number(headers.get("X-RateLimit-Limit"))
        if remaining is None or reset_s is None:
            return
        if remaining < 1:
            self.hold(route, place, reset_s, everywhere=False)
        if limit and remaining == limit - 1:
            self._intervals_s[route] = reset_s / limit

    def hold(self, route: str, place: int, seconds: float, *, everywhere: bool) -> None:
        """Send nothing for some time: in the bucket of a route, or `everywhere`."""
        until = monotonic() + seconds
        if everywhere:
            self._closed_until = max(self._closed_until, until)
        else:
            bucket = self._bucket(route, place)
            bucket.closed_until = max(bucket.closed_until, until)

    def _bucket(self, route: str, place: int) -> Bucket:
        key = self._names.get(route, route), place
        if key not in self._buckets:
            if len(self._buckets) >= KEPT_BUCKETS:
                now = monotonic()
                self._buckets = {
                    known: each
                    for known, each in self._buckets.items()
                    if each.users or each.closed_until > now
                }
            self._buckets[key] = Bucket()
        return self._buckets[key]

    async def _wait(self, bucket: Bucket, most_wait_s: float) -> None:
        while True:
            now = monotonic()
            until = max(bucket.closed_until, self._closed_until)
            if len(self._invalid) == INVALID_REQUESTS:
                until = max(until, self._invalid[0] + INVALID_WINDOW_S)
            while self._answered and self._answered[0] <= now - 1:
                self._answered.popleft()
            if self._under_way + len(self._answered) >= self._per_second:
                until = max(until, (self._answered[0] if self._answered else now) + 1)
            if until <= now:
                return
            if until - now > most_wait_s:
                raise SourceFailed("rate_limited")
            await asyncio.sleep(until - now)


def number(value: object) -> float | None:
    """Return a header or field as a number, unless it is none, negative or infinite."""
    try:
        found = float(str(value))
    except ValueError:
        return None
    return found if isfinite(found) and found >= 0 else None
