"""Counts calls against rate limits."""

from hearth.core.errors import rate_limited
from hearth.core.operations import BearerGrant, Principal
from hearth.core.rate_limits import Rate, RateLimitBucket, RateLimitStatus
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime

PERSISTENT_WINDOW_S = 300.0
"""Windows at least this long use persistent counters, which can survive a restart."""


def count_call(
    runtime: Runtime,
    aggregate: Aggregate,
    bucket_name: str,
    rate: Rate,
    caller: Principal,
    major: int | str,
) -> RateLimitStatus | None:
    """Count a call and return its `RateLimitStatus`; raise a 429 if the limit is exhausted.

    `major` is the channel or aggregate that the limit applies to, or an anonymous caller's address.
    The operator and the server itself are exempt.
    """
    if caller.kind not in ("user", "bot", "webhook") and not (caller.kind == "anonymous" and major):
        return None
    max_calls = max(1, int(rate.limit * runtime.settings.scale))
    now = runtime.clock.now()
    key = _key(bucket_name, caller, major)
    if rate.per < PERSISTENT_WINDOW_S:
        buckets = aggregate.call_state.buckets
        bucket = buckets.get(key)
        if bucket is None:
            bucket = buckets[key] = RateLimitBucket()
        allowed = bucket.count(max_calls, rate.per, now)
        used, resets_at = bucket.used, bucket.resets_at
    else:
        allowed = not runtime.counters.calls.use(key, 1, max_calls, now, rate.per)
        used, resets_at, _ = runtime.counters.calls.rows[key]
        used = min(used, max_calls)  # An earlier process may have had a higher limit.
    reset_after = resets_at - now
    limit = RateLimitStatus(bucket_name, max_calls, max_calls - used, reset_after)
    if not allowed:
        exc = rate_limited(max(round(reset_after, 3), 0.001))
        exc.rate_limit = limit
        raise exc
    return limit


def refund_call(runtime: Runtime, bucket_name: str, caller: Principal, major: int | str) -> None:
    """Refund a call to a limit whose window is at least `PERSISTENT_WINDOW_S`."""
    runtime.counters.calls.refund(_key(bucket_name, caller, major))


def _key(bucket_name: str, caller: Principal, major: int | str) -> tuple[str, int | str, int]:
    return (
        bucket_name,
        major,
        caller.user_id if caller.bearer is None else _bearer_key(caller, caller.bearer),
    )


def _bearer_key(caller: Principal, bearer: BearerGrant) -> int:
    """Return the key for an application's calls on a user's behalf, counted separately."""
    return caller.user_id ^ bearer.application_id


GLOBAL_REQUESTS_PER_S = 50
MAX_BUCKETS = 50_000


class GlobalRateLimiter:
    """The global per-user rate limit for the HTTP API."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._buckets: dict[int, RateLimitBucket] = {}

    def count(self, caller: Principal) -> None:
        """Count a request; raise a 429 if the user exceeds the per-second limit."""
        key = caller.user_id if caller.bearer is None else _bearer_key(caller, caller.bearer)
        bucket = self._buckets.get(key)
        if bucket is None:
            if len(self._buckets) > MAX_BUCKETS:
                self._buckets.clear()
            bucket = self._buckets[key] = RateLimitBucket()
        now, totals = self._runtime.clock.now(), self._runtime.counters.request_totals
        limit = max(1, int(GLOBAL_REQUESTS_PER_S * self._runtime.settings.scale))
        wait_s = 0.0 if totals is None else totals.retry_after(key, now)
        if wait_s or not bucket.count(limit, 1.0, now):
            raise rate_limited(
                max(round(wait_s or bucket.resets_at - now, 3), 0.001),
                is_global=True,
                headers={"X-RateLimit-Global": "true"},
            )
        if totals is not None:
            totals.record(key, bucket.used, limit, bucket.resets_at - 1.0)
