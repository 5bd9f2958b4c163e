"""Notices when an engine has kept a leader from writing for a while, even if nobody tries."""

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable

from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.runtime.periodic import Backoff, RetryLaterError, supervise

CHECK_INTERVAL_S = 1.0

MAX_FAILED_CHECKS = 8
"""Checks in a row that make an outage. Unlike elapsed time, they ignore a stall of this process."""

PROBE_INTERVAL_S = 3.0

PROBE_TIMEOUT_S = 10.0
"""A commit that loses its connection waits for the next one. Only a new probe gets an error."""


class OutageMonitor:
    """Call `check` every `CHECK_INTERVAL_S`."""

    def __init__(self) -> None:
        self.engines: dict[str, Callable[[], bool]] = {}
        """Whether each engine is failing now, by its name in `OUTAGE_REASONS`."""
        self.is_database_failing = False
        """Whether the last probe failed. A slow one may only be behind a long transaction."""
        self._failed_checks = Counter[str]()

    def reasons(self) -> list[str]:
        """Return the current outages."""
        return [name for name, count in self._failed_checks.items() if count >= MAX_FAILED_CHECKS]

    def check(self) -> None:
        """Poll the engines' states."""
        for name, is_failing in self.engines.items():
            self._failed_checks[name] = self._failed_checks[name] + 1 if is_failing() else 0

    async def probe_database(self, commit: Callable[[], Awaitable[None]]) -> None:
        """Commit until canceled. A read would succeed without the synchronous standby."""
        name, is_waiting = DatabaseUnavailableError.reason, False
        self.engines[name] = lambda: is_waiting

        async def probe() -> float:
            nonlocal is_waiting
            is_waiting = True
            try:
                await asyncio.wait_for(commit(), PROBE_TIMEOUT_S)
            except TimeoutError as error:
                raise RetryLaterError from error
            except Exception:
                self.is_database_failing = True
                raise
            self.is_database_failing = is_waiting = False
            return PROBE_INTERVAL_S

        backoff = Backoff(CHECK_INTERVAL_S, CHECK_INTERVAL_S)
        await supervise("database-probe", probe, delay_s=PROBE_INTERVAL_S, backoff=backoff)
