"""One guild's in-memory automod state, held by the leader."""

import asyncio
from functools import partial

from hearth.core.moderation.automod.keywords import KeywordMatcher
from hearth.core.moderation.automod.models import AutomodRule
from hearth.core.moderation.automod.spam import SpamDetector
from hearth.util.fair_queue import FairQueue

automod_threads = FairQueue(2, per_person=1, per_community=1)
"""Compiles rules, and matches whatever is too much for the event loop."""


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
            async with self._compile_lock:
                compiled = self._compiled.get(rule.id)
                if compiled is None or compiled[0] is not rule:
                    compiled = self._compiled[rule.id] = (
                        rule,
                        await automod_threads.run(partial(_compile, rule)),
                    )
        if isinstance(compiled[1], str):
            raise RuntimeError(compiled[1])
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
