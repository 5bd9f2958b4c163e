"""Slow mode: a per-user cooldown between messages. Bots and BYPASS_SLOWMODE are exempt."""

from functools import partial

from hearth.core.errors import SLOWMODE, rate_limited
from hearth.core.permissions import P
from hearth.runtime.scopes import ChannelScope


def enforce_slow_mode(scope: ChannelScope) -> None:
    """Check and start the caller's cooldown atomically, so that two requests cannot both pass."""
    if scope.channel.rate_limit_per_user and check_slow_mode(scope):
        start_slow_mode(scope, scope.caller.user_id)


def check_slow_mode(scope: ChannelScope) -> bool:
    """Raise 429 during the caller's cooldown. Return whether slow mode applies to the caller."""
    if not scope.channel.rate_limit_per_user or scope.caller.kind == "bot":
        return False
    if scope.has_permission(P.BYPASS_SLOWMODE):
        return False
    now = scope.runtime.clock.now()
    if cooldown := scope.runtime.counters.slow_mode.get(
        (scope.channel.id, scope.caller.user_id), now
    ):
        raise rate_limited(round(cooldown.ends - now, 3), error=SLOWMODE)
    return True


def start_slow_mode(scope: ChannelScope, user_id: int) -> None:
    """Start a user's cooldown, unless it is already running."""
    if interval_s := scope.channel.rate_limit_per_user:
        key, now = (scope.channel.id, user_id), scope.runtime.clock.now()
        if not scope.runtime.counters.slow_mode.use(key, 1, 1, now, interval_s):
            scope.rollback.append(partial(scope.runtime.counters.slow_mode.refund, key))
