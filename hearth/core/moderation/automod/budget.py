"""Limits the work of matching one rule, whatever its keywords and the text are.

A step is the worst case of one character against one position of a pattern: about 50 ns.
"""

from collections.abc import Iterable

OCCURRENCE_STEPS = 400
"""The cost of checking one occurrence of a keyword. It counts extra, because it holds the GIL."""

MAX_MESSAGE_LENGTH = 4000

MAX_STEPS_PER_PASS = 12_000_000
"""A rule that needs more for one pass over the longest message can't be saved."""

MAX_STEPS = 10 * MAX_STEPS_PER_PASS
"""The budget of a rule for a submission. An ordinary text with markup has seven variants."""

MAX_INLINE_STEPS = 200_000
"""The budget of all rules together on the event loop."""


class BudgetExceededError(Exception):
    """Matching has stopped before it had an answer."""


class Budget:
    """The steps that are left."""

    def __init__(self, steps: int = MAX_STEPS) -> None:
        self.steps = steps

    def spend(self, steps: int) -> None:
        """Pay for work before it is done, or raise `BudgetExceededError`."""
        if steps > self.steps:
            raise BudgetExceededError
        self.steps -= steps


def find_densest(keywords: Iterable[str]) -> tuple[int, str]:
    """Return the keyword that costs most when a message repeats it, after that cost in steps.

    Every keyword that begins another occurs wherever the longer one does.
    """
    densest = 0, ""
    prefixes: list[str] = []
    for keyword in sorted(keywords):
        while prefixes and not keyword.startswith(prefixes[-1]):
            prefixes.pop()
        prefixes.append(keyword)
        period = (keyword * 2).find(keyword, 1)
        steps = MAX_MESSAGE_LENGTH // period * len(prefixes) * OCCURRENCE_STEPS
        densest = max(densest, (steps, keyword))
    return densest
