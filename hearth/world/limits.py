"""Counts calls against rate limits."""

from hearth.core.errors import rate_limited
from hearth.core.limits import Bucket, Limit, Rate
from hearth.core.operations import Bearer, Principal
from hearth.world.home import Home
from hearth.world.world import World

LONG_S = 300.0
"""Windows of at least this many seconds are lasting counters, which can survive a restart."""


def count_call(
    world: World, home: Home, bucket_name: str, rate: Rate, who: Principal, major: int | str
) -> Limit | None:
    """Count a call and return what is left; raise a 429 with the same `Limit` if nothing is.

    `major` is the channel or home that the limit belongs to. Unknown callers are counted by their
    address, which is their `major`. The operator and the server itself have no limits.
    """
    if who.kind not in ("user", "bot", "webhook") and not (who.kind == "anonymous" and major):
        return None
    most = max(1, int(rate.limit * world.settings.scale))
    now = world.clock.now()
    key = _key(bucket_name, who, major)
    if rate.per < LONG_S:
        buckets = home.busy.buckets
        bucket = buckets.get(key)
        if bucket is None:
            bucket = buckets[key] = Bucket()
        allowed = bucket.count(most, rate.per, now)
        used, ends = bucket.used, bucket.ends
    else:
        allowed = not world.counters.calls.use(key, 1, most, now, rate.per)
        used, ends, _ = world.counters.calls.rows[key]
        used = min(used, most)  # An earlier process can have had a higher limit.
    left = ends - now
    limit = Limit(bucket_name, most, most - used, left)
    if not allowed:
        refused = rate_limited(max(round(left, 3), 0.001))
        refused.limit = limit
        raise refused
    return limit


def refund_call(world: World, bucket_name: str, who: Principal, major: int | str) -> None:
    """Take a call back from a limit that lasts `LONG_S` or longer."""
    world.counters.calls.refund(_key(bucket_name, who, major))


def _key(bucket_name: str, who: Principal, major: int | str) -> tuple[str, int | str, int]:
    return bucket_name, major, who.user_id if who.bearer is None else _for_person(who, who.bearer)


def _for_person(who: Principal, bearer: Bearer) -> int:
    """Return the key of an application's calls for a person. They leave the person's own limits."""
    return who.user_id ^ bearer.application_id


GLOBAL_PER_S = 50


class Everywhere:
    """The rate limit of each user over all operations of the HTTP API."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._buckets: dict[int, Bucket] = {}

    def count(self, who: Principal) -> None:
        """Count a request; raise a 429 if the user had too many within the second."""
        key = who.user_id if who.bearer is None else _for_person(who, who.bearer)
        bucket = self._buckets.get(key)
        if bucket is None:
            if len(self._buckets) > 50_000:
                self._buckets.clear()
            bucket = self._buckets[key] = Bucket()
        now = self._world.clock.now()
        if not bucket.count(max(1, int(GLOBAL_PER_S * self._world.settings.scale)), 1.0, now):
            raise rate_limited(
                max(round(bucket.ends - now, 3), 0.001),
                everywhere=True,
                headers={"X-RateLimit-Global": "true"},
            )
