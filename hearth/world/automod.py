"""The memory of automod for one guild, in the process that owns the guild."""

import asyncio

from hearth.core.automod.spam import Recent
from hearth.core.automod.words import Words
from hearth.core.models.automod import AutomodRule


class Watch:
    """Compiled rules and recent messages. A new owner starts with an empty one."""

    def __init__(self) -> None:
        self.recent = Recent()
        self.slow_until = 0.0
        """Until this time, texts are matched in a thread, because matching was slow."""
        self.faults: dict[int, float] = {}
        """The time at which the moderators last heard of a fault, by rule."""
        self._built: dict[int, tuple[AutomodRule, Words | str]] = {}
        self._building = asyncio.Lock()

    async def words(self, rule: AutomodRule) -> Words:
        """Return the words of a rule, compiled in a thread at the first use; raise if they fail."""
        built = self._built.get(rule.id)
        if built is None or built[0] is not rule:
            async with self._building:
                built = self._built.get(rule.id)
                if built is None or built[0] is not rule:
                    built = self._built[rule.id] = rule, await asyncio.to_thread(_build, rule)
        if isinstance(built[1], str):
            raise RuntimeError(built[1])
        return built[1]

    def forget(self, rule_id: int) -> None:
        """Free the memory of a rule that was changed or deleted."""
        self._built.pop(rule_id, None)
        self.faults.pop(rule_id, None)


def _build(rule: AutomodRule) -> Words | str:
    """Return the words of a rule, or why they fail. A failure is kept too: trying takes time."""
    try:
        return Words(rule)
    except Exception as error:  # noqa: BLE001 - `Watch.words` raises it again at each use
        return f"{type(error).__name__}: {error}"
