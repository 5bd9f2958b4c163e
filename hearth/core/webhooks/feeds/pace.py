"""Decides when a host may get its next request, and whose turn that is."""

import math
import re
from collections import Counter
from collections.abc import Hashable, Mapping
from datetime import datetime

from msgspec import Struct

from hearth.core.caches import BoundedDict
from hearth.core.retry import MAX_RETRY_AFTER_S
from hearth.core.webhooks.feeds.sites import find_site
from hearth.core.webhooks.feeds.urls import host_of

HOST_INTERVALS_S = {"reddit.com": 62.0}
"""The time between two requests. Reddit allows one a minute, and connecting takes a moment."""

QUEUE_SPACING_S = 2.0
"""The time between the waiting requests of any other host, once its pause is over."""

GRACE_S, FORGET_S = 15.0, 3600.0
"""How long a turn is kept free for a late request, and how long that request keeps its place."""

MAX_CACHED_QUEUE_GROUPS = 1000

_EPOCH_THRESHOLD_S = 1e9
"""A reset time above this is a Unix time, and otherwise a number of seconds."""


class _Waiter(Struct):
    group: Hashable
    due_at: float


class HostQueue:
    """The requests that wait for one host. Groups take turns, and each serves its oldest first.

    Nothing blocks here: a request learns when to ask again, and keeps its place meanwhile.
    """

    def __init__(self, interval_s: float) -> None:
        self._interval_s = interval_s
        self._free_at = -math.inf
        self._waiters: dict[Hashable, _Waiter] = {}
        self._served_at = BoundedDict[Hashable, float](MAX_CACHED_QUEUE_GROUPS)

    def pause(self, seconds: float, now: float) -> None:
        """Give out no turn for a while."""
        self._free_at = max(self._free_at, now + seconds)

    def take_turn(self, group: Hashable, request: Hashable, now: float) -> float:
        """Return 0 if a request may be sent now, or else the seconds until it should ask again."""
        waiters = {key: one for key, one in self._waiters.items() if one.due_at > now - FORGET_S}
        self._waiters = waiters
        waiter = waiters.setdefault((group, request), _Waiter(group, now))
        waiter.due_at = now
        ahead = self._list_ahead(waiter, now)
        spacing_s = self._interval_s or QUEUE_SPACING_S
        pause_s = max(self._free_at - now, 0.0)
        # A request that won't ask again for a long time would leave the host idle.
        if pause_s or any(other.due_at < now + spacing_s for other in ahead):
            wait_s = pause_s + len(ahead) * spacing_s
            waiter.due_at = now + wait_s
            return wait_s
        del waiters[group, request]
        self._served_at[group] = now
        self._free_at = now + self._interval_s
        return 0.0

    def _list_ahead(self, waiter: _Waiter, now: float) -> list[_Waiter]:
        rounds = Counter[Hashable]()
        places: list[tuple[int, float, _Waiter]] = []
        for other in self._waiters.values():
            if other.due_at >= now - GRACE_S:
                rounds[other.group] += 1
                served_at = self._served_at.get(other.group, -math.inf)
                places.append((rounds[other.group], served_at, other))
        order = [place[2] for place in sorted(places, key=lambda place: place[:2])]
        position = next(index for index, other in enumerate(order) if other is waiter)
        return order[:position]


def find_paced_host(url: str) -> str:
    """Return the name under which a URL's requests are counted."""
    return "reddit.com" if find_site(url) == "reddit" else host_of(url).removeprefix("www.")


def parse_rate_limit(headers: Mapping[str, str], wall: float) -> float:
    """Return the seconds until a used-up quota is renewed, or 0 if requests are left."""
    fields = {name.lower().removeprefix("x-"): value for name, value in headers.items()}
    limits = [
        (fields.get(f"{prefix}-remaining", ""), fields.get(f"{prefix}-reset", ""))
        for prefix in ("ratelimit", "rate-limit")
    ]
    # The IETF's drafts have one header: `remaining=0, reset=30`, or `"name";r=0;t=30` per policy.
    draft = r"\b(?:r|remaining)=(\d+)\s*[;,]\s*(?:t|reset)=(\d+)"
    limits += re.findall(draft, fields.get("ratelimit", ""))
    # Reddit counts in decimals.
    resets = [reset for remaining, reset in limits if re.fullmatch(r"0(\.\d*)?", remaining)]
    return max((_parse_reset(reset, wall) for reset in resets), default=0.0)


def _parse_reset(text: str, wall: float) -> float:
    """Read seconds as Reddit sends them, a Unix time as GitHub does, or Mastodon's ISO date."""
    try:
        is_number = re.fullmatch(r"[\d.]+", text)
        seconds = float(text) if is_number else datetime.fromisoformat(text).timestamp()
    except (ValueError, OverflowError, OSError):
        return 0.0
    if seconds > 1000 * _EPOCH_THRESHOLD_S:
        seconds /= 1000
    if seconds > _EPOCH_THRESHOLD_S:
        seconds -= wall
    return min(max(seconds, 0.0), MAX_RETRY_AFTER_S)
