"""Numbers each player's rolls in a channel, so that a deleted roll leaves a gap."""

from functools import partial

from hearth.actions.messages.render import decode_messages
from hearth.core.counters import CounterKey, CounterValue
from hearth.core.ids import created_ms
from hearth.runtime.scopes import ChannelScope

_COUNT_TTL_S = 86_400
"""After this long without a roll, a player's rolls count from 1 again."""

_SEARCHED_MESSAGES = 200
"""A roll further back than this is too far away for anyone to compare the numbers."""


async def restore_roll_count(scope: ChannelScope) -> None:
    """Continue from the caller's last stored roll if a restart or failover has lost the count."""
    runtime, key = scope.runtime, _count_key(scope)
    counts = runtime.counters.calls
    if counts.get(key, runtime.clock.now()) is not None:
        return
    messages = decode_messages(await runtime.log.page(scope.channel.id, _SEARCHED_MESSAGES))
    last = next((m for m in messages if m.roll and m.author_id == scope.caller.user_id), None)
    # Another roll may have been counted during the read.
    if last is not None and counts.get(key, runtime.clock.now()) is None:
        age_s = (runtime.wall_ms() - created_ms(last.id)) / 1000
        ends = runtime.clock.now() + _COUNT_TTL_S - age_s
        counts.put(key, CounterValue(last.roll_number or 1, ends))


def count_roll(scope: ChannelScope) -> int:
    """Return the number of the caller's new roll in this channel."""
    counts, now, key = scope.runtime.counters.calls, scope.runtime.clock.now(), _count_key(scope)
    counts.prune(now)
    previous = counts.get(key, now)
    number = 1 if previous is None else previous.amount + 1
    counts.put(key, CounterValue(number, now + _COUNT_TTL_S))
    scope.rollback.append(partial(counts.refund, key))
    return number


def _count_key(scope: ChannelScope) -> CounterKey:
    return "roll", scope.channel.id, scope.caller.user_id
