"""One guild's in-memory automod state, held by the leader."""

import asyncio
import time
from collections.abc import Callable, Sequence
from functools import partial
from typing import TypeVar

from hearth.core.moderation.automod.budget import Budget, BudgetExceededError
from hearth.core.moderation.automod.keywords import KeywordMatcher
from hearth.core.moderation.automod.models import AutomodRule
from hearth.core.moderation.automod.spam import SpamDetector
from hearth.util.fair_queue import FairQueue
from hearth.util.outside_lock import outside_lock

T = TypeVar("T")

QUICK_CPU_S = 0.02
QUICK_PASS_STEPS = 2_000_000
"""A quick match ends after that much CPU time, or before a pass that could take this many steps."""

TURN_CPU_S = 0.005
"""A turn starts no further match after that much CPU time."""

automod_threads = FairQueue(2, per_person=1, per_community=1)
"""Compiles rules, and matches whatever is too much for the event loop, but quick."""

slow_automod_thread = FairQueue()
"""Matches the rest, which can take seconds."""


class _QuickBudget(Budget):
    """Steps are worst cases, and most matches take far less. So this budget watches the time."""

    def __init__(self) -> None:
        super().__init__()
        self._deadline_s = time.thread_time() + QUICK_CPU_S

    def spend(self, steps: int) -> None:
        if steps > QUICK_PASS_STEPS or time.thread_time() > self._deadline_s:
            raise BudgetExceededError
        super().spend(steps)


async def match_in_thread(match: Callable[[Budget], T]) -> T:
    """Match in the quick lane, or start over in the slow one. Raises `BudgetExceededError`."""
    try:
        return await automod_threads.run(lambda: match(_QuickBudget()))
    except BudgetExceededError:
        return await slow_automod_thread.run(lambda: match(Budget()))


async def match_many(matches: Sequence[Callable[[Budget], T]], *, unfinished: T) -> list[T]:
    """Like `match_in_thread`, but quick matches share a turn, which costs more than most of them.

    A match that exceeds its whole budget has the result `unfinished`.
    """
    results: list[T] = []

    def take_turn() -> None:
        deadline_s = time.thread_time() + TURN_CPU_S
        for match in matches[len(results) :]:
            results.append(match(_QuickBudget()))
            if time.thread_time() > deadline_s:
                return

    def match_slowly() -> T:
        try:
            return matches[len(results)](Budget())
        except BudgetExceededError:
            return unfinished

    while len(results) < len(matches):
        try:
            await automod_threads.run(take_turn)
        except BudgetExceededError:
            results.append(await slow_automod_thread.run(match_slowly))
    return results


class AutomodState:
    """Compiled rules and recent messages. A new leader starts with an empty one."""

    def __init__(self) -> None:
        self.recent = SpamDetector()
        self.error_reported_at: dict[int, float] = {}
        """When moderators were last notified of a failure, by rule."""
        self._compiled: dict[int, tuple[AutomodRule, KeywordMatcher | str]] = {}
        self._compile_lock = asyncio.Lock()

    async def matcher(self, rule: AutomodRule) -> KeywordMatcher:
        """Return a rule's matcher, compiled in a thread on first use; raise if that fails."""
        compiled = self._compiled.get(rule.id)
        if compiled is None or compiled[0] is not rule:
            matcher = await outside_lock(rule, partial(self._compile_once, rule))
        else:
            matcher = compiled[1]
        if isinstance(matcher, str):
            raise RuntimeError(matcher)
        return matcher

    async def _compile_once(self, rule: AutomodRule) -> KeywordMatcher | str:
        async with self._compile_lock:
            compiled = self._compiled.get(rule.id)
            if compiled is None or compiled[0] is not rule:
                matcher = await automod_threads.run(partial(_compile, rule))
                compiled = self._compiled[rule.id] = rule, matcher
            return compiled[1]

    def evict(self, rule_id: int) -> None:
        """Evict a rule that was changed or deleted."""
        self._compiled.pop(rule_id, None)
        self.error_reported_at.pop(rule_id, None)


def _compile(rule: AutomodRule) -> KeywordMatcher | str:
    """Return a rule's matcher or its error. Errors are cached too, since compiling is slow."""
    try:
        return KeywordMatcher(rule)
    except Exception as error:  # noqa: BLE001 - `AutomodState.matcher` raises it again at each use
        return f"{type(error).__name__}: {error}"
