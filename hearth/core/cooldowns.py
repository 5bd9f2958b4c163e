"""Waiting periods that start at a stored time."""


def cooldown_left_ms(since_ms: int, period_ms: float, now_ms: int) -> float:
    """Return how much of a period remains, or 0.

    A start more than one period in the future comes from a wrong clock. Nobody knows when that
    period really began, so it counts as over.
    """
    if abs(now_ms - since_ms) >= period_ms:
        return 0
    return since_ms + period_ms - now_ms
